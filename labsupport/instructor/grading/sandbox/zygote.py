"""The zygote: a process that has everything imported and holds no secrets, from which sandboxes are forked.

Starting Python with IPython and this package takes a second, and a class needs thousands of processes. The zygote pays
that cost once. A fork takes a millisecond and shares all unmodified memory. Android and Chromium use the same design
and the same name.

Each fork becomes the init process (PID 1) of a sandbox. It starts the processes that run submitted code, reaps them and
watches their total memory. Neither the zygote nor an init process ever reads submitted data, and submitted code cannot
end or trace them. `protocol` describes the messages, and `sandbox` the other side of the conversation.
"""

from __future__ import annotations

import contextlib
import dataclasses
import faulthandler
import json
import os
import resource
import select
import signal
import socket
import sys
import time
import traceback
from collections.abc import Sequence
from typing import NoReturn

from labsupport.instructor.grading.assembly import kernel
from labsupport.instructor.grading.sandbox import isolation, memory, protocol, seccomp, semaphores, watch
from labsupport.instructor.grading.sandbox.confinement import Confinement
from labsupport.instructor.grading.sandbox.limits import ResourceLimits
from labsupport.instructor.grading.sandbox.protocol import Launch, Settings, Started
from labsupport.observe.child import main as child
from labsupport.observe.child.fork_server import preload
from labsupport.processes import garbage, platforms
from labsupport.processes.forked import MOST_FDS, place_descriptors, reap
from labsupport.submissions import reader

MEMORY_POLL_INTERVAL_S = 0.1
OPEN_FILES = 4096  # The limit on open files is raised to this value, because the default on macOS is only 256.
RECEIVE_BYTES = 1 << 20


def main(fd: int, settings: Settings) -> int:
    """Run the zygote process: preload modules, isolate the file system, and fork a sandbox for each request on `fd`."""
    connection = socket.socket(fileno=fd)
    soft_limit, hard_limit = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (max(soft_limit, min(hard_limit, OPEN_FILES)), hard_limit))
    confinement = None
    if settings.landlock_abi:
        confinement = Confinement(settings.landlock_abi, settings.visible)
        semaphores.use_scratch_directory()
    kernel.warm()
    reader.warm(settings.lessons, settings.mount_point)
    _preload(settings.modules)
    sys.dont_write_bytecode = True
    visible_below_scratch: list[str] = []
    if settings.isolated:
        visible_below_scratch = isolation.enter_root(
            settings.visible, settings.scratch, settings.mount_point, settings.uid
        )
        isolation.forbid_tracing()
    connection.sendall(protocol.READY)
    while True:
        request, fds, _, _ = socket.recv_fds(connection, 1, 1)
        if not request:
            return 0
        if request == protocol.PRELOAD:
            with open(fds[0], encoding="utf-8") as names:
                _preload(names.read().split())
            continue
        offline = request == protocol.OFFLINE
        pid = isolation.fork_init(offline) if settings.isolated else os.fork()
        if pid == 0:
            connection.close()
            _InitProcess(socket.socket(fileno=fds[0]), settings, confinement, offline=offline).run(
                visible_below_scratch
            )
        os.close(fds[0])
        with contextlib.suppress(ChildProcessError):  # No sandbox is left to reap.
            while os.waitpid(-1, os.WNOHANG)[0]:
                pass


def _preload(modules: Sequence[str]) -> None:
    """Import modules that the forked processes will share."""
    for module in modules:
        # A client library may be missing, or an instructor's check may be broken. `run_check` reports both.
        with contextlib.suppress(Exception):
            preload(module)
    # Freeze all current objects, so that garbage collection in a forked process skips them. Scanning them would write
    # to their memory pages, and the kernel would have to copy those pages.
    garbage.resume()


