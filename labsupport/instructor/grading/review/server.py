"""Serve the review to a browser that has its token, and that asks for the loopback address.

The token is the first part of every path. A cookie would also be sent to every other server on this machine. Requests
are handled one at a time, so the `Desk` needs no lock against threads.
"""

from __future__ import annotations

import asyncio
import collections
import logging
import secrets
import urllib.parse
from collections.abc import Callable
from pathlib import Path

import tornado.httpserver
import tornado.netutil
import tornado.web

from labsupport.environment import launch_link
from labsupport.errors import LabError, LearnerError
from labsupport.instructor.grading.review import export, forms, views
from labsupport.instructor.grading.review.desk import Busy, Desk

LOOPBACK = "127.0.0.1"
MAX_FORM_BYTES = 10_000_000
ACTIONS = forms.ACTIONS | export.ACTIONS
LOCK_ATTEMPTS = 20  # Another assistant's server holds the lock only briefly.
LOCK_INTERVAL_S = 0.1
ASSETS = {"review.js": "text/javascript", "drafts.js": "text/javascript", "review.css": "text/css"}
HEADERS = {
    "Content-Security-Policy": (
        "default-src 'none'; script-src 'self'; style-src 'self' 'unsafe-inline'; connect-src 'self'; img-src data:; "
        "form-action 'self'; base-uri 'none'; frame-ancestors 'none'"
    ),
    "X-Content-Type-Options": "nosniff",
    "Referrer-Policy": "same-origin",
    "Cache-Control": "no-store",
}


class Server:
    """Listens in the running event loop. In a container, `ip` is the address that its published port leads to.

    Attributes:
        url: The address of the queue.
        launch_url: An address that leads there once, for the browser's command line. See `launch_link`.
    """

    def __init__(self, desk: Desk, port: int, ip: str = LOOPBACK) -> None:
        self.desk = desk
        self.token = secrets.token_hex(24)
        try:
            sockets = tornado.netutil.bind_sockets(port, ip)
        except OSError as error:
            raise LearnerError(f"Port {port} cannot be used: {error.strerror}.", do="leave out --port") from None
        routes: list = [(r"/([^/]*)/?(.*)", _Handler, {"server": self})]
        # The default log would print the token and the learners' names.
        application = tornado.web.Application(routes, log_function=lambda handler: None)
        link = launch_link.add(application, "/", "/", f"/{self.token}/queue", logging.getLogger(__name__))
        tornado.httpserver.HTTPServer(application, max_body_size=MAX_FORM_BYTES).add_sockets(sockets)
        origin = f"http://{LOOPBACK}:{sockets[0].getsockname()[1]}"
        self.url = f"{origin}/{self.token}/queue"
        self.launch_url = origin + link


class _Handler(tornado.web.RequestHandler):
    def initialize(self, server: Server) -> None:
        self._server = server
        self._desk = server.desk

    def set_default_headers(self) -> None:
        for name, value in HEADERS.items():
            self.set_header(name, value)

    def prepare(self) -> None:
        server = self._server
        token = self.path_args[0].encode()
        # The port is not compared, because an SSH tunnel may change it.
        origin = f"http://{self.request.host}"
        is_local = self.request.host_name in (LOOPBACK, "localhost")
        is_ours = is_local and self.request.headers.get("Origin", origin) == origin
        if not (is_ours and secrets.compare_digest(token, server.token.encode())):
            self.set_status(403)
            self.finish("Open the address that the review command printed. It changes with each start.")

    async def get(self, token: str, page: str) -> None:
        if page in ASSETS:
            self.set_header("Content-Type", f"{ASSETS[page]}; charset=utf-8")
            self.write((views.TEMPLATES / page).read_bytes())
        elif page in views.PAGES:
            form = self._form()
            only_files = page == "export" and bool(form["written"])
            await self._respond(lambda: views.PAGES[page](self._desk, form), views.problem, only_files)
        elif page == "download":
            await self._respond(self._download, views.problem, only_files=True)
        else:
            self.redirect(f"/{token}/queue")

    async def post(self, token: str, action: str) -> None:
        if action not in ACTIONS:
            raise tornado.web.HTTPError(404)
        await self._respond(
            lambda: ACTIONS[action](self._desk, self._form())._asdict(), lambda message: {"message": message}
        )

    def _form(self) -> forms.Form:
        """Return the request's fields. A missing one is empty, like an unchecked box."""
        fields: dict[str, str] = collections.defaultdict(str)
        for name in self.request.arguments:
            # Tornado decodes a field's value as UTF-8, but its name, which can include a learner's, as Latin-1.
            in_utf8 = name.encode("latin-1", "replace").decode(errors="replace")
            fields[in_utf8] = self.get_argument(name).replace("\r\n", "\n")
        return fields

    async def _respond(
        self, reply: Callable[[], str | bytes | dict], explain: Callable[[str], str | dict], only_files: bool = False
    ) -> None:
        for attempts_left in reversed(range(LOCK_ATTEMPTS)):
            try:
                with self._desk.current(only_files):
                    self.write(reply())
            except LabError as error:
                if isinstance(error, Busy) and attempts_left:
                    await asyncio.sleep(LOCK_INTERVAL_S)
                    continue
                self.set_status(503 if isinstance(error, Busy) else 409 if isinstance(error, forms.Stale) else 400)
                self.write(explain(str(error)))
            return

    def _download(self) -> bytes:
        """Return an export by its name, or a submitted file by its ID."""
        desk = self._desk
        submissions = (*desk.filed.unfiled, *(one for _, one in desk.filed.submissions))
        paths = {one.hand_in.id: Path(one.hand_in.path) for one in submissions}
        paths |= {one.name: desk.out / one.name for one in views.exports(desk)}
        path = paths.get(self._form()["file"])
        if not path or not path.is_file():
            raise LearnerError("This file is out of date, or not on record.", do="go back, and reload the page")
        contents = path.read_bytes()
        self.set_header("Content-Type", "application/octet-stream")
        name = urllib.parse.quote(path.name, errors="replace")
        self.set_header("Content-Disposition", f"attachment; filename*=UTF-8''{name}")
        return contents
