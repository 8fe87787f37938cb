"""A host before `pgha adopt`: its PostgreSQL, the Patroni that runs it, and its other services."""

import json
import re
import shlex
from collections import defaultdict
from ipaddress import ip_address

from pyinfra.api import StringCommand
from typing_extensions import override

from pgha.facts import Fact
from pgha.facts.as_owner import AS_OWNER
from pgha.facts.foreign import PIP_PATRONI
from pgha.facts.rights import OF_SERVER
from pgha.model.procedures.adopt import DIRECTORY, ROUTERS, Connection, OldHost, OldMember

# Commands and connection strings can contain passwords, so their values stay on the host.
QUERY = rf"""
WITH parameters AS (
    SELECT name, current_setting(name) AS value, source IN ('configuration file', 'command line') AS is_set
    FROM pg_settings
    UNION ALL SELECT name, setting, true FROM pg_file_settings
    WHERE applied AND lower(name) NOT IN (SELECT lower(name) FROM pg_settings)
), marked AS (
    SELECT *, name ~* '_command$|conninfo|\..*(secret|pass|key|token|dsn|url)' AS is_secret FROM parameters
)
SELECT jsonb_build_object(
    'version', current_setting('server_version_num')::int / 10000,
    'identifier', (SELECT system_identifier::text FROM pg_control_system()),
    'in_recovery', pg_is_in_recovery(),
    'configured', (SELECT jsonb_object_agg(name, value) FROM marked WHERE is_set AND NOT is_secret),
    'running', (SELECT jsonb_object_agg(name, value) FROM marked WHERE NOT is_secret),
    'secret_parameters', ARRAY(SELECT name FROM marked WHERE is_set AND is_secret AND value <> ''),
    'rules', ARRAY(
        SELECT jsonb_build_object('type', type, 'databases', database, 'roles', user_name,
            'address', address || coalesce('/' || netmask, ''), 'method', auth_method)
        FROM pg_hba_file_rules WHERE error IS NULL),
    'locales', ARRAY(
        SELECT datcollate::text FROM pg_database UNION SELECT datctype FROM pg_database
        UNION SELECT setting FROM pg_settings WHERE name ~ '^lc_' AND setting <> ''),
    'rights', ARRAY(SELECT to_jsonb(item) FROM ({OF_SERVER}) item),
    'md5_roles', ARRAY(SELECT rolname FROM pg_authid WHERE rolcanlogin AND rolpassword ~ '^md5'),
    'reserved_roles', ARRAY(SELECT rolname FROM pg_authid WHERE rolpassword IS NOT NULL
        AND rolname IN ('postgres', 'replicator', 'rewind_user', 'pgbouncer', 'monitoring')),
    'plain_clients', ARRAY(SELECT DISTINCT usename FROM pg_stat_activity JOIN pg_stat_ssl USING (pid)
        WHERE backend_type = 'client backend' AND client_addr IS NOT NULL AND NOT ssl),
    'standbys', ARRAY(SELECT DISTINCT coalesce(host(client_addr), 'this host') FROM pg_stat_replication
        JOIN pg_stat_activity a USING (pid, client_addr) WHERE a.datid IS NULL),
    'physical_slots', ARRAY(SELECT slot_name FROM pg_replication_slots WHERE slot_type = 'physical'),
    'has_health_database', EXISTS (SELECT FROM pg_database WHERE datname = 'pgha'))
"""  # noqa: E501, S608
SCRIPT = rf"""
cd /; export LC_ALL=C
postgres() {{ runuser -u postgres -- "$@" 2>/dev/null </dev/null; }}
ls {DIRECTORY} 2>/dev/null | sed 's/^/flag /'
(. /etc/os-release; echo "release $ID ${{VERSION_CODENAME:-${{VERSION_ID%%.*}}}}")
locale -a | sed 's/^/locale /'
ss -Hlntp | sed 's/^/listener /'
ss -Hnt state established | awk '{{ sub(":[0-9]+$", "", $4); print "connection", $3, $4 }}' | sort -u
pgrep -lx '{"|".join(ROUTERS)}' | sed 's/^[0-9]*/router/' | sort -u
command -v tar | sed 's/^/tar /'
grep -rqsE '^[^#]*-pgdg' /etc/apt/sources.list* && echo 'source pgdg'
for path in {" ".join(f"{path} {path}-[0-9]*-info" for path in PIP_PATRONI)}; do
  [ ! -e "$path" ] || echo "pip $path"
done
configs='/etc/pgbackrest.conf /etc/pgbackrest/pgbackrest.conf /etc/pgbackrest/conf.d/*.conf'
for file in $configs; do as_owner grep -hs '^\[' "$file"; done |
  sed -n '/^.global/d; s/^.\([A-Za-z0-9_.-]*\)].*/\1/p' | sort -u | while read -r stanza; do
  echo stanza "$stanza" $(postgres timeout 20 pgbackrest --stanza="$stanza" --output=json info |
    grep -o '"system-id":[0-9]*' | cut -d : -f 2)
done
as_owner ls "$repository/archive" 2>/dev/null | sed 's/^/archive /'
for unit in etcd haproxy pgbouncer keepalived firewalld; do
  systemctl -q is-active $unit && echo "active $unit"
done
systemctl -q is-active keepalived &&
  sed -n '/virtual_ipaddress/,/}}/s/^/keepalived /p' /etc/keepalived/keepalived.conf
{{ dpkg-query -W -f '${{db:Status-Status}} ${{Package}}\n' || rpm -qa --qf 'installed %{{NAME}}\n'; }} \
  2>/dev/null | sed -En 's/^installed (postgresql-[0-9]+-.*|.*_[0-9][0-9])$/package \1/p'
processes=" $(pgrep -d ' ' -x 'postgres|postmaster') "
for process in $processes; do
  parent=$(sed -n 's/^PPid:[^0-9]*//p' /proc/$process/status 2>/dev/null)
  case "$processes 0 " in *" ${{parent:-0}} "*) ;; *) echo "postmaster $process"; pid=$process ;; esac
done
if [ -n "${{pid-}}" ]; then
  unit=$(sed -n 's|.*/system.slice/\(.*/\)\?\([^/]*[.]service\)$|\2|p' /proc/$pid/cgroup | head -n 1)
  bin=$(dirname "$(readlink /proc/$pid/exe)") file=$(readlink /proc/$pid/cwd)/postmaster.pid
  port=$(postgres sed -n 4p "$file") socket=$(postgres sed -n 5p "$file")
  wal=${{file%/*}}/pg_wal
  postgres test -L "$wal" && ! postgres mountpoint -q "$wal/" && echo "wal $(postgres readlink -f "$wal")"
  printf '%s\n' "unit $unit" "bin $bin" "socket $socket"
  [ -z "$socket" ] || postgres env PGOPTIONS='-c search_path=pg_catalog' PGCLIENTENCODING=UTF8 \
    "$bin/psql" -XAtqw -h "$socket" -p "$port" -U postgres -d postgres -c {shlex.quote(QUERY)} |
    sed 's/^/server /'
  main=/proc/$(systemctl show -p MainPID --value "$unit" 2>/dev/null)/cmdline
  patroni=$(tr '\0' '\n' 2>/dev/null <"$main" | grep -m 1 -E '/patroni([.]py)?$')
  if [ -n "$patroni" ]; then
    set -- "${{patroni%/*}}/$(echo "${{patroni##*/}}" | sed s/patroni/patronictl/)" \
      -c "$(tr '\0' '\n' <"$main" | tail -n 1)"
    printf 'patronictl %s\n' "$@"
    # patronictl never gives up without its etcd, which an adoption replaces.
    set -- timeout 30 "$@"
    [ ! -e {DIRECTORY}/saved ] || [ -e {DIRECTORY}/undone ] || set -- true
    postgres "$@" show-config | grep -ix 'pause: true' | sed 's/^/paused /'
    postgres "$@" list -f tsv | tail -n +2 | while IFS=$(printf '\t') read -r _ name host _ state _; do
      echo "member $(getent ahostsv4 "${{host%:*}}" | sed -n '1s/ .*//p') $name $state"
    done
  fi
fi
echo end
"""  # noqa: E501
PIP_PATH = re.compile(r"/[\w/.-]+-packages/patroni[\w.+-]*")


