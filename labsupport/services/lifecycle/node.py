"""A node of a service: one process that a lesson can kill, pause and restart."""

from __future__ import annotations

import contextlib
import os
import subprocess
import threading
from collections import deque
from collections.abc import Mapping
from pathlib import Path
from typing import Any, NamedTuple, NoReturn, Protocol

from labsupport.errors import ServiceError, SetupError
from labsupport.processes import user_packages
from labsupport.processes.owned import OwnedProcess
from labsupport.services import fault_log
from labsupport.services.install.pins import Pin
from labsupport.services.probes import host_and_port

# A server inherits only these environment variables. Others, such as RABBITMQ_NODENAME, ETCD_NAME, ERL_FLAGS or proxy
# settings, would change its behavior.
KEPT = ("PATH", "TZ", "LD_LIBRARY_PATH", "DYLD_LIBRARY_PATH", "SYSTEMROOT")


def environment(home: Path, **more: str) -> dict[str, str]:
    """Return a minimal environment for a server, with `home` as its home and temporary directory."""
    kept = {name: os.environ[name] for name in KEPT if name in os.environ} | user_packages.variables()
    return {"PATH": "/usr/bin:/bin", **kept, "HOME": str(home), "TMPDIR": str(home), "LANG": "C.UTF-8", **more}


class Vitals(NamedTuple):
    """The role and replication state of one node. A field is empty if the system has no such concept.

    Attributes:
        role: "leader", "follower", "primary" and so on.
        era: the node's term or epoch, or a similar status, as text.
        length: the length of its log, in the system's own unit.
        lag: how much shorter its log is than the longest one.
    """

    role: str = ""
    era: str = ""
    length: int | None = None
    lag: int = 0


class Keeper(Protocol):
    """The interface that a `ServiceNode` needs from its service. See `Service` for the meaning of each member."""

    pin: Pin
    default_port: int
    _phase: str
    _nodes: list[ServiceNode]

    @property
    def title(self) -> str: ...
    @property
    def clients(self) -> tuple[str, ...]: ...
    def _url_of(self, host: str, port: int) -> str: ...
    def _must_run(self) -> None: ...
    def _update_record(self) -> None: ...
    def _before_kill(self, node: ServiceNode) -> None: ...
    def _argv_again(self, node: ServiceNode) -> list[str]: ...
    def _rejoin(self, node: ServiceNode, timeout_s: float) -> None: ...


