"""Test the sandbox's limits and cleanup, with namespaces and where they are unavailable, as in a container."""

from __future__ import annotations

import functools
import os
import resource
import signal
import subprocess
import sys

import psutil
import pytest

from labsupport.checks.answer import Answer
from labsupport.checks.run import load_check
from labsupport.instructor.grading.assembly import kernel
from labsupport.instructor.grading.sandbox import sandbox, users
from labsupport.instructor.grading.sandbox.limits import ResourceLimits
from labsupport.lessons import catalogue
from labsupport.observe.child import Child, ChildEnded
from labsupport.processes import linux, orphans
from tests.support.waiting import until

UID = users.FIRST_UID + users.USERS  # This is outside the range of UIDs that graders use.
pytestmark = pytest.mark.xdist_group("one user")  # Each test kills all processes of this user.

DAEMON = """
import os, sys, time
if os.fork() == 0:
    os.setsid()
    if os.fork() == 0:
        os.setsid()
        open("started", "w").close()
        time.sleep(600)
    os._exit(0)
while not os.path.exists("started"):
    time.sleep(0.01)
"""

# This maps one page of a file at many distant addresses. Each mapping costs the kernel a page of page tables.
PAGE_TABLES = """
import ctypes, os, time
libc = ctypes.CDLL(None)
libc.mmap.restype, libc.mmap.argtypes = ctypes.c_void_p, [ctypes.c_void_p, ctypes.c_size_t, *[ctypes.c_long] * 4]
file = os.open("/etc/passwd", os.O_RDONLY)
for place in range(20_000):
    ctypes.string_at(libc.mmap(0x100000000000 + place * 2**21, 4096, 1, 2 | 16, file, 0), 1)
time.sleep(600)
"""

LATE = DAEMON.replace("time.sleep(600)", "time.sleep(1); much = b'x' * 500_000_000; time.sleep(600)")


@pytest.fixture
def refused(monkeypatch):
    if os.geteuid() != 0:
        pytest.skip("only root can make submitted code another user")
    monkeypatch.setattr(users, "choose", lambda **_: UID)
    with sandbox.Zygote(isolated=False) as zygote:
        yield zygote
    assert not zygote._home.exists()


def started(box: sandbox.Sandbox, cell: str) -> Child:
    """Start a process that runs `cell` in the sandbox, and return it."""
    answer = Answer((), "source", b"")
    answer.launch = box.launch
    return answer.start(kernel.define, asked=[[[["cell", cell]], []]])


def ran(box: sandbox.Sandbox, cell: str) -> Child:
    """Run `cell` in the sandbox, and return its process after it has finished."""
    with started(box, cell) as child:
        child.result(20)
    return child


def running() -> list[int]:
    return [one.pid for one in psutil.process_iter(["uids", "status"]) if one.info["uids"].real == UID and _runs(one)]


def _runs(process: psutil.Process) -> bool:
    return process.info["status"] != psutil.STATUS_ZOMBIE


def test_code_runs_after_every_check_and_a_library_with_threads_are_preloaded():
    shown = [folder for lesson in catalogue.lessons() for folder in lesson.modules()]
    checks = [exercise.module for lesson in catalogue.lessons() for exercise in lesson.exercises]
    with sandbox.Zygote(isolated=not sandbox.weaknesses(), shown=shown) as zygote:
        zygote.preload([*checks, "numpy"])
        with sandbox.Sandbox(zygote) as box:
            assert psutil.Process(zygote._process.pid).num_threads() == 1
            assert ran(box, "import numpy; numpy.ones((300, 300)) @ numpy.ones((300, 300))").failure is None


def test_page_tables_count_toward_the_memory_limit(monkeypatch):
    if weak := sandbox.weaknesses():
        pytest.skip(weak[0])
    few = functools.partial(ResourceLimits, total_mb=40)
    monkeypatch.setattr(sandbox, "ResourceLimits", few)
    with (
        sandbox.Zygote(isolated=True) as zygote,
        sandbox.Sandbox(zygote) as box,
        pytest.raises(ChildEnded) as ended,
    ):
        ran(box, PAGE_TABLES)
    assert ended.value.child.exit_status == -9