class HostBeforeAdoption(Fact[OldHost | None]):
    """Return what runs on a host that another tool or a person has set up.

    + repository: the directory for the cluster's backups
    """

    @override
    def command(self, repository: str) -> StringCommand:
        return StringCommand(f"{AS_OWNER}repository={shlex.quote(repository)}{SCRIPT.rstrip()}")

    @override
    def process(self, output: list[str]) -> OldHost | None:
        if output[-1] != "end":
            return None
        values = defaultdict[str, list[str]](list)
        for line in output:
            kind, _, rest = line.partition(" ")
            values[kind].append(rest)
        members = [line.split(" ", 2) for line in values["member"]]
        return OldHost(
            flags=values["flag"],
            release="".join(values["release"]),
            locales=values["locale"],
            listeners=dict(filter(None, map(_listener, values["listener"]))),
            connections=[*map(_connection, values["connection"])],
            routers=values["router"],
            has_tar=bool(values["tar"]),
            has_pgdg=bool(values["source"]),
            # They become words of a script that root runs.
            from_pip=[path for path in values["pip"] if PIP_PATH.fullmatch(path)],
            stanzas={name: systems for name, *systems in map(str.split, values["stanza"])},
            archives=values["archive"],
            active=values["active"],
            virtual_ips=re.findall(r"\b\d+\.\d+\.\d+\.\d+\b", " ".join(values["keepalived"])),
            packages=values["package"],
            servers=len(values["postmaster"]),
            unit="".join(values["unit"]),
            bin="".join(values["bin"]),
            socket="".join(values["socket"]),
            wal="".join(values["wal"]),
            server=json.loads(values["server"][0]) if values["server"] else None,
            patronictl=values["patronictl"],
            members=[OldMember(address=a, name=n, state=s) for a, n, s in members] or None,
            is_paused=bool(values["paused"]),
        )


class PatroniVersion(Fact[str]):
    """Return what the packaged program prints as its version, or its error."""

    default = str

    @override
    def command(self) -> StringCommand:
        return StringCommand(
            "cd / && runuser -u postgres -- /usr/bin/patroni --version 2>&1 || true"
        )

    @override
    def process(self, output: list[str]) -> str:
        return output[-1]


def _connection(line: str) -> Connection:
    """Parse "[::ffff:192.0.2.11]:5432 [::ffff:192.0.2.7]"."""
    local, client = re.sub(r"[][]|::ffff:|%[\w.-]+", "", line).split()
    address, _, port = local.rpartition(":")
    return Connection(client, address, int(port))


def _listener(line: str) -> tuple[int, str] | None:
    """Return the port and the program in a line of ss, unless only this host can connect."""
    address, _, port = line.split()[3].rpartition(":")
    address = address.partition("%")[0].strip("[]")
    if address != "*" and ip_address(address).is_loopback:
        return None
    program = re.search(r'"([^"]+)"', line)
    return int(port), program[1] if program else "the kernel"
