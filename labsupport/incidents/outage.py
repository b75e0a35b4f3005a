"""Provide `Incident`, through which a learner investigates a running system, repairs it and requests the verdict."""

from __future__ import annotations

import ast
import time
from collections.abc import Sequence
from pathlib import Path
from typing import Any

from labsupport import files
from labsupport.errors import LearnerError
from labsupport.incidents import cards, verdict
from labsupport.incidents.deployment import Deployment, Program
from labsupport.incidents.scenario import Scenario
from labsupport.node.verdict import Outcome
from labsupport.view.cards import Card

OPENING_ORDERS = 18
OPENING_TIMEOUT_S = 10.0
POLL_INTERVAL_S = 0.1
SOURCE_SUFFIXES = (".py", ".proto")


class Incident(Card):
    """A running system with a hidden fault, as `incident` returns it. Display it to see the alert and the chart.

    Attributes:
        seed: The seed that selected the cause.
    """

    def __init__(self, scenario: Scenario) -> None:
        self.seed = scenario.seed
        self._scenario = scenario
        self._system = Deployment(scenario)

    def _start(self) -> None:
        """Start the system, and let the first orders arrive, so that the chart shows the symptom."""
        try:
            traffic = self._system.start().traffic
            burst = traffic.burst(OPENING_ORDERS)
            deadline = time.monotonic() + OPENING_TIMEOUT_S
            while time.monotonic() < deadline and not (burst.is_submitted and traffic.overdue()):
                time.sleep(POLL_INTERVAL_S)
        except BaseException:
            self.stop()
            raise

    @property
    def is_running(self) -> bool:
        """Whether the incident has not been stopped."""
        return self._system.is_running

    @property
    def server(self) -> Any:
        """The system's `Kafka`, `Etcd` or `RabbitMQ` service. In lesson 02 it is the gRPC server's process."""
        system = self._running()
        return self._scenario.server or system.nodes[0]

    @property
    def folder(self) -> Path:
        """The temporary directory with the programs and their settings. It is deleted when the incident stops."""
        return self._running().folder

    def runbook(self) -> Card:
        """Return a description of the system, its files and its tools."""
        return cards.runbook(self._scenario, self._file_names())

    def logs(self, *programs: str, lines: int = 10) -> None:
        """Print the last `lines` lines of the log of each named program, or of every program."""
        if not isinstance(lines, int) or lines < 1:
            raise LearnerError(f"{lines!r} is not a number of lines.", do="pass a positive integer, as in lines=30")
        for program in self._programs(programs):
            shown = program.logs(lines)
            omission = "; earlier lines are omitted" if program.logs(lines + 1) != shown else ""
            print(f"── {program.name} ({program.state}{omission})\n{shown}")

    def show(self, file: str) -> None:
        """Print one of the system's files."""
        print(self._path(file).read_text("utf-8"), end="")

    def edit(self, file: str, old: str, new: str) -> None:
        """Replace the one occurrence of `old` in a file with `new`. Repeating an edit changes nothing.

        Raises:
            LearnerError: `old` does not occur exactly once, or the result is not valid Python. The file is unchanged.
        """
        path = self._path(file)
        if not isinstance(old, str) or not isinstance(new, str) or not old:
            raise LearnerError(
                "An edit needs the old text and the new text, both as strings.",
                do=f'write outage.edit("{file}", "old text", "new text")',
            )
        text = path.read_text("utf-8")
        is_extension = old in new and new in text and old not in text.replace(new, "")
        if is_extension or (new and new in text and old not in text):
            print(f"{file} already contains the new text, so nothing was changed.")
            return
        if text.count(old) != 1:
            raise LearnerError(
                f"{file} contains {old!r} {text.count(old)} times, so nothing was changed.",
                do=f'copy a passage that occurs once, with its exact spacing, from outage.show("{file}")',
            )
        edited = text.replace(old, new)
        if path.suffix == ".py":
            _require_python(file, edited)
        files.write_atomically(path, edited, durable=False)
        needs_restart = path.suffix in SOURCE_SUFFIXES
        print(f"Changed {file}.{' A program reads its code and its settings when it starts.' * needs_restart}")

    def restart(self, *programs: str) -> None:
        """Restart the named programs, or all of them. Each first receives SIGTERM, and has a few seconds to exit."""
        chosen = self._programs(programs)
        self._system.restart_programs(chosen)
        for program in chosen:
            if program.state == "running":
                print(f"{program.name} is running.")
            else:
                print(f"{program.name} exited after its restart. Its log ends with:\n{program.logs(8)}")

    def stop_programs(self, *programs: str) -> None:
        """Stop the named programs, or all of them, until they are restarted. Orders keep arriving."""
        chosen = self._programs(programs)
        self._system.stop_programs(chosen)
        print(f"Stopped {', '.join(program.name for program in chosen)}.")

    def resolve(self, cause: str | None = None) -> Card:
        """Watch the system recover, inject the lesson's faults, and return the verdict, which is truthy for a pass.

        A repair that clears the alert but does not survive a fault is only mitigated, which is not a pass.

        Args:
            cause: The name of the cause. Without it, this only lists the candidates, and records no attempt.

        Raises:
            LearnerError: `cause` is not one of the candidates.
        """
        system, scenario = self._running(), self._scenario
        if cause is None or cause == "":
            advice = "Repair the system, and then pass one of these names to `outage.resolve`."
            return verdict.Resolution(Outcome.NOT_STARTED, [advice, cards.candidates(scenario)])
        named = str(cause).strip().lower()
        if named not in scenario.candidates:
            raise LearnerError(
                f"{cause!r} is not one of the candidates.",
                do=f"choose from {', '.join(map(repr, sorted(scenario.candidates)))}",
            )
        return verdict.judge(system, named, account=self._account(), remarks=self._unapplied_edits)

    def give_up(self) -> Card:
        """Return the account of the cause. The system keeps running, so that you can check the evidence."""
        return cards.Page("What happened", self._account())

    def stop(self) -> None:
        """Stop the programs and the server, and delete the files. `incident` then starts the same seed afresh."""
        self._system.stop()

    def html(self) -> str:
        return self._alert().html()

    def text(self) -> str:
        return self._alert().text()

    def page(self) -> str:
        return self._alert().page()

    def _alert(self) -> Card:
        if not self.is_running:
            return cards.Page("This incident has been stopped", [f"To start it again, run `{self._call(self.seed)}`."])
        return cards.alert(self._system.traffic)

    def _account(self) -> list[str | Card]:
        return [cards.Account(self._scenario.cause), f"For another cause, run `{self._call(self.seed + 1)}`."]

    def _call(self, seed: int) -> str:
        return f'outage = incident("{self._scenario.lesson}", seed={seed})'

    def _unapplied_edits(self) -> list[str]:
        """Return a remark about the programs that are older than the latest edit, if there are any."""
        edited_at = max(path.stat().st_mtime for path in self.folder.iterdir() if path.suffix in SOURCE_SUFFIXES)
        older = [name for name, program in self._system.programs.items() if program.started_at < edited_at]
        return [f"Not restarted since your last edit: {', '.join(older)}."] if older else []

    def _running(self) -> Deployment:
        if not self.is_running:
            raise LearnerError(
                "This incident has been stopped.",
                cause="the lesson's clean-up has run, or an incident with another seed has replaced it",
                do=f"run {self._call(self.seed)}",
            )
        return self._system

    def _programs(self, names: Sequence[str]) -> list[Program]:
        programs = self._running().programs
        for name in names:
            if not isinstance(name, str) or name not in programs:
                raise LearnerError(f"There is no program {name!r}.", do=f"choose from {', '.join(programs)}")
        return [programs[name] for name in dict.fromkeys(names or programs)]

    def _file_names(self) -> list[str]:
        return sorted(path.name for path in self.folder.iterdir() if path.is_file() and not path.name.startswith("."))

    def _path(self, file: str) -> Path:
        if file not in self._file_names():
            raise LearnerError(f"There is no file {file!r}.", do=f"choose from {', '.join(self._file_names())}")
        return self.folder / file


def _require_python(file: str, source: str) -> None:
    try:
        ast.parse(source)
    except (SyntaxError, ValueError) as error:
        raise LearnerError(
            f"After this edit, {file} would not be valid Python, so nothing was changed.",
            cause=str(error).replace("<unknown>", file),
            do="check the new text, and the indentation of each of its lines",
        ) from None
