"""Keep backups and WAL from the account postgres. It runs as root on the repository host.

Every member can act as that account there, so it can delete the whole repository. This program
gives each finished file to root, and keeps a hard link to it in a folder that only root can change.
It never reads a file of the repository other than to copy it, and follows no link there.

    store.py       root's folder in a repository
    sealing.py     makes the seals match the repository
    expiry.py      which files no restore needs any longer
    views.py       the repository as it was at an earlier time
    quarantine.py  the end of all this after a break-in
    repair.py      corrects owners and modes
    status.py      the result of the last pass
"""

SETTINGS = "/etc/pgha/seals.json"
