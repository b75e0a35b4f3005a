"""Open JupyterLab in a browser through a link that works once.

Other users of the machine can read a browser's command line, and JupyterLab's token would let them run code as the
learner. Jupyter's own remedy is a redirect file, but that lies in a hidden directory, which Ubuntu's Firefox may not
open.
"""

from __future__ import annotations

import secrets
import threading
import time
import webbrowser
from typing import Any

LIFETIME_S = 300.0  # If no browser starts, an unused link must not stay valid for the whole session.


def add(app: Any, page: str, page_with_token: str) -> str:
    """Serve a secret path that leads to `page_with_token` once, and then to `page`. Return that path."""
    from tornado.web import RequestHandler

    secret = secrets.token_hex(24)
    expires_at = time.monotonic() + LIFETIME_S

    class LaunchHandler(RequestHandler):
        def get(self, given: str) -> None:
            nonlocal expires_at
            self.set_header("Cache-Control", "no-store")
            if secrets.compare_digest(given, secret) and time.monotonic() < expires_at:
                expires_at = -float("inf")
                self.redirect(page_with_token)
            else:  # A browser that has used the link has the login cookie, and any other gets the login page.
                self.redirect(page)

    app.web_app.add_handlers(".*$", [(f"{app.base_url}launch/([0-9a-f]+)", LaunchHandler)])
    return f"{app.base_url}launch/{secret}"


def open_browser(app: Any, url: str) -> None:
    """Open `url` in the browser that Jupyter is configured to use, without waiting for that program."""
    try:
        browser = webbrowser.get(app.browser or None)
    except webbrowser.Error:
        app.log.warning("No browser was found. Open the printed address yourself.")
        return
    threading.Thread(target=browser.open, args=(url, app.webbrowser_open_new), daemon=True).start()
