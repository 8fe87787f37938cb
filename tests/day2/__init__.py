"""Whole runs of deploy.py, verify.py and the scripts in day2/, on fake hosts."""
