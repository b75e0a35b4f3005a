"""The sandbox keeps the promises of docs/hosting.md, and has the limits that its docstrings state.

Every test uses files, mounts and processes of its own. Read-only paths are tested by their flags, not by writing.
"""

from __future__ import annotations

import contextlib
import ctypes
import functools
import os
import select
import signal
import socket
import struct
import subprocess
import sys
import tempfile
from pathlib import Path

import pytest

from labsupport import files
from labsupport.instructor.grading.sandbox import host_filter, isolation, landlock, sandbox, seccomp, users, watch
from labsupport.observe.child import ChildEnded
from labsupport.processes import linux, private_network
from tests.grading.test_sandbox import ran, started
from tests.support.machine import landlock_abi
from tests.support.waiting import until

pytestmark = pytest.mark.xdist_group("guarantees")

OTHER_USER = users.FIRST_UID + users.USERS + 1  # No grader uses this ID.
# This starts threads with small stacks, so that the limit on memory is not reached first.
THREADS = """
import threading, time
threading.stack_size(1 << 16)
count = 0
try:
    for count in range(1, 301):
        threading.Thread(target=time.sleep, args=(600,), daemon=True).start()
except RuntimeError:
    pass
"""
WITHOUT_SETUID = """
import argparse, pathlib, sys
from labsupport.instructor.grading import grade
grade.grade = lambda *_: sys.exit("grading starts")
grade.main(argparse.Namespace(places=[], out=pathlib.Path(sys.argv[1]), json=False, allow_unsandboxed=False))
"""


def require_namespaces():
    if weak := sandbox.weaknesses():
        pytest.skip(weak[0])


def require_root():
    if os.geteuid() != 0:
        pytest.skip("this concerns a grader that is root")


def start_zygote(mechanism, shown=()):
    if mechanism == "namespaces":
        require_namespaces()
        return sandbox.Zygote(isolated=True, shown=shown)
    return sandbox.Zygote(isolated=False, landlock_abi=landlock_abi(), shown=shown)


def printed(zygote, cell):
    with sandbox.Sandbox(zygote) as box:
        child = ran(box, cell)
    assert child.failure is None, child.failure
    return child.printed


@contextlib.contextmanager
def umask(mask):
    before = os.umask(mask)
    try:
        yield
    finally:
        os.umask(before)


@pytest.fixture(scope="module", params=["namespaces", "landlock"])
def private(request, tmp_path_factory):
    """Yield a zygote of root, and the folder of its environment, which was created with `umask 077`."""
    require_root()
    folder = tmp_path_factory.mktemp("private")
    with umask(0o077), pytest.MonkeyPatch.context() as patch:
        environment = folder / "venv"
        (environment / "theirs").mkdir(parents=True)
        environment.chmod(0o700)
        (environment / "library").write_text("found")
        (environment / "program").write_text(f"#!/bin/sh\ncat {environment}/library\n")
        (environment / "program").chmod(0o700)
        (folder / "solution").write_text("secret")
        patch.setattr(sys, "prefix", str(environment))
        zygote = start_zygote(request.param)
    with zygote:
        yield zygote, environment


@pytest.fixture(scope="module", params=["namespaces", "landlock"])
def same_user(request, tmp_path_factory):
    """Yield a zygote whose answers run as the grader's user, as an ordinary user's do, and a file that they see."""
    shown = tmp_path_factory.mktemp("cache") / "program.lock"
    shown.touch()
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(users, "choose", lambda **_: None)
        zygote = start_zygote(request.param, [str(shown)])
    with zygote:
        yield zygote, shown


only_namespaces = pytest.mark.parametrize("same_user", ["namespaces"], indirect=True, scope="module")
only_landlock = pytest.mark.parametrize("same_user", ["landlock"], indirect=True, scope="module")


# ---------------------------------------------------------------- a grader that is root


@pytest.mark.parametrize("isolated", [False, True])
def test_a_private_course_gets_a_warning_that_names_the_closed_path(monkeypatch, tmp_path, isolated):
    require_root()
    tmp_path.chmod(0o700)
    monkeypatch.setattr(users, "__file__", str(tmp_path))
    assert users.choose(isolated=isolated) is None
    [warning] = users.root_warnings(isolated=isolated)
    assert "runs as root" in warning and f"{tmp_path} is closed" in warning


