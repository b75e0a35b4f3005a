"""Run independent PostgreSQL servers that support prepared transactions.

PostgreSQL differs from the other services in three ways:

- It refuses to run as root. See `labsupport.processes.server_user`.
- Its main process, the postmaster, forks one backend per connection, and each child starts a session of its own. A
  signal to the postmaster's process group therefore misses them, so `_Server` signals them one by one.
- It creates a System V shared memory segment, which would outlive a SIGKILL. See `_release_shared_memory`.
"""

from __future__ import annotations

import contextlib
import ctypes
import dataclasses
import os
import re
import secrets
import signal
import subprocess
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any
from urllib.parse import unquote, urlsplit

from labsupport.environment import programs
from labsupport.environment.program_cache import InstallError
from labsupport.errors import LearnerError, ServiceError, SetupError
from labsupport.files import locked, write_atomically
from labsupport.formats import version_numbers
from labsupport.processes import orphans, reaper, server_user, tool_launchers
from labsupport.processes.owned import OwnedProcess
from labsupport.services.install import tools as native_tools
from labsupport.services.install.pins import Origin, Pin
from labsupport.services.lifecycle.default_address import Default
from labsupport.services.lifecycle.node import ServiceNode, environment
from labsupport.services.lifecycle.operator_tool import ELSEWHERE, Invocation, ServiceWithTool, option, target_at
from labsupport.services.lifecycle.records import ServerRecord
from labsupport.services.probes import NotYet, postgres

SETTINGS = {
    "listen_addresses": "127.0.0.1",
    "unix_socket_directories": "",
    "max_prepared_transactions": "100",  # The default of 0 disables PREPARE TRANSACTION.
    # The kernel has every write before a commit returns, so only a power failure can lose one.
    "fsync": "off",
    "restart_after_crash": "off",  # The postmaster must exit when `kill` has ended its children.
    "dynamic_shared_memory_type": "mmap",  # The default leaves files in /dev/shm after a SIGKILL.
    # The remaining settings keep a server small.
    "shared_buffers": "16MB",
    "max_connections": "50",
    "max_wal_size": "32MB",
    "autovacuum": "off",
    "jit": "off",
    "max_logical_replication_workers": "0",
    "max_parallel_workers": "0",
}
IPC_RMID = 0  # This command of shmctl(2) has the same number on Linux and macOS.
# These are the indexes of two lines in postmaster.pid, from PostgreSQL's pidfile.h.
SHARED_MEMORY_LINE = 6
STATUS_LINE = 7
EXIT_TIMEOUT_S = 10.0
# This matches a tool's argument that names a server, as a URL or as a list of settings.
CONNECTION_STRING = re.compile(r"(--dbname=|-d)?(postgres(ql)?://|(\w+ *=.* )?(host|hostaddr|port|service) *=)")


class _PostgresPin(Pin):
    """A pin whose Debian package the course suggests but never installs, because it starts a system cluster."""

    def _suggested(self) -> programs.SystemPackage:
        return dataclasses.replace(self, apt="postgresql")