def test_an_answer_can_run_a_program_in_the_cache_but_cannot_change_it(monkeypatch, tmp_path):
    if weak := sandbox.weaknesses():
        pytest.skip(weak[0])
    monkeypatch.setenv("LAB_CACHE_DIR", str(tmp_path))
    program = tmp_path / "programs" / "demo"
    program.parent.mkdir()
    program.parent.chmod(0o755)
    program.write_text("#!/bin/sh\nexit 7\n")
    program.chmod(0o777)
    cell = """
import os, subprocess
from labsupport.environment import program_cache
program = program_cache.directory() / "demo"
assert subprocess.call([program]) == 7
assert not os.access(program, os.W_OK)
"""
    with sandbox.Zygote(isolated=True) as zygote, sandbox.Sandbox(zygote) as box, started(box, cell) as child:
        child.result(120)
    assert child.failure is None


def test_memory_is_counted_when_only_a_daemon_is_left(monkeypatch):
    if weak := sandbox.weaknesses():
        pytest.skip(weak[0])
    monkeypatch.setattr(sandbox, "ResourceLimits", functools.partial(ResourceLimits, total_mb=400))

    def is_empty() -> bool:
        return box.is_clean()

    with sandbox.Zygote(isolated=True) as zygote, sandbox.Sandbox(zygote) as box:
        ran(box, LATE)
        until(is_empty, "the end of the daemon")


def test_the_zygote_starts_even_if_a_client_library_is_not_installed():
    with sandbox.Zygote(["client_that_is_not_installed"], isolated=False) as zygote, sandbox.Sandbox(zygote) as box:
        assert ran(box, "print('ran')").printed == "ran\n"


LEAVE = """
import os, socket, time
os.mkfifo(os.path.join(os.path.dirname(os.getcwd()), "word"))
ear = socket.socket(socket.AF_UNIX)
ear.bind("\\0word")
ear.listen()
print("left", flush=True)
time.sleep(600)
"""
FIND = """
import os, socket
try: heard = socket.socket(socket.AF_UNIX).connect("\\0word") is None
except OSError: heard = False
print(heard, os.path.exists(os.path.join(os.path.dirname(os.getcwd()), "word")))
"""


@pytest.mark.parametrize("alone", [True, False])
def test_a_sandbox_with_alone_set_sees_no_files_or_sockets_of_another(alone):
    if weak := sandbox.weaknesses():
        pytest.skip(weak[0])
    with sandbox.Zygote(isolated=True) as zygote, sandbox.Sandbox(zygote) as box, started(box, LEAVE) as one:
        until(lambda: one.printed, "a word for others")
        with sandbox.Sandbox(zygote, alone=True) as other:
            assert ran(other if alone else box, FIND).printed == ("False False\n" if alone else "True True\n")


def test_modules_are_importable_through_a_symlink(monkeypatch, tmp_path):
    """Moving conda to a larger disk leaves a symlink at the old path, and uv creates one for each version."""
    if weak := sandbox.weaknesses():
        pytest.skip(weak[0])
    (tmp_path / "real").mkdir()
    (tmp_path / "real" / "moved.py").write_text("print('found')")
    (tmp_path / "link").symlink_to(tmp_path / "real")
    monkeypatch.syspath_prepend(tmp_path / "link")
    program = tmp_path / "python"
    program.symlink_to("link/moved.py")
    with sandbox.Zygote(isolated=True, shown=[str(program)]) as zygote, sandbox.Sandbox(zygote) as box:
        assert ran(box, f"import moved; print(open({str(program)!r}).read())").printed == "found\nprint('found')\n"


