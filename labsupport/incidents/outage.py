"""Provide `Incident`, through which a learner investigates a running system, repairs it and requests the verdict."""

from __future__ import annotations

import ast
import time
from collections.abc import Sequence
from pathlib import Path
from typing import Any

from labsupport.errors import LearnerError
from labsupport.incidents import cards, verdict
from labsupport.incidents.deployment import Deployment, Program
from labsupport.incidents.folder import RELOAD_ADVICE, file_names
from labsupport.incidents.scenario import Scenario
from labsupport.node.verdict import Outcome
from labsupport.view.cards import Card

OPENING_ORDERS = 18
OPENING_TIMEOUT_S = 10.0
POLL_INTERVAL_S = 0.1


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
            self._system.stop()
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
        """The directory with the programs, their settings and their logs. It lies beside the notebook."""
        return self._running().folder

    def runbook(self) -> Card:
        """Return a description of the system and its tools, with links that open its files."""
        return cards.runbook(self._scenario, self._running().files, f"127.0.0.1:{self.server.port}")

    def logs(self, *programs: str, lines: int = 10) -> None:
        """Print the last `lines` lines of the log of each named program, or of every program."""
        if not isinstance(lines, int) or lines < 1:
            raise LearnerError(f"{lines!r} is not a number of lines.", do="pass a positive integer, as in lines=30")
        for program in self._programs(programs):
            shown = program.logs(lines)
            omission = "; earlier lines are omitted" if program.logs(lines + 1) != shown else ""
            print(f"── {program.name} ({program.state}{omission})\n{shown}")

    def diff(self) -> Card:
        """Return the differences between the original programs and settings and your saved ones."""
        return cards.changes(self._running().files.diff(), self._unapplied_edits())

    def show(self, file: str) -> None:
        """Print one of the system's files."""
        print(self._path(file).read_text("utf-8"), end="")

    def edit(self, file: str, old: str, new: str) -> None:
        """Replace the one occurrence of `old` in a file with `new`, and print all your changes so far.

        This is for scripts; in JupyterLab, use the editor. Repeating an edit changes nothing. A new start of the
        incident restores a file that only this method has changed, so that the script can run again.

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
        if new and new in text and old not in text:
            print(f"{file} does not contain {old!r}, so nothing was changed.")
        elif old in new and new in text and old not in text.replace(new, ""):
            print(f"{file} already has the new text in that place, so nothing was changed.")
        elif text.count(old) != 1:
            raise LearnerError(
                f"{file} contains {old!r} {text.count(old)} times, so nothing was changed.",
                do="open the file from `outage.runbook()`, and change it in the editor",
            )
        else:
            edited = text.replace(old, new)
            if path.suffix == ".py":
                _require_python(file, edited)
            self._system.files.write_for_script(file, edited.encode())
            print(f"Changed {file}. {RELOAD_ADVICE}")
        if self._system.files.edited():
            print(self.diff())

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

        A repair that clears the alert but breaks a requirement of the runbook is only mitigated, which is not a pass.

        Programs whose files have changed are restarted first.

        Args:
            cause: The name of the cause. Without it, this only offers the hints, and records no attempt.

        Raises:
            LearnerError: `cause` is not one of the candidates.
        """
        system, scenario = self._running(), self._scenario
        if cause is None or cause == "":
            advice = "Investigate and repair the system. Then pass the cause's name from hint 1 to `outage.resolve`."
            return verdict.Resolution(Outcome.NOT_STARTED, [advice, cards.Hints(scenario, opened=0)])
        named = str(cause).strip().lower()
        if named not in scenario.candidates:
            raise LearnerError(
                f"{cause!r} is not one of the candidates.",
                do=f"choose from {', '.join(map(repr, sorted(scenario.candidates)))}",
            )
        if outdated := system.outdated_programs():
            print("Restarting the programs whose files have changed.")
            self.restart(*(program.name for program in outdated))
        return verdict.judge(system, named, account=self._account(), remarks=self._remarks())

    def hint(self, number: int = 1) -> Card:
        """Return the hints up to `number`. The first lists the possible causes, and the others point to evidence."""
        if not isinstance(number, int) or number < 1:
            raise LearnerError(f"{number!r} is not the number of a hint.", do="start with outage.hint(1)")
        return cards.Hints(self._scenario, opened=number)

    def give_up(self) -> Card:
        """Return the account of the cause. The system keeps running, so that you can check the evidence."""
        return cards.Page("What happened", self._account())

    def start_over(self) -> Incident:
        """Start the same seed afresh, with the original files and data. Your edited files move to earlier/."""
        self._running()
        self.stop()
        self._scenario = type(self._scenario)(self.seed)
        self._system = Deployment(self._scenario)
        self._start()
        return self

    def stop(self) -> None:
        """Stop the system, and move your edited files to earlier/. `incident` then starts the same seed afresh."""
        try:
            # The folder of a stopped system may already belong to another incident.
            if self._system._phase == "running" and (note := self._system.files.restore()):
                print(note)
        finally:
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
        return cards.alert(self._system.traffic, [*self._system.files.notes, *self._unapplied_edits()])

    def _account(self) -> list[str | Card]:
        return [cards.Account(self._scenario.cause), f"For another cause, run `{self._call(self.seed + 1)}`."]

    def _call(self, seed: int) -> str:
        return f'outage = incident("{self._scenario.lesson}", seed={seed})'

    def _unapplied_edits(self) -> list[str]:
        """Return a remark about the programs that do not run their saved files, if there are any."""
        names = ", ".join(program.name for program in self._system.outdated_programs())
        remark = f"Your edits are saved, but take effect in {names} only after `outage.restart()`."
        return [remark] if names else []

    def _remarks(self) -> list[str]:
        """Return what a learner whose repair has failed can do next."""
        if self._system.files.edited():
            edits = "`outage.diff()` shows your saved changes"
        else:
            edits = "No program or setting has a saved change"
        return [f"{edits}. For help, call `outage.hint()`."]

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

    def _path(self, file: str) -> Path:
        names = file_names(self.folder)
        if file not in names:
            raise LearnerError(f"There is no file {file!r}.", do=f"choose from {', '.join(names)}")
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
