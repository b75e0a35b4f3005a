"""Run Celery workers, which take tasks from RabbitMQ and store their results in Redis."""

from __future__ import annotations

import contextlib
import importlib.util
import os
import re
import signal
import sys
import warnings
from collections.abc import Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from types import ModuleType
from typing import TYPE_CHECKING, Any

from labsupport.errors import LearnerError, ServiceError
from labsupport.processes import platforms, reaper, user_packages
from labsupport.processes.owned import OwnedProcess
from labsupport.services import fault_log
from labsupport.services.install.pins import Pin
from labsupport.services.lifecycle.base import Service, running_services, start_all
from labsupport.services.lifecycle.node import ServiceNode
from labsupport.services.probes import NotYet

if TYPE_CHECKING:
    import celery

# A spawned pool process first imports the application. Celery's default of 4 s is too short for that on a busy machine.
POOL_START_TIMEOUT_S = 60
BROKER_VARIABLES = ("CELERY_BROKER_URL", "CELERY_BROKER_READ_URL", "CELERY_BROKER_WRITE_URL")

_task_finalizers: dict[Path, set[Any]] = {}  # The callbacks with which Celery registers each deployed file's tasks.


def pool_processes(worker_pid: int, *, recursive: bool = False) -> list[int]:
    """Return the IDs of a Celery worker's pool processes, and with `recursive` those of their descendants too.

    A worker that spawns its pool has one more child, which tracks semaphores. The worker exits if that child is killed.
    """
    import psutil

    found = []
    with contextlib.suppress(psutil.Error):
        for child in psutil.Process(worker_pid).children(recursive=recursive):
            with contextlib.suppress(psutil.NoSuchProcess):
                if not re.search(r"\.(semaphore|resource)_tracker import main", " ".join(child.cmdline())):
                    found.append(child.pid)
    return found


class ApplicationError(LearnerError, ServiceError):
    """The workers cannot start because of a problem in the application's code."""


class CeleryWorker(ServiceNode):
    """One Celery worker: a main process that receives tasks, and a pool of child processes that run the tasks."""

    @property
    def pool(self) -> list[int]:
        """The process IDs of the worker's pool."""
        return pool_processes(self.pid) if self.pid else []

    def kill_pool(self) -> None:
        """Kill the worker's pool processes with SIGKILL, interrupting their tasks. The worker starts new ones."""
        self._must_be_up("kill the pool of")
        fault_log.record(self.name, "kill_pool()")
        reaper.kill(self.pool)

    def _ask_to_end(self, process: OwnedProcess) -> None:
        # Signal only the main process, so that the pool can finish its tasks (a warm shutdown).
        os.kill(process.pid, signal.SIGTERM)

    def __repr__(self) -> str:
        return f"{self.name} ({self.state})"


