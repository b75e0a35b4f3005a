"""Act as a second user of this machine, towards servers and files that the test itself has created."""

from __future__ import annotations

import json
import os
import subprocess
import sys

OTHER_UID = 61234
CAN_SWITCH_USER = os.geteuid() == 0

# The interpreter may be in a directory that other users cannot enter, so it starts and imports before it switches.
PROGRAM = """
import encodings.idna, json, os, socket, sys

uid, action, target, request = json.loads(sys.argv[1])
if os.geteuid() == 0:
    os.setgroups([])
    os.setgid(uid)
    os.setuid(uid)
try:
    if action == "read":
        with open(target, "rb") as file:
            result = file.read()
    else:
        family, host = (socket.AF_INET6, "::ffff:127.0.0.1") if action == "send6" else (socket.AF_INET, "127.0.0.1")
        with socket.socket(socket.AF_UNIX if isinstance(target, str) else family) as connection:
            connection.settimeout(120)
            connection.connect(target if isinstance(target, str) else (host, target))
            connection.sendall(bytes.fromhex(request))
            result = connection.recv(65536)
except OSError as error:
    result = type(error).__name__.encode()
sys.stdout.buffer.write(result)
"""


def send(target: int | str, request: bytes = b"", over_ipv6: bool = False) -> str:
    """Send `request` to a loopback port or a Unix socket. Return the start of the response, or the error's name.

    If the tests do not run as root, this is another process of the same user, to which the network looks the same.
    """
    return _run("send6" if over_ipv6 else "send", target, request)


def read(path: os.PathLike[str] | str) -> str:
    """Return the file's content, or the error's name. This is meaningful only if `CAN_SWITCH_USER` is true."""
    return _run("read", os.fspath(path), b"")


def _run(action: str, target: int | str, request: bytes) -> str:
    order = json.dumps([OTHER_UID, action, target, request.hex()])
    finished = subprocess.run([sys.executable, "-I", "-S", "-c", PROGRAM, order], capture_output=True, check=True)
    return finished.stdout.decode(errors="replace")