class PostgreSQL(ServiceWithTool):
    """One PostgreSQL server, or several independent ones. Clients connect to a node's `url`.

    Each server has an empty database `lab`, which belongs to the user in the URL.
    `PREPARE TRANSACTION` is enabled. Committed and prepared transactions survive `kill` and `restart`, but not a power
    failure, because `fsync` is off.

    Args:
        nodes: The number of servers. They do not replicate to each other.
        port: The port of a single server. By default, a free port is chosen.
        superuser: Whether the user in the URL is a superuser, who can create databases, roles and extensions.

    >>> from labsupport import PostgreSQL
    >>> with PostgreSQL() as server:
    ...     import psycopg  # The first start installs this client.
    ...     with psycopg.connect(server.url) as connection:
    ...         print(connection.execute("SELECT count(*) FROM pg_prepared_xacts").fetchone())
    (0,)
    """

    pin: Pin = _PostgresPin(
        title="PostgreSQL",
        version="18.6",
        minimum="14",
        commands=("postgres",),
        brew="postgresql@18",
        cached_from=(Origin.CONDA_FORGE,),
        extra="postgresql",
        image="postgres:{version}",
        lessons=("15", "19", "20"),
    )
    default_port = 5432
    user: str = "lab"
    path = "/lab"
    clients = ("psycopg",)
    no_leader = "its servers are independent databases"
    room_mb = 60
    tools = tool_launchers.TOOLS["PostgreSQL"]
    tool = tools[0]
    _tool_address = Default(default_port, "-h ?|--host[ =]|host=|(?=postgres(?:ql)?://)", "-p ?|--port[ =]|port=")

    def __init__(self, nodes: int = 1, *, port: int | None = None, superuser: bool = False) -> None:
        super().__init__(nodes, port=port)
        self._superuser = superuser

    def create_database(self) -> str:
        """Create an empty database with a unique name on the first running server, and return its URL.

        Raises:
            LearnerError: The service was created without `superuser=True`.
        """
        if not self._superuser:
            raise LearnerError(f"The user {self.user} may not create databases.", do="write PostgreSQL(superuser=True)")
        node = self._running()
        name = f"lab_{secrets.token_hex(6)}"
        try:
            self._execute(node, f"CREATE DATABASE {name}", timeout_s=3 * self.ready_timeout_s)
        except (NotYet, OSError) as error:
            raise ServiceError(
                f"{node.name} did not create a database.", cause=str(error), do="read its log with .logs()"
            ) from None
        return f"{node.url.removesuffix(self.path)}/{name}"

    @classmethod
    def fetch_tool(cls) -> None:
        cls._find_tool(cls.tool)

    @classmethod
    def _find_tool(cls, name: str) -> str:
        tool = native_tools.Tool(name, commands=(name,), conda=native_tools.PSQL.conda, brew=cls.pin.brew)
        return native_tools.find(tool, cls.pin)

    @classmethod
    def _target(cls, arguments: list[str], variables: Mapping[str, str]) -> str:
        if any(map(CONNECTION_STRING.match, arguments)) or variables.keys() & {"PGSERVICE", "PGHOSTADDR"}:
            return ELSEWHERE
        host = option(arguments, "-h", "--host") or variables.get("PGHOST", "")
        return target_at(host, option(arguments, "-p", "--port") or variables.get("PGPORT", ""))

    @classmethod
    def _invocation(
        cls, tool: str, arguments: list[str], server: ServerRecord | None, variables: Mapping[str, str]
    ) -> Invocation:
        argv = [cls._find_tool(tool), *arguments]
        if server is None:
            return Invocation(argv, {})
        node = cls._node_for_clients(server)
        url = urlsplit(node.url)
        # Unlike PGPASSWORD, a password file does not follow psql's \connect to another server.
        password_file = Path(server.directory, f"pgpass-{node.port}")
        password = re.sub(r"[:\\]", r"\\\g<0>", unquote(url.password or ""))
        with locked(password_file.parent):
            password_file.touch(mode=0o600)
            lines = [f"{host}:{node.port}:*:*:{password}\n" for host in (node.host, "localhost")]
            write_atomically(password_file, "".join(lines), durable=False)
        connection = {
            "PGHOST": node.host,
            "PGPORT": str(node.port),
            "PGUSER": variables.get("PGUSER") or unquote(url.username or ""),
            "PGDATABASE": variables.get("PGDATABASE") or unquote(url.path.lstrip("/")),
            "PGPASSFILE": str(password_file),
        }
        return Invocation(argv, connection, ignored=() if "PGUSER" in variables else ("PGPASSWORD",))

    def _execute(self, node: ServiceNode, statement: str, timeout_s: float) -> None:
        postgres.execute(
            node.port, statement, user=self.user, password=self.password, database="lab", timeout_s=timeout_s
        )

    def _needs_own_processes(self) -> bool:
        return self._superuser or super()._needs_own_processes()

    def _plan(self) -> list[ServiceNode]:
        self._server_user = server_user.ServerUser()
        if not self._server_user.can_enter(self._directory.parent):
            # TMPDIR is private to root, so the server could not reach its files there.
            orphans.discard(self._directory)
            self._directory = orphans.private_directory(self.pin.system, Path("/tmp"))
        self._server_user.admit(self._directory)
        self._bin = self._reachable_programs()
        servers = [self._server(f"postgresql-{index}", port) for index, port in enumerate(self._client_ports())]
        self._initialize(servers[0])
        for server in servers[1:]:
            self._run_tool(server, ["cp", "-Rp", f"{servers[0].data}/.", str(server.data)])
        return list(servers)

    def _reachable_programs(self) -> Path:
        """Return a directory with `postgres` and `initdb` that the server's user can reach."""
        installed = Path(self.program.path).resolve().parent
        if self._server_user.can_enter(installed) or self.program.source == "PATH":
            return installed
        # The installation is in root's cache, whose permissions are not ours to change.
        from labsupport.environment import conda_forge  # This import is slow, and is rarely needed.

        target = self._directory / "programs"
        try:
            conda_forge.relocate(Path(self.program.path).parents[1], target, ["postgres", "initdb"])
        except InstallError as error:
            raise SetupError(
                "PostgreSQL could not be made available to an unprivileged user.",
                cause=str(error),
                do="set TMPDIR to a shorter path, or run the course as an ordinary user",
            ) from error
        return target / "bin"

    def _server(self, name: str, port: int) -> _Server:
        directory = self._folder(name)
        self._server_user.admit(directory)
        self._server_user.make_directory(directory / "data")
        # By default, no rule admits a superuser, who could run programs and read files as the server's user.
        access_rules = directory / "pg_hba.conf"
        databases_and_users = "all all" if self._superuser else f"lab {self.user}"
        access_rules.write_text(f"host {databases_and_users} 127.0.0.1/32 scram-sha-256\n")
        access_rules.chmod(0o644)
        settings = {**SETTINGS, "port": str(port), "hba_file": str(access_rules)}
        if version_numbers(self.program.version) >= (18,):
            settings["io_method"] = "sync"  # The default starts three more processes.
        argv = [str(self._bin / "postgres"), "-D", str(directory / "data"), *_options(settings)]
        server = _Server(self, directory, port, argv, LC_ALL="C")
        server._popen_options = self._server_user.popen_options
        return server

    def _initialize(self, server: _Server) -> None:
        """Initialize the data directory of `server`, with the course's user and database."""
        initdb = [str(self._bin / "initdb"), "-D", str(server.data), "--username=postgres", "--auth=reject"]
        initdb += ["--no-locale", "--encoding=UTF8", "--no-sync", "--wal-segsize=1"]
        if version_numbers(self.program.version) >= (16,):  # Earlier versions of initdb accept no settings.
            initdb += _options({"dynamic_shared_memory_type": "mmap"})
        self._run_tool(server, initdb)
        statements = [
            f"CREATE ROLE {self.user} LOGIN PASSWORD '{self.password}'",
            "ALTER DATABASE postgres RENAME TO lab",
            f"ALTER DATABASE lab OWNER TO {self.user}",
        ]
        if self._superuser:
            # Tools such as createdb connect to the database `postgres` in order to create another one.
            statements += [f"ALTER ROLE {self.user} SUPERUSER", "CREATE DATABASE postgres"]
        # A failed statement must not be logged, because the first one contains the password.
        settings = {**SETTINGS, "exit_on_error": "on", "log_min_error_statement": "panic"}
        single_user = [str(self._bin / "postgres"), "--single", "-D", str(server.data), *_options(settings)]
        self._run_tool(server, [*single_user, "template1"], lines=statements)
        # The set-up has succeeded, and its warning about unsynced files would look like the cause of a later failure.
        os.truncate(server._log, 0)

    def _run_tool(self, server: _Server, argv: list[str], lines: Sequence[str] = ()) -> None:
        """Run a program that prepares the files of `server`, with `lines` as its input, and wait until it succeeds."""
        name = Path(argv[0]).name
        with open(server._log, "ab", buffering=0) as log:
            try:
                process = OwnedProcess(
                    argv,
                    cwd=server._directory,
                    env=environment(server._directory, LC_ALL="C", TZ="GMT"),
                    stdin=subprocess.PIPE,
                    stdout=log,
                    stderr=subprocess.STDOUT,
                    **self._server_user.popen_options,
                )
            except (FileNotFoundError, PermissionError) as error:
                raise ServiceError(
                    f"PostgreSQL's {name} could not be started.",
                    cause=str(error),
                    do=f"make sure that {self._bin} holds a complete installation that every user can run",
                ) from error

        def require_exit() -> None:
            _release_shared_memory(server.data)
            if process.poll() is None:
                raise NotYet("it is still running")

        try:
            with contextlib.suppress(BrokenPipeError), process.stdin:  # An early exit is reported below.
                process.stdin.write("".join(f"{line}\n" for line in lines).encode())
            self._until(require_exit, f"{name} to finish", timeout_s=3 * self.ready_timeout_s, watch=())
        finally:
            if process.poll() is None:
                # After SIGTERM, the program removes its own shared memory.
                process.terminate()
                with contextlib.suppress(subprocess.TimeoutExpired):
                    process.wait(EXIT_TIMEOUT_S)
                process.end()
        if process.returncode != 0:
            raise ServiceError(
                f"The files of {server.name} could not be created: {name} exited with status {process.returncode}.",
                cause=f"its log ends with:\n{server.logs(10)}",
                do="fix the problem that the log describes; if you did not cause it, please report it with these lines",
            )

    def _probe(self, node: ServiceNode, timeout_s: float) -> None:
        for server in self._servers():
            _release_shared_memory(server.data)
        assert isinstance(node, _Server)
        # Read the status first, because the postmaster forks a process for every connection that it refuses.
        if _pid_file_line(node.data, STATUS_LINE) != "ready":
            raise NotYet("it is starting up")
        self._execute(node, "SELECT 1", timeout_s=10)

    def _servers(self) -> list[_Server]:
        """Return the nodes that this service has started itself."""
        return [node for node in self._nodes if isinstance(node, _Server)]

    def _clean_up(self) -> None:
        # The base class kills only the postmaster, after which its children could no longer be identified.
        if self._owner == os.getpid():
            for server in self._servers():
                server._end()
        super()._clean_up()


