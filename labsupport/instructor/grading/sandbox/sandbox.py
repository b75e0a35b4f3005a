"""Run submitted code in a sandbox, which hides other people's files, blocks other machines, and is discarded after use.

    with Zygote(modules, isolated=True) as zygote:   # One per grading process.
        with Sandbox(zygote) as sandbox:             # Fresh namespaces for one notebook.
            process = sandbox.launch(directory, report_fd)

Each process below starts the ones indented under it, and each is more restricted than its parent:

    labsupport grade            Has the instructor's files and network. Runs no submitted code.
      grading process           Has only a private loopback interface. Judges one exercise at a time.
        RabbitMQ, Redis, ...    The servers that the check starts on that interface.
        zygote                  Has a private root directory with the system's programs, Python and this package.
          init process          Has private PID, IPC and UTS namespaces, a scratch directory and a seccomp filter.
            child               Has resource limits and no capabilities. Parses submitted files or runs submitted code.

If the grader is root, the child also runs as a separate user where possible; see `users`.

Assume that a submission controls the child completely. It can read this package, so checks generate their cases from a
seed instead of hiding them. It can talk to the exercise's servers and write anything to its pipes, so the grader
accepts only text of limited length from it and trusts none of it. Pickled objects are loaded only inside sandboxes.
Closing a sandbox kills its init process, and the kernel then kills everything else in the PID namespace.

Where namespaces are unavailable, `confinement` enforces the same list of paths with Landlock. Without that too, only
the resource limits and the separate user remain. `weaknesses` reports both cases.

No mechanism stops an answer from locking a file that it can read. An installation that needs that lock, such as
``fetch``, waits until the exercise ends.

Why not bubblewrap? It sets up the same namespaces, but then it must execute a new program. Every child would spend a
second on imports instead of a millisecond on a fork, and a class needs thousands of children. Bubblewrap would also be
one more system package to install, and it would still need our seccomp filter and our watch on total memory.
"""

from __future__ import annotations

import contextlib
import dataclasses
import json
import os
import pathlib
import select
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Iterator, Sequence

import psutil

from labsupport import locations
from labsupport.environment import program_cache
from labsupport.errors import LabBug
from labsupport.instructor.grading.sandbox import confinement, isolation, protocol, users
from labsupport.instructor.grading.sandbox.limits import ResourceLimits
from labsupport.lessons import EXTRA_CHECKS_VARIABLE, catalogue
from labsupport.processes import garbage, linux, orphans, platforms
from labsupport.processes.forked import ForkedProcess
from labsupport.processes.owned import OwnedProcess
from labsupport.submissions import reader

# The zygote process imports these modules once, so that the sandboxes that it forks start with them loaded.
WARM = (
    "labsupport.copying.code_pickler",
    "uuid",
    "encodings.idna",
    "labsupport.checks.batch",
    "labsupport.observe.child.nodes",
)
# Only some answers import these modules, so loading them in advance pays off only for several notebooks.
WARM_FOR_CLASS = ("asyncio", "labsupport.notebook.cells", "labsupport.sim.explore")
# If submitted code runs as the grader's user, its process limit is raised by this much. The user's other programs, such
# as a browser, may start more threads during grading, and those count against the same limit.
PROCESS_HEADROOM = 2_000
# The grading process waits this long for a sandbox to reply, which is enough even on a very busy machine.
REPLY_TIMEOUT_S = 240.0
PACKAGE = pathlib.Path(__file__).resolve().parents[3]
PASSED_ON = (
    "PATH",
    "LANG",
    "LC_ALL",
    "LC_CTYPE",
    "TZ",
    "GRPC_VERBOSITY",
    "LD_LIBRARY_PATH",
    "SSL_CERT_FILE",
    EXTRA_CHECKS_VARIABLE,
    platforms.PORTABLE_VARIABLE,
)
EXIT_POLL_INTERVAL_S = 0.002
ANCILLARY_BYTES = 128  # This is enough for one file descriptor and one set of credentials.
NO_SUCH_PID = 2**22  # This PID stands for a process that has exited. Linux assigns only smaller PIDs.


def weaknesses() -> list[str]:
    """Describe the protections that this machine cannot enforce. The list is empty if isolation is complete."""
    refused = "they exist only on Linux"
    if sys.platform == "linux":
        with tempfile.TemporaryDirectory() as mount_point:
            refused = isolation.try_in_child(lambda: _try_namespaces(mount_point))
    if not refused:
        return []
    if abi := confinement.usable_abi():
        return [confinement.limits(abi)]
    runs_as_grader = users.choose(isolated=False) is None
    reach = (
        "read and change your files and these results"
        if runs_as_grader
        else "read every file that is readable by all users of this machine"
    )
    # macOS rejects the limit on a process's data, and the total of all processes is watched only inside namespaces.
    memory = "only for each process separately" if sys.platform == "linux" else "not at all"
    return [
        f"namespaces are not available here ({refused}), nor is Landlock, so submitted code can {reach} "
        "and reach the network. Its "
        f"time, processes and file sizes are limited, but its memory {memory}. For full isolation, grade on Linux (a "
        "virtual machine will do), either as root or with unprivileged user namespaces enabled (on Ubuntu 24.04: "
        "sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0)."
    ]


