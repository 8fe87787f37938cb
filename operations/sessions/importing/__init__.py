"""`pgha import`: move a database from another PostgreSQL, the source, into the cluster.

PostgreSQL's own tools do the work: pg_dump, and logical replication. This package talks to both
sides through psql on the primary, so only the database hosts have to reach the source.

    actions.py         what each form of the command does
    start.py           lists the obstacles, and creates roles, database and schema
    trial.py           creates the schema as a test, and rolls it back
    owners.py          runs the database's code with the rights of its owners
    dump.py            copies the data at once, or
    subscription.py    copies it and keeps following the source
    status.py          shows the lag and the differences
    switch.py          moves the writes to the other side, in either direction
    remainder.py       copies what logical replication leaves out
    end.py             removes what the import has added to both sides

Each of them reads what exists before it changes something, so the next run continues one that was
killed.
"""