class _InitProcess:
    """The first process of one sandbox, which serves the grading process's requests."""

    def __init__(
        self, connection: socket.socket, settings: Settings, confinement: Confinement | None, *, offline: bool
    ) -> None:
        self.confinement = confinement
        self.offline = offline
        self.connection = connection
        self.settings = settings
        self.limits = settings.limits
        if offline:
            # Such a sandbox runs one simulated node, so it gets the memory of one process.
            self.limits = dataclasses.replace(self.limits, total_mb=self.limits.memory_mb)
        self.exceeded_memory = False
        # This maps the PID of each running child to the pipe that will receive its exit status.
        self.status_pipes: dict[int, int] = {}
        # These are used only with `confinement`.
        self.signal_listeners: list[int] = []
        self.directories: set[str] = set()
        self.watch_due_at = time.monotonic() + MEMORY_POLL_INTERVAL_S
        self.sigint_handler = signal.getsignal(signal.SIGINT)

    def run(self, visible_below_scratch: list[str]) -> NoReturn:
        """Finish setting up the sandbox, serve requests until the socket is closed, and exit."""
        try:
            if self.settings.isolated:
                isolation.mount_scratch(self.settings.scratch, visible_below_scratch, self.limits.scratch_mb)
                # From inside its PID namespace, an init process receives only the signals that it has a handler for.
                signal.signal(signal.SIGINT, signal.SIG_IGN)
                faulthandler.disable()
            seccomp.install_filter()
            if self.confinement:
                os.setsid()  # This process must outlive the zygote, because no kernel ends its descendants for it.
                watch.adopt_orphans()
            try:
                self._serve()
            finally:
                self._kill_children()
        except BaseException as error:
            with contextlib.suppress(OSError):
                self.connection.sendall(protocol.encode(Started(error=f"{type(error).__name__}: {error}")))
        finally:
            os._exit(1)

    def _serve(self) -> None:
        # SIGCHLD writes a byte to this pipe, so that select() also wakes up when a child exits.
        child_exited, wakeup = os.pipe()
        os.set_blocking(child_exited, False)
        os.set_blocking(wakeup, False)
        signal.signal(signal.SIGCHLD, lambda *_: None)
        signal.set_wakeup_fd(wakeup, warn_on_full_buffer=False)
        self._send_started(os.getpid())
        while True:
            # Memory is checked even when no child is running, because a child may have left a daemon behind.
            ready = self._wait([self.connection.fileno(), child_exited, *self.signal_listeners])
            for listener in set(ready).intersection(self.signal_listeners):
                if not watch.decide_signal(listener):
                    self.signal_listeners.remove(listener)
                    os.close(listener)
            if child_exited in ready:
                with contextlib.suppress(BlockingIOError):
                    os.read(child_exited, 1024)
                reap(self.status_pipes)
            if self.connection.fileno() not in ready:
                continue
            request, fds, _, _ = socket.recv_fds(self.connection, RECEIVE_BYTES, MOST_FDS)
            if not request:
                return
            while not request.endswith(b"\n"):
                request += self.connection.recv(RECEIVE_BYTES)
            if request == protocol.IS_CLEAN:
                self.exceeded_memory = False
                self.connection.sendall(protocol.CLEAN if self._is_clean() else protocol.DIRTY)
            elif request == protocol.EXCEEDED_MEMORY:
                self.connection.sendall(protocol.DIRTY if self.exceeded_memory else protocol.CLEAN)
            else:
                self._launch(Launch(**json.loads(request)), fds)

    def _launch(self, request: Launch, fds: list[int]) -> None:
        """Fork a process for submitted code, wait until it has its own process group, and then report its PID."""
        stdin, stdout, report, status_pipe, *extra = fds
        descriptors = {0: stdin, 1: stdout, request.report_fd: report}
        descriptors.update(zip(request.extra_fds, extra, strict=True))
        # The child closes its end of this pair once setsid() has created its process group. The parent waits for that,
        # because a signal sent to the group any earlier would be lost.
        started, held_by_child = socket.socketpair()
        pid = os.fork()
        if pid == 0:
            self._run_child(request, descriptors, held_by_child)
        held_by_child.close()
        self.status_pipes[pid] = status_pipe
        self.directories.add(request.directory)
        # This wait can last indefinitely, because submitted code that runs as the same user could suspend the new child
        # with SIGSTOP. Keep enforcing the memory limit meanwhile, or that code could allocate memory unchecked.
        while not self._wait([started.fileno()]):
            pass
        with started:
            self.signal_listeners += socket.recv_fds(started, 1, 1)[1]
        for fd in (stdin, stdout, report, *extra):
            os.close(fd)
        self._send_started(pid)

    def _run_child(self, request: Launch, descriptors: dict[int, int], init: socket.socket) -> NoReturn:
        """In the forked child, close all but `descriptors`, drop privileges, set limits and run submitted code."""
        uid = self.settings.uid
        exit_code = 1
        try:
            os.dup2(descriptors[1], 2)  # The verdict can then quote an error in the following steps.
            signal.set_wakeup_fd(-1)
            signal.signal(signal.SIGCHLD, signal.SIG_DFL)
            signal.signal(signal.SIGINT, self.sigint_handler)
            faulthandler.enable(2)
            os.setsid()
            if uid and not self.settings.isolated:
                os.makedirs(request.directory, mode=0o700, exist_ok=True)
                os.chown(request.directory, uid, -1)
            if self.confinement:
                self.confinement.enter(request, init, offline=self.offline or not request.needs_network)
            place_descriptors(descriptors)
            os.dup2(1, 2)
            os.environ.clear()
            os.environ.update(request.environment)
            if uid or self.settings.isolated or self.confinement:
                isolation.drop_privileges(uid)
            self.limits.apply()
            os.makedirs(request.directory, mode=0o700, exist_ok=True)
            os.chdir(request.directory)
            exit_code = child.main(request.report_fd)
            sys.stdout.flush()
            sys.stderr.flush()
        except Exception:
            traceback.print_exc()
        finally:
            os._exit(exit_code)  # A normal exit would wait for threads that the submitted code left running.

    def _send_started(self, pid: int) -> None:
        reply = protocol.encode(Started(pid=pid))
        pidfd = platforms.open_pidfd(pid)
        if pidfd is not None:
            socket.send_fds(self.connection, [reply], [pidfd])
            os.close(pidfd)
        elif self.settings.isolated:
            credentials = protocol.CREDENTIALS.pack(pid, os.getuid(), os.getgid())
            self.connection.sendmsg([reply], [(socket.SOL_SOCKET, socket.SCM_CREDENTIALS, credentials)])
        else:
            self.connection.sendall(reply)

    def _wait(self, sources: Sequence[int]) -> list[int]:
        """Return the descriptors that become readable before the next look at the memory, and take that look if due.

        The clock alone decides when to look, so a stream of requests neither postpones the looks nor multiplies them.
        """
        ready, _, _ = select.select(sources, [], [], max(0.0, self.watch_due_at - time.monotonic()))
        if time.monotonic() >= self.watch_due_at:
            self._enforce_memory_limit()
            self.watch_due_at = time.monotonic() + MEMORY_POLL_INTERVAL_S
        return ready

    def _enforce_memory_limit(self) -> None:
        if self.settings.isolated:
            self.exceeded_memory |= memory.enforce(self.limits.total_mb)
            is_root = self.settings.uid is None and os.getuid() == 0  # RLIMIT_NPROC does not apply to root.
            if is_root and watch.thread_count(watch.descendants()) > self.limits.processes:
                with contextlib.suppress(ProcessLookupError):
                    os.kill(-1, signal.SIGKILL)  # This reaches only the other processes of the PID namespace.
        elif self.confinement:
            # The kernel limits neither a directory's size nor the threads of one tree, so those are watched too.
            pids = watch.descendants()
            with watch.inspecting_as(self.settings.uid):
                deleted = watch.deleted_files(pids)
                too_many = watch.thread_count(pids) > ResourceLimits.processes
                too_large = not too_many and memory.exceeds(self.limits.total_mb, pids)
            if too_many or watch.exceeds_scratch_space(self.directories, deleted, self.limits):
                self._kill_children()
            elif too_large:
                self.exceeded_memory = True
                self._kill_children()

    def _is_clean(self) -> bool:
        """Return whether the sandbox can be reused: no process is left, and over half of the scratch space is free."""
        no_children = reap(self.status_pipes)
        if self.confinement:  # Each process has its own directory, which is removed after it.
            return no_children
        if not no_children or not self.settings.isolated:
            return False
        space = os.statvfs(self.settings.scratch)
        return min(space.f_bfree / space.f_blocks, space.f_ffree / space.f_files) > 0.5

    def _kill_children(self) -> None:
        """Kill all processes that the sandbox started.

        In a PID namespace, the kernel also kills them when this init process exits.
        """
        if self.confinement:
            while not reap(self.status_pipes):
                watch.kill_descendants()
            return
        for pid in self.status_pipes:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(pid, signal.SIGKILL)
        if self.settings.uid and not self.settings.isolated:
            # A daemon escapes the kill above by leaving its process group, but it still runs as the sandbox's user.
            killer = os.fork()
            if killer == 0:
                isolation.drop_privileges(self.settings.uid)
                os.kill(-1, signal.SIGKILL)  # This signals every process of that user except the caller.
                os._exit(0)
            os.waitpid(killer, 0)


if __name__ == "__main__":
    sys.exit(main(int(sys.argv[1]), Settings.from_json(sys.argv[2])))
