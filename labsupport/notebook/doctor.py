"""Report the faults of the Python environment, and which systems, such as Redis or Kafka, work on this machine.

Call ``doctor()`` in a notebook, or run ``python3 -m labsupport doctor [--json]`` in a terminal.
"""

from __future__ import annotations

import json
import shlex
import sys
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from html import escape
from typing import Any

from labsupport import services
from labsupport.environment import diagnosis
from labsupport.errors import LabError
from labsupport.lessons import catalogue
from labsupport.services import thrift
from labsupport.services.install.pins import FoundProgram, Pin
from labsupport.services.lifecycle.base import Service
from labsupport.services.lifecycle.external import reachable_nodes
from labsupport.view.cards import Table

HEADINGS = ("System", "State", "Version", "Found", "Ready in", "Lessons", "Notes")
# This maps each state to its words in the table's caption. Only a system that has started counts as ready.
COUNTED_AS = {
    "ready": "ready",
    "found": "found",
    "comes at first use": "to be installed at first use",
    "broken": "broken",
    "missing": "missing",
}


@dataclass
class SystemReport:
    """The result of testing whether one system, such as Redis, is installed and starts on this machine.

    Attributes:
        system: The system's name.
        needs: The lessons that need it.
        ok: Whether it is usable: it was found and, if started, became ready, or it will be downloaded on first use.
        version: The installed version, or "" if it is unknown.
        source: Where it was found: "PATH", a wheel, "Maven Central", or the environment variable of an external server
            that does not respond. It is "" if the system is missing or has not been downloaded yet.
        ready_ms: The startup time, or None if it was not started or did not become ready.
        error: A description of the problem, or "".
        do: The remedy for the problem, or "".
        note: A remark about a system that works, or "".
    """

    system: str
    needs: tuple[str, ...]
    ok: bool = True
    version: str = ""
    source: str = ""
    ready_ms: float | None = None
    error: str = ""
    do: str = ""
    note: str = ""

    @property
    def advice(self) -> str:
        """The text to show the user: the error and how to fix it, or `note` if there is no error."""
        return " → ".join(filter(None, [self.error, self.do])) or self.note

    def as_json(self) -> dict[str, Any]:
        """Return this system's entry in the output of ``doctor --json``."""
        return {
            "system": self.system,
            "ok": self.ok,
            "version": self.version,
            "source": self.source,
            "ready_ms": None if self.ready_ms is None else round(self.ready_ms, 1),
            "needs": list(self.needs),
            "error": "\n".join(filter(None, [self.error, self.do])),
        }

    @property
    def state(self) -> str:
        """The system's status: "ready", "found", "comes at first use", "broken" or "missing"."""
        if self.ok:
            return "ready" if self.ready_ms is not None else "found" if self.source else "comes at first use"
        return "broken" if self.source else "missing"

    def cells(self) -> tuple[str, ...]:
        """Return this system's table row, in the order of `HEADINGS`."""
        ready = f"{self.ready_ms:.0f} ms" if self.ready_ms is not None else "–"
        found = (self.version or "–", self.source or "–", ready)
        return self.system, self.state, *found, ", ".join(self.needs), self.advice or "–"


def report(start: bool = True) -> Iterator[SystemReport]:
    """Yield a report for each system. If `start` is True, test each one by starting and stopping it."""
    is_workshop = catalogue.is_workshop()
    for kind in services.kinds():
        if not is_workshop or catalogue.TOUR_NAME in kind.pin.lessons:
            yield _examine(kind.pin, kind.to_come(), kind.find_program, kind if start else None)
    if is_workshop:
        return
    compiler = "the compiler" if thrift.PIN.needs_download() else ""
    # Thrift is a library and a compiler, with no server to start.
    yield _examine(thrift.PIN, compiler, thrift.PIN.find, None)