def _try_namespaces(mount_point: str) -> None:
    """Test whether this machine supports the sandbox: try each isolation step, and raise OSError if one is refused."""
    isolation.own_network()
    scratch = os.path.realpath(tempfile.gettempdir())
    isolation.enter_root([], scratch, mount_point)
    if isolation.try_in_child(lambda: isolation.mount_scratch(scratch, [], size_mb=1), isolation.fork_init):
        raise OSError("mounting /proc or a scratch directory is not permitted")


class Sandbox(contextlib.AbstractContextManager["Sandbox"]):
    """An isolated place for one learner's processes. Use it as a context manager.

    Args:
        zygote: The process to fork the sandbox from.
        alone: Give the sandbox no network at all, so that it cannot reach the check's servers.

    Raises:
        OSError, LabBug: The zygote has exited. The grading process should then exit too, so that the pool replaces it.
    """

    def __init__(self, zygote: Zygote, alone: bool = False) -> None:
        self._zygote = zygote
        self._network = protocol.OFFLINE if alone else protocol.ONLINE
        self._lock = threading.Lock()
        self._open()

    def _open(self) -> None:
        """Ask the zygote process to fork the init process of a new sandbox, and connect to that init process."""
        self._connection, theirs = socket.socketpair()
        self._connection.settimeout(REPLY_TIMEOUT_S)
        if self._zygote.isolated:
            self._connection.setsockopt(socket.SOL_SOCKET, socket.SO_PASSCRED, 1)
        with theirs:
            socket.send_fds(self._zygote.connection, [self._network], [theirs.fileno()])
        pid, self._init_pidfd = self._receive_started()
        self._init_process = psutil.Process(pid) if self._init_pidfd is None and self._zygote.isolated else None

    def launch(
        self,
        directory: pathlib.Path,
        report: int,
        fds: Sequence[int] = (),
        *,
        needs_network: bool = True,
        lists_processes: bool = False,
    ) -> ForkedProcess:
        """Start a process for an answer inside the sandbox.

        Args:
            directory: The process's working directory and home.
            report: The pipe on which the process reports to the check.
            fds: More descriptors to pass on. They keep their numbers, as `report` does.
            needs_network: Whether the process may open TCP sockets under Landlock.
            lists_processes: Whether it may read /proc under Landlock.
        """
        child_stdin, stdin = os.pipe()
        stdout, child_stdout = os.pipe()
        status, child_status = os.pipe()
        request = protocol.Launch(
            directory=str(directory),
            environment=orphans.env(_environment(directory) | self._zygote.variables),
            report_fd=report,
            extra_fds=list(fds),
            needs_network=needs_network,
            lists_processes=lists_processes,
        )
        attached = [child_stdin, child_stdout, report, child_status, *fds]
        try:
            with self._lock:
                socket.send_fds(self._connection, [protocol.encode(request)], attached)
                pid, pidfd = self._receive_started()
        finally:
            for fd in (child_stdin, child_stdout, child_status):
                os.close(fd)
        if pidfd is not None:
            os.close(pidfd)
        return ForkedProcess(pid, stdin, stdout, status)

    def is_clean(self) -> bool:
        """Return whether no process is left in the sandbox and its scratch directory has enough free space."""
        return self._query(protocol.IS_CLEAN) == protocol.CLEAN

    def exceeded_memory(self) -> bool:
        """Return whether the sandbox has killed its processes for their total memory since it was last cleared."""
        return self._query(protocol.EXCEEDED_MEMORY) == protocol.DIRTY

    def _query(self, request: bytes) -> bytes:
        """Return the init process's reply to a request, which is empty if that process has exited."""
        with self._lock, contextlib.suppress(OSError):
            self._connection.sendall(request)
            return self._connection.recv(16)
        return b""

    def clear(self) -> None:
        """Replace the sandbox with a fresh one, unless `is_clean` reports that it can be reused."""
        if not self.is_clean():
            self.__exit__()
            self._open()

    def __exit__(self, *_: object) -> None:
        """Kill every process in the sandbox, and wait until they are gone."""
        with contextlib.suppress(OSError):
            self._connection.shutdown(socket.SHUT_WR)
            # Without a PID namespace the init process must kill its children itself, so wait for it to finish.
            while not self._zygote.isolated and self._connection.recv(1 << 16):
                pass
        self._connection.close()
        if self._init_pidfd is not None:
            with contextlib.suppress(ProcessLookupError):
                linux.libc_call("syscall", linux.SYS_PIDFD_SEND_SIGNAL, self._init_pidfd, signal.SIGKILL, None, 0)
            select.select([self._init_pidfd], [], [], REPLY_TIMEOUT_S)  # A pidfd is readable once its process exits.
            os.close(self._init_pidfd)
            self._init_pidfd = None
        elif self._init_process is not None:
            _kill_and_wait(self._init_process)

    def _receive_started(self) -> tuple[int, int | None]:
        """Wait for the sandbox to report a new process. Return its PID outside the sandbox, and any pidfd of it."""
        reply = protocol.Started(error="it sent no response")
        attached: dict[int, bytes] = {}
        with contextlib.suppress(TimeoutError):
            data, ancillary, _, _ = self._connection.recvmsg(1 << 16, ANCILLARY_BYTES)
            attached = {kind: value for _, kind, value in ancillary}
            if data.endswith(b"\n"):
                reply = protocol.Started(**json.loads(data))
        if reply.error:
            raise LabBug(f"the sandbox did not start a process: {reply.error}")
        if socket.SCM_RIGHTS in attached:
            pidfd = int.from_bytes(attached[socket.SCM_RIGHTS], sys.byteorder)
            return _pid_of(pidfd), pidfd
        if self._zygote.isolated:
            pid, _, _ = protocol.CREDENTIALS.unpack(attached[socket.SCM_CREDENTIALS])
            return pid or NO_SUCH_PID, None
        return reply.pid, None


