"""Run an incident's server, programs and traffic as one service, which a lesson's clean-up stops like any other."""

from __future__ import annotations

import contextlib
import os
import platform
import shutil
import subprocess
import sys
import time
from collections.abc import Sequence
from pathlib import Path

from labsupport.incidents import backend
from labsupport.incidents.folder import IncidentFolder, file_names, notebook_directory, sources_in
from labsupport.incidents.scenario import ProgramSpec, Scenario
from labsupport.incidents.traffic import Traffic
from labsupport.processes import orphans
from labsupport.services.install.pins import FoundProgram, Pin
from labsupport.services.lifecycle.base import Service
from labsupport.services.lifecycle.node import ServiceNode
from labsupport.services.probes import NotYet, patient

SOURCES = Path(__file__).with_name("programs")
GRACE_PERIOD_S = 6.0  # A program has this long to exit after SIGTERM.
RESTART_TIMEOUT_S = 20.0
POLL_INTERVAL_S = 0.05


class _ThisPython(Pin):
    """The pin of programs that run on the course's own interpreter, for which there is nothing to install."""

    def install_program(self, *, retry: bool = False) -> None:
        return


def _command(directory: Path, spec: ProgramSpec) -> list[str]:
    # Without -B, an edit that keeps the size of settings.py within the same second would hit stale bytecode.
    return [sys.executable, "-u", "-B", str(directory / spec.file), spec.name]


class Program(ServiceNode):
    """One of the learner's programs.

    Attributes:
        sources: The contents of the files with which it was last started.
    """

    spec: ProgramSpec
    sources: dict[str, bytes]
    _log_start = 0

    @property
    def has_started(self) -> bool:
        """Whether the current run has logged that it is ready."""
        return self._log.exists() and self.spec.ready.encode() in self._log.read_bytes()[self._log_start :]

    def _launch(self, argv: list[str] | None = None) -> None:
        self._log.parent.mkdir(parents=True, exist_ok=True)
        is_restart = self._process is not None
        with self._log.open("a" if is_restart else "w", encoding="utf-8") as log:
            log.write("--- restarted ---\n" if is_restart else "")
            self._log_start = log.tell()
        *_, script, _name = argv or self._argv
        self.sources = sources_in(Path(script).parent)
        super()._launch(argv)