def test_the_process_limit_applies_although_the_course_is_private(private):
    zygote, _ = private
    with sandbox.Sandbox(zygote) as box:
        with pytest.raises(ChildEnded) as ended:
            ran(box, f"{THREADS}\ntime.sleep(600)")
        assert ended.value.child.exit_status == -signal.SIGKILL and not box.exceeded_memory()


def test_an_answer_and_its_programs_can_use_a_private_environment(private):
    zygote, environment = private
    cell = f"import shutil, subprocess; subprocess.run([shutil.which('program', path={str(environment)!r})])"
    assert printed(zygote, cell) == "found"


def test_an_answer_can_neither_change_a_private_environment_nor_read_beside_it(private):
    zygote, environment = private
    cell = f"""
import os
os.chdir({str(environment)!r})
for path, mode in [("library", "a"), ("new", "w"), ("../solution", "r")]:
    try: open(path, mode)
    except OSError: print("refused")
"""
    assert printed(zygote, cell).split() == ["refused"] * 3
    assert sorted(path.name for path in environment.iterdir()) == ["library", "program", "theirs"]


def test_an_answer_can_use_no_private_file_of_another_user_below_a_visible_path(private, monkeypatch):
    """A database below /usr/local has such files. Read-only mounts do not protect a FIFO or a socket."""
    zygote, environment = private
    cell = f"""
import os, socket
os.chdir({str(environment / "theirs")!r})
attempts = {{
    "file": lambda: open("file"),
    "fifo": lambda: os.open("fifo", os.O_RDWR),
    "socket": lambda: socket.socket(socket.AF_UNIX).connect("socket"),
}}
for name, attempt in attempts.items():
    try: attempt()
    except OSError: continue
    print(name)
"""
    monkeypatch.chdir(environment / "theirs")  # The full path may be too long for a socket.
    with socket.socket(socket.AF_UNIX) as server:
        server.bind("socket")
        server.listen()
        os.mkfifo("fifo")
        Path("file").write_text("secret")
        for name in ("file", "fifo", "socket"):
            os.chmod(name, 0o600)
            os.chown(name, OTHER_USER, OTHER_USER)
        assert printed(zygote, cell) == ""


def test_an_answer_that_runs_as_root_cannot_inspect_the_init_process(private):
    zygote, _ = private
    cell = """
import os
for name in ("mem", "environ", "fd/2", "root/etc/passwd"):
    try: open(f"/proc/{os.getppid()}/{name}", "rb")
    except PermissionError: print("refused")
"""
    assert printed(zygote, cell).split() == ["refused"] * 4


def test_an_answer_that_runs_as_root_has_no_capability(private):
    zygote, _ = private
    lines = printed(zygote, "print(open('/proc/self/status').read(), end='')").splitlines()
    status = dict(line.split(":", 1) for line in lines)
    assert {int(status[name], 16) for name in ("CapInh", "CapPrm", "CapEff", "CapAmb")} == {0}
    assert int(status["NoNewPrivs"]) == 1  # Otherwise root would regain its capabilities by starting a program.


def test_a_private_parent_directory_matters_only_without_namespaces(tmp_path):
    tmp_path.chmod(0o700)
    module = tmp_path / "module.py"
    module.touch()
    module.chmod(0o644)
    assert users.closed_path([str(module)], isolated=True) is None
    assert users.closed_path([str(module)], isolated=False) == tmp_path


def test_the_private_keys_of_the_machine_are_not_visible():
    for keys in ("/etc/ssl/private", "/etc/pki/tls/private"):
        assert not any(Path(keys).is_relative_to(path) for path in isolation.SYSTEM_PATHS)


def test_a_readable_course_gets_a_separate_user_whatever_the_graders_umask(monkeypatch):
    require_root()
    monkeypatch.setattr(users, "closed_path", lambda *_, **__: None)
    with umask(0o077):
        zygote = start_zygote("namespaces")
    cell = "import getpass; print(getpass.getuser(), open('/proc/self/status').read().split('CapPrm:')[1].split()[0])"
    with zygote:
        assert printed(zygote, cell) == "answer 0000000000000000\n"


