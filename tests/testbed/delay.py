"""Delay a test host's packets to some addresses, as between two sites. It runs on that host.

    python3 - MILLISECONDS ADDRESS... <delay.py

Not every kernel has netem. So the packets pass through a TUN device and this program.
"""

import fcntl
import os
import queue
import socket
import stat
import struct
import subprocess
import sys
import threading
import time
from contextlib import suppress
from pathlib import Path

TUNSETIFF, IFF_TUN, IFF_NO_PI = 0x400454CA, 0x0001, 0x1000
DEVICE = Path("/dev/pgha-tun")

seconds, addresses = int(sys.argv[1]) / 1000, sys.argv[2:]
if not DEVICE.exists():
    os.mknod(DEVICE, stat.S_IFCHR | 0o600, os.makedev(10, 200))
tun = os.open(DEVICE, os.O_RDWR)
fcntl.ioctl(tun, TUNSETIFF, struct.pack("16sH", b"delay", IFF_TUN | IFF_NO_PI))
own = socket.gethostbyname(socket.gethostname())
subprocess.run(["ip", "link", "set", "delay", "up", "txqueuelen", "10000"], check=True)
for address in addresses:
    subprocess.run(["ip", "route", "add", address, "dev", "delay", "src", own], check=True)
network = socket.socket(socket.AF_INET, socket.SOCK_RAW, socket.IPPROTO_RAW)
network.setsockopt(socket.SOL_SOCKET, socket.SO_BINDTODEVICE, b"eth0")
packets = queue.SimpleQueue[tuple[float, bytes]]()


def send() -> None:
    while True:
        due, packet = packets.get()
        # Even sleep(0) gives up the processor, which slows the link on a busy machine.
        if (remaining := due - time.monotonic()) > 0:
            time.sleep(remaining)
        with suppress(OSError):  # a test may have cut the network
            network.sendto(packet, (socket.inet_ntoa(packet[16:20]), 0))


threading.Thread(target=send, daemon=True).start()
while packet := os.read(tun, 65536):
    if packet[0] >> 4 == 4:  # IPv4
        packets.put((time.monotonic() + seconds, packet))
