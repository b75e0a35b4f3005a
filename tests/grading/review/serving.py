"""Start a review, and read its forms as a browser would."""

from __future__ import annotations

import base64
import collections
import contextlib
import html.parser
import subprocess
import sys
import urllib.error
import urllib.parse
import urllib.request
from collections.abc import Iterator, Mapping
from pathlib import Path

from labsupport.environment import ROOT
from labsupport.instructor.grading.results import Status
from labsupport.instructor.grading.review import desk, server, views
from labsupport.processes.owned import OwnedProcess
from tests.grading import downloads


@contextlib.contextmanager
def served(out: Path) -> Iterator[tuple[str, OwnedProcess]]:
    """Yield the address that a page's name is appended to, and the server's process. Kill the server afterward."""
    command = [sys.executable, "-m", "labsupport", "review", str(out), "--no-browser"]
    process = OwnedProcess(command, cwd=ROOT, stdout=subprocess.PIPE)
    try:
        line = next(line for line in process.stdout if line.startswith(b"Open "))
        yield line.decode().split()[1].removesuffix("queue"), process
    finally:
        process.kill()
        process.end()
        process.stdout.close()


def request(url: str, form: Mapping[str, str] | None = None, **headers: str) -> tuple[int, str]:
    """Return the status and the body of a response."""
    data = None if form is None else urllib.parse.urlencode(form).encode()
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    try:
        response = opener.open(urllib.request.Request(url, data, headers))
    except urllib.error.HTTPError as error:
        response = error
    with response:
        return response.status, response.read().decode()


class _Fields(html.parser.HTMLParser):
    def __init__(self) -> None:
        super().__init__()
        self.found = collections.defaultdict(str)
        self._name = ""
        self._in_textarea = False

    def handle_starttag(self, tag, attrs):
        own = dict(attrs)
        self._name = own.get("name", self._name)
        self._in_textarea = tag == "textarea"
        if "checked" in own:
            self.found[self._name] = "on"
        elif own.get("name", "").startswith(("choice", "leave")):
            pass  # No question's button is pressed, and no row is chosen, unless the test says so.
        elif "selected" in own or (tag in ("input", "button") and "value" in own and own.get("type") != "radio"):
            self.found[self._name] = own["value"]

    def handle_endtag(self, tag):
        self._in_textarea = False

    def handle_data(self, data):
        if self._in_textarea:
            self.found[self._name] += data


def fields(page: str) -> dict[str, str]:
    """Return the values that a page's forms would submit unchanged."""
    parser = _Fields()
    parser.feed(page)
    return parser.found


class Review:
    """One server, without HTTP."""

    def __init__(self, out, modules=downloads.MODULES):
        self.desk = desk.Desk(out, modules)

    def page(self, name, **query):
        with self.desk.current():
            return views.PAGES[name](self.desk, collections.defaultdict(str, query))

    def form(self, learner, assignment="00"):
        return fields(self.page("mark", learner=learner, assignment=assignment))

    def post(self, action, form=()):
        with self.desk.current():
            return server.ACTIONS[action](self.desk, collections.defaultdict(str, form))

    def decide(self, learner, typed, assignment="00"):
        return self.post("mark", self.form(learner, assignment) | typed)

    def compare(self, gradebook):
        """Choose a gradebook on the Export page, and return the page with its rows."""
        saved = self.post(
            "gradebook", {"name": "grades.csv", "contents": base64.b64encode(gradebook.encode()).decode()}
        )
        return self.page("export", **dict(urllib.parse.parse_qsl(saved.next.partition("?")[2])))

    def export(self, gradebook="", choices=(), leaves_late=False):
        """Export through the page, and return the results. `choices` maps a name in the LMS to a choice's value."""
        form = fields(self.compare(gradebook)) if gradebook else {}
        if leaves_late:
            form["leave-late"] = "yes"
        for row in self.desk.compared().differences if gradebook else ():
            if (row.is_unchosen or row.can_be_left or row.status is Status.LEFT) and row.person in choices:
                form[f"choice-{row.key}"] = choices[row.person]
        self.post("export", form)
        return self.desk.exported

    def papers(self):
        """Return all marks as data, with their reasons."""
        with self.desk.current():
            return {(name, each): one.as_json() for each, own in self.desk.papers.items() for name, one in own.items()}
