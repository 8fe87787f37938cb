"""The plans of the procedures: what an adoption, a restore or an upgrade has to do."""
