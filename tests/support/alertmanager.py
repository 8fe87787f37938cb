"""A real Alertmanager with the manual's configurations. All its receivers are on this machine."""

import email
import email.policy
import json
import re
import subprocess
import sys
import urllib.request
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager
from http.server import BaseHTTPRequestHandler
from pathlib import Path
from socketserver import BaseRequestHandler, StreamRequestHandler, ThreadingTCPServer
from threading import Thread
from typing import Any

import yaml

from pgha.chaos.target import wait_until
from tests.support.clusters import ROOT

PROGRAM = Path(sys.executable).with_name("prometheus-alertmanager")
LAST = "the last alert"
FOREVER = "2100-01-01T00:00:00Z"


def documented(kind: str) -> dict[str, Any]:
    """Return the manual's alertmanager.yml for email, slack or pagerduty."""
    blocks = re.findall(r"```yaml\n(.*?)```", (ROOT / "docs/monitoring.md").read_text(), re.DOTALL)
    parts = (each for each in blocks if "inhibit_rules" in each or f"{kind}_configs" in each)
    return dict(yaml.safe_load("".join(parts)))


def first_lines(kind: str, alerts: Sequence[dict[str, Any]], folder: Path) -> list[str]:
    """Return the first line of each notification for alerts that fire together."""
    lines = list[str]()
    with _receiver(kind, lines) as port, _alertmanager(_local(kind, port), folder) as api:
        # Nothing is sent until Alertmanager has compared all alerts.
        everything = [{"name": "alertname", "value": ".+", "isRegex": True}]
        silence = {"matchers": everything, "createdBy": "test", "comment": "test"}
        times = {"startsAt": "2000-01-01T00:00:00Z", "endsAt": FOREVER}
        silenced = _call(f"{api}/silences", silence | times)
        _post(api, alerts)
        _call(f"{api}/silence/{silenced['silenceID']}", method="DELETE")
        # Each group has had its turn when new alerts have waited for longer than its interval.
        for name in ("Second", "Third"):
            _call(f"{api}/alerts", [_alert(name, name)])
            wait_until(LAST, lambda line=f"{LAST} ({name})": line in lines)  # type: ignore[misc]
    return sorted(line for line in lines if not line.startswith(LAST))


def not_held_back(alerts: Sequence[dict[str, str]], folder: Path) -> list[dict[str, str]]:
    """Return the labels of those alerts that no other one inhibits."""
    config = documented("pagerduty") | {"route": {"receiver": "none"}}
    with _alertmanager(config | {"receivers": [{"name": "none"}]}, folder) as api:
        _post(api, [{"labels": each} for each in alerts])
        return [each["labels"] for each in _call(f"{api}/alerts?inhibited=false")]


def _post(api: str, alerts: Sequence[dict[str, Any]]) -> None:
    """Let alerts fire, and wait until Alertmanager has compared them, which it does in order."""
    pair = [_alert("marker", "NoPrimary"), _alert("marker", "Part", part_of="NoPrimary")]
    for batch in (alerts, pair):
        _call(f"{api}/alerts", [each | {"endsAt": FOREVER} for each in batch])
    marker = f"{api}/alerts?filter=alertname%3DPart"
    wait_until("the inhibitions", lambda: _call(marker)[0]["status"]["inhibitedBy"])


def _alert(cluster: str, name: str, **labels: str) -> dict[str, Any]:
    labels |= {"cluster": cluster, "alertname": name, "severity": "critical"}
    return {"labels": labels, "annotations": {"summary": LAST}}


def _local(kind: str, port: int) -> dict[str, Any]:
    """Return the manual's configuration with short waits, and a receiver at a local port."""
    config = documented(kind)
    for route in (config["route"], *config["route"]["routes"]):
        route |= {"group_wait": "1s", "group_interval": "300ms"}
    url = f"http://127.0.0.1:{port}/"
    addresses: dict[str, dict[str, object]] = {
        "email": {"smarthost": f"127.0.0.1:{port}", "require_tls": False},
        "slack": {"api_url": url},
        "pagerduty": {"url": url},
    }
    [receiver] = config["receivers"][-1][f"{kind}_configs"]
    receiver.update(addresses[kind])
    return config


@contextmanager
def _alertmanager(config: dict[str, Any], folder: Path) -> Iterator[str]:
    """Run Alertmanager, and yield the address of its API."""
    (folder / "alertmanager.yml").write_text(yaml.safe_dump(config))
    log = folder / "log"
    command = [
        str(PROGRAM),
        f"--config.file={folder}/alertmanager.yml",
        f"--storage.path={folder}",
        "--web.listen-address=127.0.0.1:0",
        "--cluster.listen-address=",
    ]
    with ExitStack() as stack:
        # The Makefile has put its templates below this directory.
        process = subprocess.Popen(
            command, cwd=sys.prefix, stderr=stack.enter_context(log.open("w"))
        )
        stack.callback(process.wait)
        stack.callback(process.kill)
        listens = re.compile(r"Listening on.* address=(127\.0\.0\.1:\d+)\s")
        wait_until("Alertmanager", lambda: listens.search(log.read_text()) or process.poll())
        address = listens.search(log.read_text())
        assert address, log.read_text()
        yield f"http://{address[1]}/api/v2"


def _call(url: str, body: object = None, method: str | None = None) -> Any:
    data = None if body is None else json.dumps(body).encode()
    headers = {"Content-Type": "application/json"}
    request = urllib.request.Request(url, data, headers, method=method)  # noqa: S310
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request) as answer:
        return json.loads(answer.read() or "null")


@contextmanager
def _receiver(kind: str, lines: list[str]) -> Iterator[int]:
    """Append the subject or title of each message to `lines`; yield the port."""

    class Web(BaseHTTPRequestHandler):
        def do_POST(self) -> None:
            body = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
            is_slack = kind == "slack"
            lines.append(
                body["attachments"][0]["title"] if is_slack else body["payload"]["summary"]
            )
            self.send_response(200)
            self.end_headers()
            self.wfile.write(b"ok")

    class Mail(StreamRequestHandler):
        def handle(self) -> None:
            self.wfile.write(b"220 ready\r\n")
            for command in self.rfile:
                if command.startswith(b"DATA"):
                    self.wfile.write(b"354 go on\r\n")
                    text = b"".join(iter(self.rfile.readline, b".\r\n"))
                    lines.append(
                        email.message_from_bytes(text, policy=email.policy.SMTP)["Subject"]
                    )
                self.wfile.write(b"221 bye\r\n" if command.startswith(b"QUIT") else b"250 ok\r\n")

    class Server(ThreadingTCPServer):
        daemon_threads = True
        request_queue_size = 200

    handler: type[BaseRequestHandler] = Mail if kind == "email" else Web
    with Server(("127.0.0.1", 0), handler) as server:
        Thread(target=server.serve_forever, daemon=True).start()
        yield server.server_address[1]
        server.shutdown()