class CeleryWorkers(Service):
    """A group of Celery workers for one application. It is ready once every worker answers a ping over the broker.

    ``nodes[0].terminate()`` is Celery's warm shutdown, which first finishes the running tasks and takes a few seconds
    (https://docs.celeryq.dev/en/stable/userguide/workers.html#stopping-the-worker).

    Args:
        app: The path of the application's file ("tasks.py"), or its name as Celery's -A option takes it ("tasks" or
            "tasks:app"), which is imported from the current directory. None gives workers without any tasks.
        broker, backend: A `RabbitMQ` and a `Redis`, or their URLs. One that is omitted is started and stopped with the
            workers. They override the application's own configuration.
        nodes: The number of workers.
        pool: How a worker runs its tasks, such as "prefork", "threads" or "solo".
        concurrency: The number of tasks that a worker runs at a time.
        variables: Environment variables for the workers, which do not inherit those of this process.

    >>> from labsupport import CeleryWorkers
    >>> with CeleryWorkers(nodes=1) as workers:
    ...     import celery
    ...     app = workers.connect(celery.Celery())
    ...     responses = app.control.ping(timeout=60, limit=1)
    >>> len(responses)
    1
    """

    pin = Pin(
        title="Celery",
        version="5.7.0",
        wheel="celery=={version}",
        wheel_file="bin/celery",
        extra="celery",
        lessons=("13",),
    )
    clients = ("celery",)
    bypass_warning = (
        "the running Celery workers and workers.connect(app) use the broker and the result backend directly. "
        "Create a proxy for each first, and start CeleryWorkers(broker=broker_proxy.url, backend=backend_proxy.url)."
    )
    starts_without_extra = False
    no_leader = "all workers are equal and consume from the same queue"

    def __init__(
        self,
        app: str | Path | None = None,
        *,
        broker: Service | str | None = None,
        backend: Service | str | None = None,
        nodes: int = 2,
        pool: str = "prefork",
        concurrency: int = 1,
        variables: Mapping[str, str] | None = None,
    ) -> None:
        super().__init__(nodes)
        self.app = app
        self.broker = broker
        self.backend = backend
        self.pool = pool
        self.concurrency = concurrency
        self.variables = dict(variables or {})
        self._app_location = ("", "")
        self._own: list[Service] = []
        self._app: Any = None  # This Celery application is used only to ping the workers.

    def connect(self, app: celery.Celery) -> celery.Celery:
        """Configure the Celery application `app` to send its tasks to these workers, and return `app`."""
        self._must_run()
        _warn_of_overrides(BROKER_VARIABLES, self._broker_url)
        _warn_of_overrides(["CELERY_RESULT_BACKEND"], self._backend_url)
        app.conf.update(broker_url=self._broker_url, result_backend=self._backend_url)
        return app

    def deploy(self) -> ModuleType:
        """Start the workers on the current code of the application's file, and return that file as a module.

        A worker imports its tasks only once, so this first stops all workers that were started for the same file. The
        module is imported afresh, and sends its tasks to the new workers.

        Raises:
            LearnerError: `app` is not the path of a file, or the workers cannot load it.
        """
        if not self.app or Path(self.app).suffix != ".py":
            raise ApplicationError(
                f"deploy() needs the application's file, but these workers were given {self.app!r}.",
                do='pass its path, as in CeleryWorkers("tasks.py")',
            )
        location = self._locate_app()
        for other in running_services():
            if isinstance(other, CeleryWorkers) and other._app_location == location:
                other.stop()
        path = Path(self.app).resolve()
        # Python trusts its cached bytecode after an edit that changes neither the file's size nor its time in seconds.
        Path(importlib.util.cache_from_source(str(path))).unlink(missing_ok=True)
        self.start()
        import celery

        module = _import_afresh(path)
        for value in vars(module).values():
            if issubclass(type(value), celery.Celery):  # isinstance would make a lazy task finalize its application.
                self.connect(value)
        return module

    # ---- Internals

    def _url_of(self, host: str, port: int) -> str:
        return self._broker_url

    def _start_ours(self) -> None:
        from labsupport.services import RabbitMQ, Redis

        self._app_location = self._locate_app()
        broker = self.broker or RabbitMQ()
        backend = self.backend or Redis()
        given = (self.broker, self.backend)
        self._own = [each for each in (broker, backend) if isinstance(each, Service) and each not in given]
        start_all(*self._own)
        self._broker_url = broker if isinstance(broker, str) else broker.url
        self._backend_url = backend if isinstance(backend, str) else backend.url
        _warn_of_overrides(BROKER_VARIABLES, self._broker_url)  # The pings follow these variables too.
        super()._start_ours()

    def _locate_app(self) -> tuple[str, str]:
        """Return the application's directory and import name, or two empty strings if there is no application."""
        if not self.app:
            return "", ""
        path = Path(self.app)
        if path.suffix != ".py" and path.name == str(self.app):
            return str(Path.cwd()), path.name
        if not path.exists():
            raise ApplicationError(f"There is no file {self.app}.", do="write the application to that file first")
        return str(path.resolve().parent), path.resolve().stem

    def _explain_exit(self, node: ServiceNode) -> Exception:
        log = node.logs(60)
        if "Unable to load celery application" not in log:
            return super()._explain_exit(node)
        return ApplicationError(
            f"{node.name} exited during startup because it cannot load the application {self.app}.",
            cause=f"its log ends with:\n{node.logs(8)}",
            do="import the application in a new Python process to see the whole error, and fix it",
        )

    def _clean_up(self) -> None:
        super()._clean_up()
        if self._app is not None:
            with contextlib.suppress(Exception):  # The broker may have stopped already.
                self._app.close()
            self._app = None
        while self._own:
            self._own.pop().stop()

    def _plan(self) -> list[ServiceNode]:
        import celery

        self._app = celery.Celery("lab", broker=self._broker_url, set_as_current=False)
        return [self._worker(f"worker-{index}") for index in range(self.size)]

    def _worker(self, name: str) -> CeleryWorker:
        directory = self._folder(name)
        app_directory, app_name = self._app_location
        argv = [
            *(self.program.path, *(["-A", app_name] if app_name else []), "worker", "--hostname", self._name_of(name)),
            *("--pool", self.pool, "--concurrency", str(self.concurrency), "--loglevel", "INFO"),
            # Turn off Celery's gossip, mingle and heartbeat features, because they would slow down the workers'
            # startup.
            *("--without-gossip", "--without-mingle", "--without-heartbeat"),
        ]
        if platforms.START_METHOD == "spawn":
            argv += _options_for_spawning(app_name)
        variables = {
            "PYTHONPATH": os.pathsep.join(filter(None, [app_directory, *user_packages.variables().values()])),
            "PYTHONUNBUFFERED": "1",
            "CELERY_BROKER_URL": self._broker_url,
            "CELERY_RESULT_BACKEND": self._backend_url,
            **self.variables,
        }
        return CeleryWorker(self, directory, 0, argv, **variables)

    def _name_of(self, worker: str) -> str:
        """Return a worker's Celery node name. A random suffix keeps it unique among all workers that use the broker."""
        return f"{worker}@{self.password[:6]}"

    def _probe(self, node: ServiceNode, timeout_s: float) -> None:
        from celery.app.control import Control

        # The ping runs in another thread, where the stop button cannot interrupt it. An interrupted AMQP client can
        # lose part of a frame, and then waits forever while it closes. A `Control` works in only one thread.
        with ThreadPoolExecutor(1) as thread:
            ping = thread.submit(Control(self._app).ping, [self._name_of(node.name)], timeout=max(timeout_s, 0.2))
        if not ping.result():
            raise NotYet(f"{node.name} has not responded to a ping")