class Zygote(contextlib.AbstractContextManager["Zygote"]):
    """A handle on the process from which sandboxes are forked. Use it as a context manager.

    Args:
        modules: More modules to import in advance.
        lessons: The modules that define the lessons. `submissions.reader` needs them to parse submissions.
        isolated: Whether to use namespaces. Pass True if `weaknesses` returns nothing.
        landlock_abi: The version of Landlock to use if `isolated` is False, or 0.
        shown: More directories that submitted code may read.

    Raises:
        LabBug: The process did not start.
    """

    def __init__(
        self,
        modules: Sequence[str] = (),
        lessons: Sequence[str] = (),
        *,
        isolated: bool,
        landlock_abi: int = 0,
        shown: Sequence[str] = (),
    ) -> None:
        self.isolated = isolated
        uid = users.choose(isolated=isolated)
        limits = ResourceLimits()
        if uid is None and not isolated:
            # The kernel counts processes per user, so the grader's own processes count against the limit too.
            limits = dataclasses.replace(limits, processes=limits.processes + _thread_count() + PROCESS_HEADROOM)
        self._home = orphans.private_directory("zygote-")
        self._imports = [_directory_with_package()] if landlock_abi and not isolated else []
        self.variables = {"PYTHONPATH": str(self._imports[0])} if self._imports else {}
        settings = protocol.Settings(
            modules=[*WARM, *modules],
            lessons=list(lessons),
            isolated=isolated,
            visible=[*_shown(), *shown, *map(str, self._imports)],
            scratch=os.path.realpath(tempfile.gettempdir()),
            mount_point=str(self._home),
            limits=limits,
            uid=uid,
            landlock_abi=0 if isolated else landlock_abi,
        )
        reader.save_lessons(settings.lessons, settings.mount_point)
        self.connection, theirs = socket.socketpair()
        self.connection.settimeout(REPLY_TIMEOUT_S)
        environment = _environment(self._home) | {"PYTHONPATH": orphans.python_path()}
        environment |= dict.fromkeys(("IPYTHONDIR", "MPLCONFIGDIR"), str(self._home))
        del environment["PYTHONDONTWRITEBYTECODE"]  # The installer compiles nothing, so the first start must.
        arguments = [str(theirs.fileno()), protocol.encode(settings).decode()]
        with theirs:
            self._process = OwnedProcess(
                [*garbage.paused_command("labsupport.instructor.grading.sandbox.zygote"), *arguments],
                cwd=self._home,
                env=environment,
                stdin=subprocess.DEVNULL,
                stdout=subprocess.DEVNULL,
                pass_fds=[theirs.fileno()],
            )
        with contextlib.suppress(OSError):  # The zygote has exited or timed out.
            if self.connection.recv(16) == protocol.READY:
                return
        self.__exit__()
        raise LabBug("the sandbox did not start")

    def preload(self, modules: Sequence[str]) -> None:
        """Import more modules, so that the sandboxes that are opened afterward start with them."""
        theirs, ours = os.pipe()
        with open(ours, "w", encoding="utf-8") as names, open(theirs, "rb"):
            socket.send_fds(self.connection, [protocol.PRELOAD], [theirs])
            names.write(" ".join(modules))

    def __exit__(self, *_: object) -> None:
        self.connection.close()
        self._process.end()
        for directory in (self._home, *self._imports):
            orphans.discard(directory)


