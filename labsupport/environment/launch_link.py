"""Open JupyterLab or the review in a browser through a link that works once.

Other users of the machine can read a browser's command line, and the token would let them run code as the learner, or
change marks. Jupyter's own remedy is a redirect file, but that lies in a hidden directory, which Ubuntu's Firefox may
not open. Another user could also follow the link first. Linux knows who owns each local socket, so there the link
refuses them.
"""

from __future__ import annotations

import contextlib
import ipaddress
import logging
import os
import secrets
import socket
import struct
import threading
import time
import webbrowser
from pathlib import Path
from typing import Any

LIFETIME_S = 300.0  # If no browser starts, an unused link must not stay valid for the whole session.
SOCKET_TABLES = ("/proc/net/tcp", "/proc/net/tcp6")
ROOT_UID = 0  # A relay of root's brings the learner's own connection on WSL, and root can read the token anyway.
REFUSED = "The link that logs in was refused to the user with the ID %d. If that was you, open the printed address."


def add(web_app: Any, base_url: str, page: str, page_with_token: str, log: logging.Logger) -> str:
    """Serve a secret path that leads to `page_with_token` once, and then to `page`. Return that path."""
    from tornado.web import RequestHandler

    secret = secrets.token_hex(24)
    expires_at = time.monotonic() + LIFETIME_S

    class LaunchHandler(RequestHandler):
        def get(self, given: str) -> None:
            nonlocal expires_at
            self.set_header("Cache-Control", "no-store")
            is_valid = secrets.compare_digest(given, secret) and time.monotonic() < expires_at
            user = peer_user(self.request.connection.stream.socket) if is_valid else None  # type: ignore[union-attr]
            if user not in (None, ROOT_UID, os.geteuid()):  # The link stays valid for the learner's browser.
                log.warning(REFUSED, user)
                self.redirect(page)
            elif is_valid:
                expires_at = -float("inf")
                self.redirect(page_with_token)
            else:  # A browser that has used the link has the login cookie, and any other gets the login page.
                self.redirect(page)

    web_app.add_handlers(".*$", [(f"{base_url}launch/([0-9a-f]+)", LaunchHandler)])
    return f"{base_url}launch/{secret}"


def peer_user(connection: socket.socket) -> int | None:
    """Return the ID of the user at the other end of a connection.

    It is None if that is unknown, as on macOS, or for a connection from outside a container.
    """
    ends = [_endpoint(*connection.getpeername()[:2]), _endpoint(*connection.getsockname()[:2])]
    for table in SOCKET_TABLES:
        with contextlib.suppress(OSError):
            for line in Path(table).read_text("ascii").splitlines()[1:]:
                _, local, remote, _, _, _, _, uid, *_ = line.split()
                if [_listed_endpoint(local), _listed_endpoint(remote)] == ends:
                    return int(uid)
    return None


def _endpoint(host: str | bytes, port: int) -> tuple[str, int]:
    """Return an address in one spelling. A client can reach an IPv4 address through an IPv6 socket too."""
    address = ipaddress.ip_address(host)
    return str(getattr(address, "ipv4_mapped", None) or address), port


def _listed_endpoint(field: str) -> tuple[str, int]:
    """Parse an address of the kernel's tables, which print it as 32-bit words in the machine's byte order."""
    host, port = field.split(":")
    words = [int(host[start : start + 8], 16) for start in range(0, len(host), 8)]
    return _endpoint(struct.pack(f"={len(words)}I", *words), int(port, 16))


def open_browser(app: Any, url: str) -> None:
    """Open `url` in the browser that Jupyter is configured to use, without waiting for that program."""
    try:
        browser = webbrowser.get(app.browser or None)
    except webbrowser.Error:
        app.log.warning("No browser was found. Open the printed address yourself.")
        return
    threading.Thread(target=browser.open, args=(url, app.webbrowser_open_new), daemon=True).start()