def _warn_of_overrides(variables: Sequence[str], url: str) -> None:
    """Warn if one of Celery's environment variables differs from `url`. It may still lead to the same server."""
    for name in variables:
        if os.environ.get(name) not in (None, "", url):
            message = (
                f"{name} differs from the address that these workers use, and Celery prefers it. "
                f'If it names another server, unset it with: del os.environ["{name}"]'
            )
            warnings.warn(message, RuntimeWarning, stacklevel=3)


def _import_afresh(path: Path) -> ModuleType:
    """Import an application's file as a new module, without the tasks of its previous import."""
    from celery._state import _on_app_finalizers

    module = ModuleType(path.stem)
    module.__file__ = str(path)
    sys.modules[path.stem] = module
    # Celery adds every task to all later applications, where an old version could take the name of the edited one.
    _on_app_finalizers.difference_update(_task_finalizers.pop(path, ()))
    others = set(_on_app_finalizers)
    sys.path.insert(0, str(path.parent))
    try:
        exec(compile(path.read_bytes(), path, "exec", dont_inherit=True), vars(module))
    finally:
        sys.path.remove(str(path.parent))
        _task_finalizers[path] = _on_app_finalizers - others
    return module


def _options_for_spawning(app_name: str) -> list[str]:
    """Return the last arguments of a worker whose pool processes start as new interpreters."""
    # Celery imports only the modules that define the tasks' functions. That registers nothing if the application's
    # module creates its tasks by calling a function from elsewhere.
    module, _, attribute = app_name.partition(":")
    is_module = bool(module) and (bool(attribute) or "." not in module)  # "tasks.app" may name an attribute.
    include = ["--include", module] if is_module else []
    return [*include, "--", "worker.pool_start_method=spawn", f"worker.proc_alive_timeout={POOL_START_TIMEOUT_S}"]
