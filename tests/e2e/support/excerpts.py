"""Which lines of a command's output the manual shows. It shows none of the other commands."""

import re

GAP = "  …"
# A line with the indented ones below it; a line with all that follow it.
BLOCK, REST = r".*(?:\n .+)*", r"(?s:.*)"
PROGRESS = r"(?m)^  \w[\w ,]+ +\d+ s(  .*)?\n|^Done in .*\n?"

# By page and command, where each excerpt begins, and how far it goes.
EXCERPTS = {
    ("adopt", "adopt --preview"): ("Cluster shop adopts.*", f"Hosts{BLOCK}", f"Clients{BLOCK}"),
    ("adopt", "adopt --undo"): (f"This stops{BLOCK}",),
    ("backups", "pgha test-backup"): (r"\S+ restored in .*",),
    ("databases", "pgha deploy"): (r"(  node\d: .*(CREATE|GRANT USAGE) .*\n)+",),
    ("failover", "pgha drill patroni-killed"): (r"  node\d: patroni-killed on .*?\)",),
    ("failover", "pgha failover\n"): (r"No member is promoted(?s:.*)rewinds it.",),
    ("hosts", "pgha remove node3"): (f"This removal{BLOCK}",),
    ("layout", "pgha status"): ("  Member .*", r"  node4 .*\n.*"),
    ("maintenance", "pgha deploy"): (f"This deploy of{BLOCK}",),
    ("maintenance", "pgha drift"): (f"Cluster shop differs{BLOCK}",),
    ("monitoring", "pgha status"): (r"Cluster shop(?s:.*?)\nFailover: .*",),
    ("moving-in", "61/shop\n"): (r"The database shop follows(?s:.*)}",),
    ("moving-in", "import --status"): (f"Import of{BLOCK}",),
    ("moving-in", "import --switch"): (r"The cluster has the writes.*\n.*",),
    ("moving-in", "shop --preview"): (f"Import of{REST}",),
    ("quick-start", "pgha accidents"): (f"1 accident{REST}",),
    ("quick-start", "pgha check"): (r"  CHECK(?s:.*?)\n  failover .*", r"  \d+ of \d+ checks .*"),
    ("quick-start", "pgha plan"): (r"This deploy of(?s:.*?)sizes .*", f"A deploy would{BLOCK}"),
    ("restore", '+01:00" --preview'): (f"Restore of{BLOCK}",),
    ("restore", "restore-table public.orders --at"): (f"The database app has{REST}",),
    ("sites", "lyon site switch"): (f"Sites{BLOCK}",),
    ("sites", "site promote"): (r"lyon will accept(?s:.*)Make sure.*",),
    ("upgrades", "--major 19 --test"): (f"Test of the upgrade{BLOCK}",),
    ("upgrades", "--major 19\n"): (f"Upgrade of shop{BLOCK}", f"The cluster runs{REST}"),
    ("upgrades", "pgha upgrade --preview"): (REST,),
}  # fmt: skip


def of(page: str, command: str, output: str) -> str:
    """Return the lines that a page shows, or "". Fails if the command does not print them."""
    output, parts, end = re.sub(PROGRESS, "", output), list[str](), 0
    for pattern in EXCERPTS.get((page, command), ()):
        match = re.compile(f"^{pattern}", re.MULTILINE).search(output, end)
        assert match, f"docs/{page}.md shows {pattern!r}, but the command has printed:\n{output}"
        gap = f"\n{GAP}\n" if output[end : match.start()].strip() else "\n\n"
        parts += [gap * bool(parts), match[0].strip("\n")]
        end = match.end()
    return "\n".join(line.rstrip() for line in "".join(parts).splitlines())