class ServiceNode:
    """One server process of a service, which you can kill, pause and restart.

    Args:
        service: The service that the node belongs to.
        directory: Its working directory, whose name, such as "etcd-0", is also the node's name.
        port: The port on 127.0.0.1 to which clients connect.
        argv: The program and its arguments.
        variables: Additional environment variables.

    Attributes:
        url: The node's address for a client library, including the user and password.
    """

    host = "127.0.0.1"
    _process: OwnedProcess = None  # type: ignore[assignment]  # It is None until the node is launched.
    _is_booting = False  # Whether a restart has launched the process, but has not seen it become ready.
    _popen_options: Mapping[str, Any] = {}  # A service can add arguments for `subprocess.Popen`, such as the user.

    def __init__(self, service: Keeper, directory: Path, port: int, argv: list[str], **variables: str) -> None:
        self.service, self.name, self.port = service, directory.name, port
        self.url = service._url_of(self.host, port)
        self._argv, self._directory, self._variables = argv, directory, variables
        self._paused = False
        self._ended_by = ""  # This is "killed" or "terminated" if a method of this object stopped the process.
        self._log = directory / "log"
        self._lock = threading.RLock()

    # ---- Inspection

    @property
    def pid(self) -> int | None:
        """The process ID, or None if the node is not running."""
        return self._process.pid if self._lives() else None

    @property
    def state(self) -> str:
        """The node's state: "running", "paused" or "stopped"."""
        if not self._lives():
            return "stopped"
        return "paused" if self._paused else "running"

    @property
    def memory(self) -> float:
        """The resident memory in MiB, or 0 if the node is not running."""
        import psutil  # This import is slow, so it is deferred until it is needed.

        try:
            return psutil.Process(self.pid).memory_info().rss / 2**20 if self.pid else 0.0
        except psutil.Error:  # The process has exited in the meantime.
            return 0.0

    def logs(self, lines: int = 20) -> str:
        """Return the last `lines` lines of the node's log."""
        try:
            with open(self._log, encoding="utf-8", errors="replace") as file:
                return "".join(deque(file, lines)).rstrip("\n")
        except OSError:
            return ""

    # ---- Failures and recovery

    def kill(self) -> None:
        """Kill the node immediately with SIGKILL. Its files are kept."""
        with self._lock:
            self._must_be_up("kill")
            fault_log.record(self.name, "kill()")
            if not self._paused:
                self.service._before_kill(self)
            self._end()
            self._ended_by = "killed"

    def terminate(self, timeout_s: float = 20.0) -> None:
        """Request a clean shutdown with SIGTERM, and wait up to `timeout_s` for the node to exit."""
        with self._lock:
            process = self._must_be_up("terminate")
            if self._paused:
                raise ServiceError(
                    f"{self.name} is paused and cannot shut down.", do="call .resume() first, or .kill()"
                )
            fault_log.record(self.name, "terminate()")
            self._ask_to_end(process)
            try:
                process.wait(timeout_s)
            except subprocess.TimeoutExpired:
                raise ServiceError(
                    f"{self.name} has not shut down within {timeout_s:g} s.",
                    cause=f"its log ends with:\n{self.logs(5)}",
                    do="call .kill() to stop it immediately",
                ) from None
            self._ended_by = "terminated"

    def pause(self) -> None:
        """Pause the node with SIGSTOP, like a long garbage collection. It stays connected but does not respond."""
        with self._lock:
            process = self._must_be_up("pause")
            fault_log.record(self.name, "pause()")
            if not self._paused:
                process.pause()
                # Wait until the process is paused, because SIGSTOP is delivered asynchronously.
                os.waitpid(process.pid, os.WUNTRACED)
                self._paused = True

    def resume(self) -> None:
        """Resume a paused node with SIGCONT."""
        with self._lock:
            process = self._must_be_up("resume")
            fault_log.record(self.name, "resume()")
            self._paused = False
            process.resume()

    def restart(self, timeout_s: float = 60.0) -> None:
        """Restart the node with the same port and files, and wait up to `timeout_s` until it is ready.

        A running node is killed first. In a cluster, a node is ready once it has rejoined its peers.
        """
        with self._lock:
            self.service._must_run()
            if self.state == "running":
                self.kill()
            fault_log.record(self.name, "restart()")
            self._end()
            self._is_booting = True
            self._launch(self.service._argv_again(self))
            self.service._update_record()
            self.service._rejoin(self, timeout_s)
            self._is_booting = False

    def what_happened(self) -> tuple[str, str]:
        """Return a phrase that explains why the node does not respond, and the remedy: "resume" or "restart"."""
        if self.state == "running":
            return "may still be starting (its restart did not finish)", "restart"
        if self.state == "paused":
            return "is paused (by a call in this notebook)", "resume"
        if self._ended_by:
            return f"is not running (it was {self._ended_by} in this notebook)", "restart"
        last = self.logs(1).strip()
        more = f"; its log ends with: {last}" if last else ""
        return f"exited unexpectedly (status {self._process.returncode}{more})", "restart"

    def __repr__(self) -> str:
        return f"{self.name} ({self.state}) at {self.host}:{self.port}"

    # ---- Methods that the service calls

    def _launch(self, argv: list[str] | None = None) -> None:
        with open(self._log, "ab", buffering=0) as log:
            # The output goes to a file, because a full pipe that is never read would block the server.
            self._process = OwnedProcess(
                argv or self._argv,
                cwd=self._directory,
                env=environment(self._directory, **self._variables),
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=subprocess.STDOUT,
                **self._popen_options,
            )
        self._paused, self._ended_by = False, ""
        if self.service._phase == "stopped":  # Another thread stopped the service during the launch.
            self._end()
            self.service._must_run()

    def _lives(self) -> bool:
        return self._process is not None and self._process.poll() is None

    def _died(self) -> bool:
        """Return whether the node's process was started and has exited."""
        return self._process is not None and not self._lives()

    def _ask_to_end(self, process: OwnedProcess) -> None:
        process.terminate()

    def _end(self) -> None:
        """Kill the process if it is running, and wait until it has exited."""
        if self._lives():
            self._process.end()

    def _children(self, word: str = "") -> list[int]:
        """Return the IDs of the node's child processes whose command line contains `word`."""
        import psutil

        found = []
        with contextlib.suppress(psutil.Error):
            for child in psutil.Process(self.pid).children() if self.pid else ():
                if word in " ".join(child.cmdline()):
                    found.append(child.pid)
        return found

    def _must_be_up(self, deed: str) -> OwnedProcess:
        self.service._must_run()
        if not self._lives():
            raise ServiceError(f"Cannot {deed} {self.name}, because it is not running.", do="call .restart() first")
        return self._process


class ForeignNode(ServiceNode):
    """A node of an external server whose address is in a `LAB_*_URL` variable. The course cannot kill or inspect it."""

    def __init__(self, service: Keeper, name: str, url: str) -> None:
        self.service, self.name, self.url = service, name, url
        try:
            self.host, self.port = host_and_port(url, service.default_port)
        except ValueError:
            raise SetupError(
                f"{service.pin.variable} is set to {url!r}, which is not a valid {service.title} address.",
                do=f"set it to something like {service._url_of('127.0.0.1', 1234)}, or unset it",
            ) from None

    pid = None
    state = "running"

    def logs(self, lines: int = 20) -> str:
        return "(the course did not start this server, so its log is not available here)"

    def _refuse(self, *_: object, **__: object) -> NoReturn:
        variable = self.service.pin.variable
        raise ServiceError(
            f"The course did not start this {self.service.title} server, so it cannot kill, restart or inspect it.",
            cause=f"{variable} is set, so the course is using an external server",
            do=f"start the service with .start(external=False), or unset {variable}, so that the course runs its own",
        )

    kill = terminate = pause = resume = restart = _refuse