class Deployment(Service):
    """The running system of one incident. Its nodes are the learner's programs.

    Attributes:
        files: The learner's folder, with the programs' sources and logs.
        traffic: The source of the orders.
    """

    pin: Pin = _ThisPython(title="Incident", version=platform.python_version())

    def __init__(self, scenario: Scenario) -> None:
        super().__init__(len(scenario.programs))
        self.scenario = scenario
        self.files: IncidentFolder = None  # type: ignore[assignment]  # It exists once the server has started.
        self.traffic: Traffic = None  # type: ignore[assignment]  # It exists once the programs have started.

    @classmethod
    def find_program(cls) -> FoundProgram:
        return FoundProgram(sys.executable, cls.pin.version, "this Python")

    @property
    def folder(self) -> Path:
        """The directory with the programs' files and settings.py."""
        return self.files.path

    @property
    def programs(self) -> dict[str, Program]:
        """The programs by name."""
        return {node.name: node for node in self.nodes if isinstance(node, Program)}

    @property
    def pids(self) -> list[int]:
        """The process IDs of the programs and of the server's nodes."""
        server = self.scenario.server
        return [pid for node in (*self.nodes, *(server.nodes if server else ())) if (pid := node.pid)]

    @property
    def is_running(self) -> bool:
        """Whether neither this service nor its server has been stopped. Individual nodes may still be down."""
        return all(service._phase == "running" for service in (self, self.scenario.server) if service is not None)

    def outdated_programs(self) -> list[Program]:
        """Return the programs whose own file, or a shared one, has changed since they were started."""
        current = sources_in(self.folder)
        scripts = {spec.file for spec in self.scenario.programs}

        def is_outdated(program: Program) -> bool:
            names = (program.sources.keys() - scripts) | {program.spec.file}
            return any(current.get(name) != program.sources.get(name) for name in names)

        return list(filter(is_outdated, self.programs.values()))

    def stop_programs(self, programs: Sequence[Program]) -> None:
        """Send SIGTERM to the programs, and kill those that are still running after the grace period."""
        running = [program for program in programs if program._lives()]
        for program in running:
            program._process.terminate()
            program._process.resume()
        deadline = time.monotonic() + GRACE_PERIOD_S
        for program in running:
            with contextlib.suppress(subprocess.TimeoutExpired):
                program._process.wait(max(0.0, deadline - time.monotonic()))
            program._end()

    def restart_programs(self, programs: Sequence[Program]) -> None:
        """Restart the programs, and wait until each has started or exited, or `RESTART_TIMEOUT_S` has passed."""
        self.stop_programs(programs)
        for program in programs:
            program._launch()
        deadline = time.monotonic() + RESTART_TIMEOUT_S
        while time.monotonic() < deadline and any(one._lives() and not one.has_started for one in programs):
            time.sleep(POLL_INTERVAL_S)

    def _plan(self) -> list[ServiceNode]:
        scenario = self.scenario
        if scenario.server is not None:
            scenario.server.start(external=False)
            scenario.server.offer_to_tools(incident=True)
        self._unedited = self._folder("shop")
        self._state = self._folder("backend")
        for name in {*(spec.file for spec in scenario.programs), *scenario.other_files}:
            shutil.copyfile(SOURCES / name, self._unedited / name)
        ports = dict(zip((spec.name for spec in scenario.programs), self._draw(), strict=True))
        scenario.set_up(self._unedited, self._state, ports)
        self._hand_out()
        return [self._program(spec, ports[spec.name]) for spec in scenario.programs]

    def _hand_out(self) -> None:
        """Give the learner the files that the scenario has set up."""
        name = f"{self.scenario.lesson}-seed-{self.scenario.seed}"
        try:
            self.files = IncidentFolder(notebook_directory(), name)
        except OSError as error:
            self.files = IncidentFolder(self._directory, name)
            self.files.notes.append(
                f"The files cannot be stored beside this notebook ({error.strerror}). They are in `{self.folder}`, "
                "which is deleted with your edits when the incident stops."
            )
        sources = sources_in(self._unedited)
        self.files.hand_out(sources)
        # The other files are the system's data, which starts afresh and is the same for edited and unedited programs.
        for name in file_names(self._unedited) - sources.keys():
            shutil.move(self._unedited / name, self.folder / name)
            (self._unedited / name).symlink_to(self.folder / name)

    def _program(self, spec: ProgramSpec, port: int) -> Program:
        argv = _command(self.folder, spec)
        variables = {"PYTHONPATH": orphans.python_path(), backend.STATE_VARIABLE: str(self._state)}
        program = Program(self, self._folder(spec.name), port, argv, **variables, **self.scenario.variables())
        program.spec = spec
        program._log = self.files.log_of(spec.name)
        return program

    def _probe(self, node: ServiceNode, timeout_s: float) -> None:
        if isinstance(node, Program) and not node.has_started:
            raise NotYet(f"its log ends with: {node.logs(1)}")

    def _bring_up(self) -> None:
        # An edit from an earlier session takes effect at the next restart. Now it could hide the symptom, or crash.
        directory = self._unedited if self.files.edited() else self.folder
        programs = [node for node in self._nodes if isinstance(node, Program)]
        for program in programs:
            program._launch(_command(directory, program.spec))
        for program in programs:
            self._until(patient(self._probe, program), f"{program.name} to respond")
        self.traffic = Traffic(self.scenario, self._state)

    def _clean_up(self) -> None:
        if self._owner != os.getpid():
            return
        if self.traffic is not None:
            self.traffic.stop()
        super()._clean_up()
        self.scenario.tear_down()
        if self.files is not None:
            self.files.release()
        if self.scenario.server is not None:
            self.scenario.server.stop()
        if self.traffic is not None:
            self.traffic.join()

    def _url_of(self, host: str, port: int) -> str:
        return f"{host}:{port}"

    def _headline(self) -> str:
        return f"The incident of lesson {self.scenario.lesson}, {self._phase}"
