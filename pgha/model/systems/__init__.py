"""What hosts are: operating systems, packages and their versions, hardware and logs."""
