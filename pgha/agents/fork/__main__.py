"""Usage: pgha-ends-before SEGMENT BYTES_PER_SEGMENT LSN

Succeeds only if the segment has no WAL after that position.
"""

import sys

from ..common import wal

if __name__ == "__main__":
    name, size, lsn = sys.argv[1:]
    sys.exit(wal.segment_end(name, int(size)) > wal.parse_lsn(lsn))
