"""Databases with a bait in all that a role or an owner can set. PostgreSQL's catalogs list that.

tripwires.py has the places for an owner's code. These are the places for names and values.
"""

from collections.abc import Callable
from pathlib import Path

from psycopg import pq

from pgha.model.postgres.session import dbname
from pgha.model.sql import literal, name_of

Sql = Callable[[str], str]
"""Runs a script of psql as the superuser in the database postgres, and returns its output."""

SCRIPT = Path(__file__).with_suffix(".sql").read_text()
MARK = "bait"
# A parameter gets another value in each database. No list of values is longer than this.
ROUNDS = 11
LATIN1 = "ENCODING LATIN1 LOCALE 'C' LOCALE_PROVIDER libc"
UNBAITED = f"""
SELECT format('SELECT %L WHERE NOT EXISTS (SELECT FROM %s WHERE %I::text ~ %L)',
    concat(attrelid::regclass, '.', attname), attrelid::regclass, attname, '{MARK}')
FROM pg_attribute JOIN pg_class c ON c.oid = attrelid
WHERE relnamespace = 'pg_catalog'::regnamespace AND relkind = 'r'
    AND atttypid = ANY (ARRAY['name', 'text', 'text[]']::regtype[]) \\gexec
"""
# The columns of the catalogs that can have no bait.
WITHOUT_BAIT = {
    "Only a superuser writes them": """
        pg_am.amname pg_event_trigger.evtname pg_event_trigger.evtevent pg_event_trigger.evttags
        pg_foreign_data_wrapper.fdwname pg_foreign_data_wrapper.fdwoptions pg_language.lanname
        pg_opclass.opcname pg_opfamily.opfname pg_parameter_acl.parname pg_proc.probin
        pg_replication_origin.roname pg_tablespace.spcname pg_ts_parser.prsname
        pg_ts_template.tmplname""",
    "They name what a package has installed": """
        pg_collation.collcollate pg_collation.collctype pg_database.datcollate pg_database.datctype
        pg_extension.extname pg_extension.extversion pg_extension.extcondition
        pg_seclabel.provider pg_seclabel.label pg_shseclabel.provider pg_shseclabel.label
        pg_ts_dict.dictinitoption""",
    "PostgreSQL accepts only its own words, numbers or signs": """
        pg_attribute.attoptions pg_authid.rolpassword pg_class.reloptions pg_operator.oprname
        pg_subscription.suborigin pg_subscription.subslotname pg_subscription.subsynccommit
        pg_tablespace.spcoptions""",
    "ICU reads them": """
        pg_collation.colliculocale pg_collation.colllocale pg_collation.collicurules
        pg_database.daticulocale pg_database.datlocale pg_database.daticurules""",
}  # fmt: skip


def files_script(folder: str) -> str:
    """Return the command that creates the files to which parameters and options point."""
    files = f"{MARK}.parameter {MARK}.option"
    return f"cd {folder} && echo no library | tee {files} >/dev/null && touch -a -d @0 {files}"


def fired_script(folder: str) -> str:
    """Return the command that prints a line for each bait that was taken."""
    return (
        f"cd {folder} && find . -name '{MARK}.*' -newerat @1 -printf '%P was read\\n'"
        f" -o -name {MARK} -printf 'a name was run\\n'"
    )


def fill(sql: Sql, folder: str) -> list[str]:
    """Create the databases and their owners, and return the names of the databases."""
    # It leaves any quotes of SQL and the shell, and has lines that begin like JSON and like psql's.
    bait = f'\'"\\ $$ %I :a;\n["\n\\! `>{folder}/{MARK}`'
    options = " ".join(each.keyword.decode() for each in pq.Conninfo.get_defaults())
    names = [f"{number}{bait}" for number in range(ROUNDS)]
    for number, name in enumerate(names):
        role, values = name_of(name), {"owner": name, "bait": bait, "round": str(number)}
        values |= {"path": f"{folder}/{MARK}", "options": options}
        variables = ", ".join(f"{literal(value)} AS {key}" for key, value in values.items())
        sql(f"""
            SELECT {variables} \\gset
            CREATE ROLE {role} LOGIN;
            CREATE DATABASE {role} OWNER {role} TEMPLATE template0 COLLATION_VERSION :'bait'
                {LATIN1 if number % 2 else ""};
            \\connect -reuse-previous=on {dbname(name)}
            SET bait.options = :'options';
            {SCRIPT}
        """)
    return names