def test_grade_warns_first_if_root_may_not_switch_users(tmp_path):
    require_root()
    command = ["setpriv", "--bounding-set", "-setuid", sys.executable, "-c", WITHOUT_SETUID, tmp_path]
    done = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True)
    before, starts, _ = done.stderr.partition("grading starts")
    assert starts and "Warning: submitted code runs as root" in before, done.stderr


# ---------------------------------------------------------------- mounts


@only_namespaces
def test_only_the_scratch_directories_are_writable(same_user):
    zygote, _ = same_user
    cell = """
import os, subprocess
for line in open("/proc/self/mountinfo"):
    point = line.split()[4]
    if os.path.exists(point) and not os.statvfs(point).f_flag & os.ST_RDONLY:
        print(point)
assert not os.access("/proc/sys/kernel/core_pattern", os.W_OK)
subprocess.run("echo discarded > /dev/null", shell=True, check=True)
"""
    assert set(printed(zygote, cell).split()) == {"/dev/shm", os.path.realpath(tempfile.gettempdir())}


@pytest.mark.parametrize("is_below_scratch", [False, True])
def test_mounts_below_a_visible_path_are_read_only(tmp_path, is_below_scratch):
    require_namespaces()
    shown = tmp_path / "shown"
    scratch = str(tmp_path if is_below_scratch else tmp_path / "scratch")
    # The last mount covers the two before it, and has a plain directory in the place of one of them.
    names = ["disk", "disk/nested", "a space, a \\040 and a\nnewline", "cover/gone", "cover/plain", "cover"]
    names.append("frozen")
    (tmp_path / "root").mkdir()

    def inspect(visible_below):
        isolation.mount_scratch(scratch, visible_below, size_mb=1)
        present = [name for name in names if (shown / name).exists()]
        assert present == [name for name in names if name != "cover/gone"], present
        writable = [name for name in present if os.access(shown / name, os.W_OK)]
        assert not writable, f"writable: {writable}"
        mounts = [line.split(" ") for line in Path("/proc/self/mountinfo").read_text().splitlines()]
        assert {fields[5][:2] for fields in mounts if fields[4].endswith("/frozen")} == {"ro"}, "frozen can thaw"

    def enter():
        private_network.unshare(linux.CLONE_NEWNS)
        isolation._mount("none", "/", flags=linux.MS_REC | linux.MS_PRIVATE)
        for name in names:
            (shown / name).mkdir(parents=True, exist_ok=True)
            isolation._mount("disk", shown / name, kind="tmpfs", flags=linux.MS_NOEXEC)
        (shown / "cover/plain").mkdir()
        # This file system is read-only for now, but its mount is not.
        isolation._mount("none", shown / "frozen", flags=linux.MS_REMOUNT | linux.MS_RDONLY)
        isolation._mount("none", shown / "frozen", flags=linux.MS_REMOUNT | linux.MS_BIND)
        visible_below = isolation.enter_root([str(shown)], scratch, str(tmp_path / "root"))
        assert (shown / "disk").is_dir(), "the zygote cannot import from this path"
        error = isolation.try_in_child(functools.partial(inspect, visible_below), isolation.fork_init)
        assert not error, error

    assert isolation.try_in_child(enter) == ""


# ---------------------------------------------------------------- processes


@only_namespaces
def test_no_signal_from_an_answer_ends_its_sandbox(same_user):
    zygote, _ = same_user
    cell = """
import os, signal
assert os.getppid() == 1
for number in signal.valid_signals():
    os.kill(1, number)
"""
    with sandbox.Sandbox(zygote) as box:
        ran(box, cell)
        handled = ran(box, "print(open('/proc/1/status').read().split('SigCgt:')[1].split()[0])").printed
    standard_signals = (1 << 31) - 1
    assert int(handled, 16) & standard_signals == 1 << (signal.SIGCHLD - 1)


def test_an_answer_keeps_pythons_own_signal_handlers(same_user):
    zygote, _ = same_user
    cell = "import faulthandler, signal; print(faulthandler.is_enabled(), signal.getsignal(2) == signal.SIG_IGN)"
    assert printed(zygote, cell) == f"True {signal.getsignal(signal.SIGINT) == signal.SIG_IGN}\n"


@only_landlock
def test_under_landlock_threads_count_toward_the_process_limit(same_user):
    zygote, _ = same_user
    with sandbox.Sandbox(zygote) as box:
        with pytest.raises(ChildEnded) as ended:
            ran(box, f"{THREADS}\ntime.sleep(600)")
        assert ended.value.child.exit_status == -signal.SIGKILL and not box.exceeded_memory()


