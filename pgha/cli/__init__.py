"""The command `pgha`: short commands for the scripts of this project, in any folder."""
