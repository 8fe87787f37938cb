"""`make acceptance`: one journey of a cluster on any empty hosts, and a report of it."""