# ---------------------------------------------------------------- limits that the manual states


def test_only_under_landlock_a_forked_process_cannot_read_its_own_proc_directory(same_user):
    zygote, _ = same_user
    cell = """
import os
open("/proc/self/status")
if os.fork() == 0:
    try: open("/proc/self/status")
    except PermissionError: os._exit(1)
    os._exit(0)
print("refused" if os.wait()[1] else "read")
"""
    assert printed(zygote, cell) == ("read\n" if zygote.isolated else "refused\n")


def test_an_answer_can_hold_the_lock_of_a_visible_file_until_its_sandbox_closes(same_user):
    zygote, shown = same_user
    cell = f"""
import fcntl, time
file = open({str(shown)!r})
fcntl.flock(file, fcntl.LOCK_EX)
print("locked", flush=True)
time.sleep(600)
"""

    def refuse():
        raise TimeoutError

    with sandbox.Sandbox(zygote) as box, started(box, cell) as child:
        until(lambda: child.printed, "the lock")
        with pytest.raises(TimeoutError), files.locked(shown, on_busy=refuse):
            pass
    with files.locked(shown, on_busy=refuse):
        pass


def fork_waiting(pid):
    """Fork a process that has this PID in the caller's namespace, and that waits for a signal; see clone3(2)."""
    wanted = ctypes.c_int(pid)
    arguments = struct.pack("10Q", 0, 0, 0, 0, signal.SIGCHLD, 0, 0, 0, ctypes.addressof(wanted), 1)
    size = ctypes.c_size_t(len(arguments))
    result = ctypes.PyDLL(None).syscall(linux.syscall_number("clone3"), arguments, size)
    if result == 0:
        ctypes.PyDLL(None).pause()
        os._exit(0)
    assert result == pid


def test_before_landlock_scopes_signals_a_permitted_signal_can_reach_a_process_that_reuses_the_pid():
    """All processes are in a PID namespace of this test, in which it can choose their PIDs."""
    require_namespaces()
    abi = landlock_abi(landlock.SIGNAL_ABI - 1)
    target = 100

    def supervise(outside):
        fork_waiting(target)
        ours, theirs = socket.socketpair()
        if os.fork() == 0:
            try:
                program = host_filter.build(linux.ARCHITECTURES[os.uname().machine], abi, offline=True)
                socket.send_fds(theirs, [b"."], [seccomp.install(program, listen=True)])
                os.kill(target, signal.SIGKILL)
            finally:
                os._exit(0)
        theirs.close()
        [listener] = socket.recv_fds(ours, 1, 1)[1]
        decide = watch._refusal

        def decide_and_lose_the_race(pid):
            assert decide(pid) == 0
            os.kill(target, signal.SIGKILL)
            os.waitpid(target, 0)
            outside.sendall(b"?")
            outside.recv(1)
            assert decide(pid) != 0
            return 0

        watch._refusal = decide_and_lose_the_race
        select.select([listener], [], [])
        watch.decide_signal(listener)
        os.wait()

    def init():
        isolation._mount("none", "/", flags=linux.MS_REC | linux.MS_PRIVATE)
        isolation._mount("proc", "/proc", kind="proc", flags=linux.MS_RDONLY | linux.MS_NOSUID | linux.MS_NODEV)
        ours, theirs = socket.socketpair()
        supervisor = os.fork()
        if supervisor == 0:
            try:
                supervise(theirs)
                os._exit(0)
            finally:
                os._exit(1)
        theirs.close()
        assert ours.recv(1), "the supervisor did not permit the signal"
        fork_waiting(target)
        ours.sendall(b"!")
        assert os.waitpid(supervisor, 0)[1] == 0, "the supervisor failed"
        os.kill(target, signal.SIGTERM)  # This ends the process only if the answer's SIGKILL has not.
        assert os.waitpid(target, 0)[1] == signal.SIGKILL, "the signal did not arrive"

    def enter():
        private_network.unshare(linux.CLONE_NEWNS)
        error = isolation.try_in_child(init, isolation.fork_init)
        assert not error, error

    assert isolation.try_in_child(enter) == ""