def _directory_with_package() -> pathlib.Path:
    """Create a directory from which a Python that starts under Landlock, such as Spark's worker, imports this package.

    An import lists the directory above the package. In a checkout, Landlock would permit that only together with the
    listing of everything below it.
    """
    directory = orphans.private_directory("imports-")
    (directory / PACKAGE.name).symlink_to(PACKAGE)
    directory.chmod(0o755)  # Submitted code may run as another user.
    return directory


def _environment(home: pathlib.Path) -> dict[str, str]:
    """Return the environment variables for submitted code.

    Only the variables in `PASSED_ON` are inherited, because others may hold secrets.
    """
    kept = {name: value for name, value in os.environ.items() if name in PASSED_ON}
    fixed = {"PYTHONUNBUFFERED": "1", "PYTHONFAULTHANDLER": "1", "PYTHONHASHSEED": "0", "GRPC_VERBOSITY": "NONE"}
    # NumPy would start a thread with a large buffer for each core. The buffers count toward every answer's memory, and
    # a process from `isolation.fork_init` would wait forever for the zygote's threads when it forks.
    fixed |= {"OPENBLAS_NUM_THREADS": "1", "OMP_NUM_THREADS": "1"}
    # The cache directory is passed explicitly, because its default depends on HOME, which is different in the sandbox.
    fixed[program_cache.DIRECTORY_VARIABLE] = str(program_cache.directory())
    return {**kept, **fixed, "HOME": str(home), "TMPDIR": str(home), "PYTHONDONTWRITEBYTECODE": "1"}


def _shown() -> Iterator[str]:
    """Yield the paths that submitted code may read: Python, its libraries and this package, but no solutions."""
    ours = [PACKAGE, locations.COURSE / "lessons" / "idl", locations.COURSE / "pyproject.toml"]
    ours += filter(None, [catalogue.extra_checks()])
    secret = {os.getcwd(), os.path.expanduser("~")}
    # If the course is a Git checkout, hide its directory, which holds the solutions. If it is an installed package, the
    # parent directory is site-packages, which must stay visible because answers import from it.
    if not locations.INSTALLED:
        secret.add(str(locations.COURSE))
    # Submitted code may run Java and the Thrift compiler. Their directories must be made visible, because conda and
    # SDKMAN install them outside the system directories.
    java = os.path.realpath(shutil.which("java") or "/").rpartition("/bin/")[0]
    programs = [java, os.getenv("JAVA_HOME"), os.getenv("CONDA_PREFIX"), str(program_cache.directory())]
    places = [sys.prefix, sys.base_prefix, sys.exec_prefix, *sys.path, *map(str, ours), *programs]
    python = sys.executable
    while os.path.islink(python):
        python = os.path.join(os.path.dirname(python), os.readlink(python))
        places.append(python)
    places.append(os.path.dirname(os.path.dirname(python)))
    for place in map(os.path.abspath, filter(None, places)):
        names = {place, os.path.realpath(place)}  # Python may use either the link or its target.
        above = tuple(os.path.join(name, "") for name in names)
        if os.path.exists(place) and not any(f"{one}/".startswith(above) for one in secret):
            yield from names


def _thread_count() -> int:
    """Return how many threads this user has in all of their processes."""
    found = [process.info for process in psutil.process_iter(["uids", "num_threads"])]
    return sum(info["num_threads"] or 1 for info in found if info["uids"] and info["uids"].real == os.getuid())


def _kill_and_wait(process: psutil.Process) -> None:
    """Kill a process that is not our child, and wait until it has exited. psutil detects a reused PID."""
    deadline = time.monotonic() + REPLY_TIMEOUT_S
    with contextlib.suppress(psutil.NoSuchProcess):
        process.kill()
        while process.status() != psutil.STATUS_ZOMBIE and time.monotonic() < deadline:
            time.sleep(EXIT_POLL_INTERVAL_S)


def _pid_of(pidfd: int) -> int:
    """Return the PID that the process of `pidfd` has in our namespace, or NO_SUCH_PID if it has exited.

    The PID from inside the sandbox must never be used here, where it belongs to an unrelated process.
    """
    with open(f"/proc/self/fdinfo/{pidfd}", encoding="ascii") as file:
        fields = {name: value for name, _, value in (line.partition(":") for line in file)}
    pid = int(fields["Pid"])
    return pid if pid > 0 else NO_SUCH_PID