class _Server(ServiceNode):
    """A postmaster together with its child processes."""

    @property
    def data(self) -> Path:
        """The server's data directory."""
        return self._directory / "data"

    @property
    def memory(self) -> float:
        """The resident memory of the postmaster plus the private memory of its children, in MiB."""
        import psutil

        private_bytes = 0
        for child in self._child_processes():
            with contextlib.suppress(psutil.Error):
                usage = child.memory_info()
                private_bytes += usage.rss - getattr(usage, "shared", 0)
        return super().memory + private_bytes / 2**20

    def pause(self) -> None:
        """Pause the postmaster and all its children, so that open connections stop responding too."""
        with self._lock:
            super().pause()
            for child in self._child_processes():
                # A paused child cannot notice the postmaster's exit, so the reaper has to know about it.
                orphans.adopt(child.pid)
                _signal(child, signal.SIGSTOP)

    def resume(self) -> None:
        """Resume the postmaster and all its children."""
        with self._lock:
            for child in self._child_processes():
                _signal(child, signal.SIGCONT)
                orphans.release(child.pid)
            super().resume()

    def _launch(self, argv: list[str] | None = None) -> None:
        # A killed server leaves this file behind, and its status line would still say "ready".
        (self.data / "postmaster.pid").unlink(missing_ok=True)
        super()._launch(argv)

    def _ask_to_end(self, process: OwnedProcess) -> None:
        # SIGINT requests a fast shutdown. After SIGTERM, PostgreSQL would wait for all clients to disconnect.
        process.send_signal(signal.SIGINT)

    def _end(self) -> None:
        """Kill the server's processes with SIGKILL, and wait until all of them have exited.

        The children, which do all the work, are killed first. The postmaster then gets a moment to collect them and to
        remove the semaphores that PostgreSQL uses on macOS. It writes no data while it does so.
        """
        if self._lives():
            self._process.pause()  # A paused postmaster cannot start new children.
            children = [child.pid for child in self._child_processes()]
            reaper.kill(children)
            for pid in children:
                orphans.release(pid)
            if children:
                self._process.resume()
                with contextlib.suppress(subprocess.TimeoutExpired):
                    self._process.wait(EXIT_TIMEOUT_S)
        super()._end()
        _release_shared_memory(self.data)

    def _child_processes(self) -> list[Any]:
        import psutil

        pid = self.pid
        try:
            return psutil.Process(pid).children() if pid else []
        except psutil.Error:  # The postmaster has exited in the meantime.
            return []


