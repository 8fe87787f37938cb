"""Usage: pgha-findings ACTION

server   print the findings that need no session in each database, as JSON
all      print all findings
export   the service
ready    print what this member lacks for the next failover, as JSON
start    print why PostgreSQL would not start, or "starts"
verify   verify all pages
"""

import json
import sys
from pathlib import Path

from .model import SETTINGS, Settings


def main() -> None:
    """Import only what an action needs: `pgha status` waits for the first one."""
    settings = Settings(**json.loads(Path(SETTINGS).read_text()))
    match sys.argv[1:]:
        case ["server" | "all" as scope]:
            from . import survey

            print(json.dumps(survey.report(settings, scope == "all")))
        case ["export"]:
            from . import service

            service.run(settings)
        case ["ready"]:
            from . import readiness

            print(json.dumps(readiness.test(settings)))
        case ["start"]:
            from . import trial

            print(trial.error(settings) or "starts")
        case ["verify"]:
            from . import verification

            result = verification.verify(settings)
            if result.error:
                sys.exit(f"could not verify the pages: {result.error}")
            lines = [f"damaged: block {block} of {path}" for path, block, _ in result.damaged]
            print("\n".join(lines) or "no page is damaged")
        case _:
            sys.exit(__doc__)


if __name__ == "__main__":
    main()