def _examine(pin: Pin, to_come: str, find: Callable[[], FoundProgram], kind: type[Service] | None) -> SystemReport:
    """Return the report for one system, such as Redis. The function `find` locates the system's program. If the service
    class `kind` is given, also start the system to test it.

    Checks and most notebooks ignore an external server, so one is examined in addition to the program.
    """
    found = SystemReport(pin.title, pin.lessons)
    try:
        if to_come:
            found.version = pin.version
            fetch = shlex.join([sys.executable, "-m", "labsupport", "fetch"])
            found.note = f"the first start downloads {to_come}; to download now, run: {fetch}"
        else:
            _, found.version, found.source = find()
            if kind is not None:
                with kind().start(external=False) as service:
                    found.ready_ms = service.ready_ms
                    found.note = pin.note if service._program_title != pin.title else ""
        if addresses := pin.addresses():
            external = f"cells that accept an external server use the one in {pin.variable}"
            found.note = "; ".join(filter(None, [external, found.note]))
            if kind is not None:
                source = found.source
                found.source = pin.variable  # An error in the next line is not the program's.
                reachable_nodes(kind(), addresses)
                found.source = source
    except LabError as error:
        found.ok = False
        found.error = f"{error.what} {error.cause}".strip()
        found.do = error.do
    except Exception as error:  # A broken or shadowed client library can raise anything.
        found.ok = False
        found.error = f"{type(error).__name__}: {error}"
    return found


def table(found: Sequence[SystemReport], headings: Sequence[str] = HEADINGS) -> Table:
    """Return the reports as a table with the columns in `headings`. These must be the first columns of `HEADINGS`, in
    the same order.
    """
    rows = [each.cells()[: len(headings)] for each in found]
    states = [each.state for each in found]
    counts = [f"{states.count(state)} {words}" for state, words in COUNTED_AS.items() if state in states]
    return Table(f"{len(found)} systems: {', '.join(counts)}", headings, rows)


class Checkup(Table):
    """The table of the systems, followed by the problems of the Python environment."""

    def __init__(self, systems: Table, problems: Sequence[diagnosis.Problem]) -> None:
        errors = sum(problem.is_error for problem in problems)
        caption = systems.caption + (f", but the environment has {errors} problem(s)" if errors else "")
        super().__init__(caption, systems.header, systems.rows)
        self.problems = tuple(problems)

    def _lines(self) -> list[str]:
        return [f"{'Problem' if problem.is_error else 'Note'}: {problem}" for problem in self.problems]

    def html(self) -> str:
        return super().html() + "".join(f"<p>{escape(line)}</p>" for line in self._lines())

    def text(self) -> str:
        return "\n".join([super().text(), *self._lines()])


def _reports_despite(problems: Sequence[diagnosis.Problem], start: bool) -> Iterator[SystemReport]:
    """Yield the systems' reports, as far as the environment's problems let the systems' modules load."""
    try:
        yield from report(start)
    except Exception as error:
        if not problems:
            raise
        yield SystemReport("Other systems", (), ok=False, error=f"not tested, because of {error!r}")


def doctor(start: bool = True) -> Table:
    """Check which of the course's systems work on this machine, and return the results as a `Table`.

    A missing or broken system is reported in the table, together with the remedy. Below it are the problems of the
    Python environment: unsuitable packages, files that shadow a module, low limits and the wrong kernel.

    Args:
        start: Whether to test each system by starting and stopping it. If False, only locate its program.

    >>> from labsupport import doctor
    >>> "Redis" in [row[0] for row in doctor(start=False).rows]
    True
    """
    problems = diagnosis.problems()
    return Checkup(table([*_reports_despite(problems, start)]), problems)


def main(arguments: Any, sandbox: str = "") -> int:
    """Run the command ``python3 -m labsupport doctor``. It prints a table, or one JSON document with ``--json``. Return
    the exit status, which is 0 if every system is ready and the environment is sound.
    """
    problems = diagnosis.problems()
    found = []
    for each in _reports_despite(problems, start=True):
        print(f"{each.system}: {each.state}", file=sys.stderr)
        found.append(each)
    if getattr(arguments, "json", False):
        systems = [each.as_json() for each in found]
        faults = [problem._asdict() for problem in problems]
        print(json.dumps({"systems": systems, "problems": faults, "sandbox": sandbox}, indent=1))
    else:
        print(Checkup(table(found, HEADINGS[:-1]), problems))
        for each in found:
            # Print the advice below the table instead of in a column, so that shell commands in it are not wrapped and
            # can be copied.
            if each.advice:
                print(f"{each.system}: {each.advice}")
        if sandbox:
            print(f"Grading sandbox: {sandbox}")
    return 0 if all(each.ok for each in found) and not any(problem.is_error for problem in problems) else 1