def _options(settings: dict[str, str]) -> list[str]:
    """Convert settings to command-line options."""
    return [word for name, value in settings.items() for word in ("-c", f"{name}={value}")]


def _signal(process: Any, number: int) -> None:
    import psutil

    with contextlib.suppress(psutil.NoSuchProcess):
        process.send_signal(number)


def _pid_file_line(data: Path, index: int) -> str:
    """Return one line of the data directory's postmaster.pid, or "" if the server has not written it yet."""
    try:
        return (data / "postmaster.pid").read_text("utf-8", "replace").splitlines()[index].strip()
    except (OSError, IndexError):
        return ""


def _release_shared_memory(data: Path) -> None:
    """Make the kernel remove the server's System V segment as soon as the last process that uses it has exited.

    PostgreSQL uses the segment only to detect backends that are left from an earlier run, and `kill` leaves none.
    """
    words = _pid_file_line(data, SHARED_MEMORY_LINE).split()
    if len(words) != 2 or not all(word.isdigit() for word in words):
        return
    key, segment_id = map(int, words)
    libc = ctypes.CDLL(None)
    # A released segment has no key, so this test also protects another program's segment that has reused the ID.
    if libc.shmget(ctypes.c_int(key), ctypes.c_size_t(0), 0) != segment_id:
        return
    if libc.shmctl(segment_id, IPC_RMID, None) != 0:
        # In a container, root lacks CAP_SYS_ADMIN, so only the segment's owner may remove it.
        with contextlib.suppress(OSError):
            subprocess.run(
                ["ipcrm", "-m", str(segment_id)], capture_output=True, **server_user.ServerUser().popen_options
            )