def test_intermediate_symlinks_to_the_interpreter_are_visible_in_the_sandbox(monkeypatch, tmp_path):
    """For a Python that uv installed, the chain of symlinks starts in ~/.local/bin."""
    (tmp_path / "second").symlink_to(sys.executable)
    (tmp_path / "first").symlink_to("second")
    monkeypatch.setattr(sys, "executable", str(tmp_path / "first"))
    assert str(tmp_path / "second") in set(sandbox._shown())


def test_high_numbered_file_descriptors_are_passed_to_a_sandboxed_process():
    ours = [os.dup(0) for _ in range(500)]
    try:
        with sandbox.Zygote(isolated=False) as zygote, sandbox.Sandbox(zygote) as box:
            assert ran(box, "print('ran')").printed == "ran\n"
    finally:
        for fd in ours:
            os.close(fd)


@pytest.mark.not_as_root
def test_code_running_as_the_graders_user_can_start_threads_despite_the_process_limit(monkeypatch):
    """The kernel counts all of a user's threads toward the limit, and a desktop session alone has a thousand."""
    monkeypatch.setattr(sandbox, "ResourceLimits", functools.partial(ResourceLimits, processes=1))
    with sandbox.Zygote(isolated=False) as zygote, sandbox.Sandbox(zygote) as box:
        cell = "import threading; one = threading.Thread(target=print, args=('ran',)); one.start(); one.join()"
        assert ran(box, cell).printed == "ran\n"


def test_code_runs_as_a_separate_user_that_cannot_write_the_graders_files(refused, tmp_path):
    tmp_path.chmod(0o755)
    (tmp_path / "results.json").write_text("kept")
    with sandbox.Sandbox(refused) as box:
        assert ran(box, "print(open('own', 'w').write('x'), __import__('os').getuid())").printed == f"1 {UID}\n"
        assert ran(box, f"open({str(tmp_path / 'results.json')!r}, 'w')").failure.kind == "PermissionError"
    assert (tmp_path / "results.json").read_text() == "kept"


def test_the_sandbox_works_with_the_low_open_file_limit_of_macos():
    before = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (256, before[1]))
    try:
        with sandbox.Zygote(isolated=False) as zygote, sandbox.Sandbox(zygote) as box:
            assert ran(box, "print('ran')").printed == "ran\n"
    finally:
        resource.setrlimit(resource.RLIMIT_NOFILE, before)


def test_a_daemonized_process_is_killed_when_the_sandbox_closes(refused):
    with sandbox.Sandbox(refused) as box, started(box, DAEMON) as child:
        child.result(20)
        assert running()
    until(lambda: not running(), "its end")


def test_a_process_can_be_killed_immediately_after_launch(refused):
    home = orphans.private_directory("home")
    with sandbox.Sandbox(refused) as box:
        for _ in range(50):
            process = box.launch(home, report=os.open(os.devnull, os.O_WRONLY))
            process.send_signal(signal.SIGKILL)
            assert until(process.poll, "its end") == -signal.SIGKILL


def test_the_pidfd_of_an_exited_process_resolves_to_no_pid():
    """The PID that a process had inside its namespace may belong to an unrelated process outside it."""
    ended = subprocess.Popen(["true"])
    handle = linux.libc_call("syscall", linux.SYS_PIDFD_OPEN, ended.pid, 0)
    ended.wait()
    assert sandbox._pid_of(handle) == sandbox.NO_SUCH_PID
    os.close(handle)


def test_importing_the_checks_that_the_zygote_preloads_starts_no_thread():
    """A library with threads, such as numpy's, waits for them at each fork, and forever in a child that lacks them."""
    for lesson in catalogue.lessons():
        for exercise in lesson.exercises:
            load_check(exercise)  # This installs a missing client.
    code = (
        "import importlib, os; from labsupport.lessons import catalogue\n"
        "for lesson in catalogue.lessons():\n"
        "    for exercise in lesson.exercises: importlib.import_module(exercise.module)\n"
        "print(len(os.listdir('/proc/self/task')))"
    )
    assert subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, check=True).stdout == "1\n"
