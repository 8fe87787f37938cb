"""The connection below a host of pyinfra: paramiko's client, and its way through ssh."""

import re
import socket
import struct
from contextlib import suppress
from typing import IO, Any, NamedTuple

from gevent.lock import RLock
from paramiko import Message, SSHException, Transport
from paramiko.common import MSG_CHANNEL_OPEN_FAILURE, MSG_CHANNEL_OPEN_SUCCESS
from pyinfra.api import Host
from pyinfra.connectors.local import LocalConnector
from pyinfra.connectors.ssh import SSHConnector

# What a command raises if its connection is lost.
ERRORS = (SSHException, OSError, EOFError)
# From OpenSSH's PROTOCOL.mux: after these requests, a master passes on the messages of channels.
MUX_HELLO = struct.pack(">II", 0x00000001, 4)
MUX_PROXY = struct.pack(">II", 0x1000000F, 0)
NO_PADDING = b"\0"


class Master(NamedTuple):
    """A master of ssh: its socket, and a pipe that keeps it running."""

    control: socket.socket
    lifeline: IO[bytes]


def is_ssh(host: Host) -> bool:
    return isinstance(host.connector, SSHConnector)


def is_local(host: Host) -> bool:
    return isinstance(host.connector, LocalConnector)


def of(host: Host) -> Transport | None:
    """Return the current transport of a host; None if it has none, or does not use SSH."""
    client = getattr(host.connector, "client", None)
    return client.get_transport() if client else None


def forget(host: Host) -> None:
    """Let the next `host.connect` log in again. To pyinfra, a lost connection still looks open."""
    host.connected = False


def reason(error: str) -> str:
    """Return why a login has failed, without the words that pyinfra puts around that."""
    return re.sub(r"^Could not connect \((?:\[Errno \w+\] )?(.*)\)$", r"\1", error)


def output_of(transport: Transport, command: str) -> str:
    """Run a command beside those of pyinfra. Return "" if the connection is lost."""
    with suppress(*ERRORS):
        channel = transport.open_session()
        channel.exec_command(command)
        return channel.makefile("rb").read().decode(errors="replace")
    return ""


class ThroughSsh(Transport):
    """paramiko's channels on the socket of ssh's master, which encrypts their messages."""

    def __init__(self, control: socket.socket, lifeline: IO[bytes]) -> None:
        super().__init__(control)
        self.lifeline = lifeline
        self.writing = RLock()
        self.active = True
        self.start()
        for request in (MUX_HELLO, MUX_PROXY):
            self._write(request)

    def _write(self, packet: bytes) -> None:
        with self.writing:
            self.packetizer.write_all(len(packet).to_bytes(4) + packet)

    def _read(self) -> bytes:
        size = int.from_bytes(self.packetizer.read_all(4))
        return self.packetizer.read_all(size)

    def _send_message(self, message: Message) -> None:
        if self.active:
            self._write(NO_PADDING + message.asbytes())

    _send_user_message = _send_message

    def run(self: Any) -> None:
        try:
            for _ in (MUX_HELLO, MUX_PROXY):
                self._read()
            while packet := self._read().removeprefix(NO_PADDING):
                kind, message = packet[0], Message(packet[1:])
                if kind == MSG_CHANNEL_OPEN_SUCCESS:
                    self._parse_channel_open_success(message)
                elif kind == MSG_CHANNEL_OPEN_FAILURE:
                    self._parse_channel_open_failure(message)
                elif channel := self._channels.get(message.get_int()):
                    self._channel_handler_table[kind](channel, message)
        except (EOFError, OSError):
            pass  # the commands report it
        finally:
            self.close()
            self.lifeline.close()
