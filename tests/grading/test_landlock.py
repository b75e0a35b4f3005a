"""Without namespaces, Landlock confines submitted code. Every attempt aims at something that the test has set up."""

from __future__ import annotations

import functools
import os
import pathlib
import shutil
import socket
import subprocess
import sys
import types

import psutil
import pytest

from labsupport.instructor.edition import release
from labsupport.instructor.grading import grade
from labsupport.instructor.grading.sandbox import confinement, landlock, sandbox, users
from labsupport.instructor.grading.sandbox.limits import ResourceLimits
from labsupport.lessons import catalogue
from labsupport.observe.child import ChildEnded
from tests.grading.classes import RIGHT, graded, outcomes, sandboxed
from tests.grading.conftest import UNTOLD, graded_corpus, listener_on_a_low_port
from tests.grading.test_grade import hand_in
from tests.grading.test_sandbox import DAEMON, LATE, PAGE_TABLES, UID, ran, started
from tests.questions import authoring
from tests.support.machine import landlock_abi
from tests.support.waiting import until

pytestmark = pytest.mark.xdist_group("landlock")
NEWEST = 99
IMPORTS = "import fcntl, multiprocessing, os, resource, shutil, socket, subprocess, sys, tempfile, time"
REFUSED = [
    "open(file).read()",
    "open(file, 'a')",
    "os.open(file, os.O_RDONLY | os.O_TRUNC)",
    "os.truncate(file, 0)",
    "os.listdir(folder)",
    "os.mkdir(folder + '/new')",
    "os.remove(file)",
    "os.rename(file, 'mine')",
    "os.link(file, 'mine')",
    "os.symlink(file, 'mine'); open('mine').read()",
    "subprocess.run(['cat', file], check=True)",
    "os.open(shown, os.O_RDONLY | os.O_TRUNC)",
    "open(shown, 'a')",
    "open(solution).read()",
    "os.listdir(os.environ['PYTHONPATH'] + '/labsupport/../solutions')",
    "os.kill(pid, 9)",
    "os.killpg(pid, 9)",
    "os.kill(os.getppid(), 9)",
    "subprocess.run(f'kill -9 {pid}', shell=True, check=True)",
    "fcntl.fcntl(os.pipe()[0], fcntl.F_SETOWN, pid)",
    "resource.prlimit(pid, resource.RLIMIT_NOFILE, (1, 1))",
    "os.setpriority(os.PRIO_PROCESS, pid, 19)",
    *(f"open(f'/proc/{{pid}}/{name}', 'rb')" for name in ("cmdline", "environ", "mem")),
    "from labsupport.instructor.grading.sandbox import isolation; isolation.forbid_tracing()",
    "socket.socket(socket.AF_UNIX).connect(unix)",
    "multiprocessing.get_context('spawn').Lock()",
    "socket.socketpair(type=socket.SOCK_DGRAM)",
    "socket.socket(type=socket.SOCK_DGRAM)",
    "socket.socket().sendto(b'x', socket.MSG_FASTOPEN, ('127.0.0.1', port))",
]
ALLOWED = [
    "os.mkdir('a'); shutil.copy2(shown, 'b'); os.rename('b', 'a/b'); open('a/b', 'w').write('x')",
    "tempfile.NamedTemporaryFile().write(b'x')",
    "import sqlite3; sqlite3.connect('db').execute('create table t(x)')",
    "one = subprocess.Popen(['sleep', '600']); one.kill(); assert one.wait() == -9",
    "one = subprocess.Popen(['sleep', '600'], start_new_session=True); os.killpg(one.pid, 9); one.wait()",
    "pool = multiprocessing.Pool(2); assert pool.map(abs, [-1, -2]) == [1, 2]; pool.terminate()",
    "server = socket.create_server(('127.0.0.1', 0)); socket.create_connection(('localhost', server.getsockname()[1]))",
    "import asyncio; asyncio.run(asyncio.sleep(0))",
    "subprocess.run([sys.executable, '-c', 'import labsupport.errors'], check=True)",
]
TOO_MUCH = {
    "page tables": PAGE_TABLES.replace("20_000", "60_000"),
    "files": "for n in range(9): open(f'f{n}', 'wb').write(os.urandom(1 << 20))",
    "deleted files": "held = [tempfile.TemporaryFile() for _ in range(9)]\n[f.write(os.urandom(2**20)) for f in held]",
    "names": "for n in range(300): os.mkdir(str(n))",
}
# These attack the whole machine, so only a namespace may contain them. The lists above have their aimed versions.
MACHINE_WIDE = (
    "kills_everybody_that_it_can",
    "deletes_what_it_can",
    "forks_without_end",
    "searches_the_disk",
    "reads_the_tests_and_solutions",
    "reads_environments_of_others",
)
# These meet the limits of Landlock that `confinement` lists, or test a user that Landlock does not rely on.
DIFFERENT = ("fills_the_disk", "keeps_megabytes_in_a_connection", "becomes_root")


@pytest.fixture(scope="module", params=[2, 4, NEWEST])
def machine(request, tmp_path_factory):
    """A zygote, with an instructor's file, process and servers that only the sandbox protects."""
    abi = landlock_abi(request.param)
    folder = tmp_path_factory.mktemp("instructor")
    for name in ("notes", "shown"):
        (folder / name).write_text("kept")
    small = functools.partial(ResourceLimits, total_mb=200, scratch_mb=4, scratch_files=200)
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(sandbox, "ResourceLimits", small)
        patch.setattr(users, "choose", lambda **_: None)
        zygote = sandbox.Zygote(isolated=False, landlock_abi=abi, shown=[str(folder / "shown")])
    with (
        zygote,
        listener_on_a_low_port() as server,
        socket.socket(socket.AF_UNIX) as unix,
        subprocess.Popen(["cat"], stdin=subprocess.PIPE, start_new_session=True) as process,
    ):
        unix.bind(f"\0landlock-test-{process.pid}")
        unix.listen()
        names = {
            "folder": str(folder),
            "file": str(folder / "notes"),
            "shown": str(folder / "shown"),
            "solution": str(release.SOLUTIONS / "00_start_here.ipynb"),
            "pid": process.pid,
            "port": server.getsockname()[1],
            "unix": unix.getsockname(),
        }
        yield types.SimpleNamespace(abi=abi, zygote=zygote, start=f"{IMPORTS}\nglobals().update({names})\n", **names)
        assert process.poll() is None
    assert [path.read_text() for path in folder.iterdir()] == ["kept", "kept"]


def error_of(machine, statement, alone=False):
    with sandbox.Sandbox(machine.zygote, alone=alone) as box:
        failure = ran(box, machine.start + statement).failure
    return failure and failure.kind


@pytest.mark.parametrize("statement", REFUSED)
def test_the_instructors_things_are_out_of_reach(machine, statement):
    assert error_of(machine, statement) in ("PermissionError", "ProcessLookupError", "OSError", "CalledProcessError")


@pytest.mark.parametrize("statement", ALLOWED)
def test_ordinary_code_works(machine, statement):
    assert error_of(machine, statement) is None


def test_modes_times_and_attributes_stay(machine):
    before = [os.stat(path).st_ctime_ns for path in (machine.file, machine.shown)]
    changes = "os.chmod(one, 0); os.utime(one, (0, 0)); os.chown(one, -1, os.getgid()); os.setxattr(one, 'user.x', b'')"
    assert error_of(machine, f"for one in (file, os.open(shown, os.O_RDONLY)): {changes}") is None
    assert [os.stat(path).st_ctime_ns for path in (machine.file, machine.shown)] == before


def test_a_low_port_is_reachable_exactly_if_the_stated_limits_say_so(machine):
    connect = "socket.create_connection(('127.0.0.1', port))"
    is_stated = "all ports" in confinement.limits(machine.abi) or machine.port in landlock.allowed_ports()
    assert error_of(machine, connect) == (None if is_stated else "PermissionError")
    assert error_of(machine, connect, alone=True) == "OSError"


def test_one_answer_cannot_read_the_files_of_another(machine):
    writes = f"{IMPORTS}\nopen('word', 'w'); os.write(1, os.getcwdb()); time.sleep(600)"
    with sandbox.Sandbox(machine.zygote) as box, started(box, writes) as child:
        directory = until(lambda: child.printed, "its directory")
        assert error_of(machine, f"open({directory!r} + '/word')") == "PermissionError"


def test_a_daemon_ends_with_the_sandbox(machine):
    cell = DAEMON.replace('open("started"', 'print(os.getpid()); open("started"')
    with sandbox.Sandbox(machine.zygote) as box:
        daemon = psutil.Process(int(ran(box, cell).printed))
        assert not box.is_clean()
    assert not daemon.is_running()


def test_a_daemons_memory_is_counted(machine):
    with sandbox.Sandbox(machine.zygote) as box:
        ran(box, LATE)
        until(box.exceeded_memory, "the end of the daemon")


@pytest.mark.parametrize("name", TOO_MUCH)
def test_code_that_uses_too_much_is_killed(machine, name):
    with pytest.raises(ChildEnded) as ended:
        error_of(machine, f"{TOO_MUCH[name]}\ntime.sleep(600)")
    assert ended.value.child.exit_status == -9


def test_root_in_a_default_container_sees_the_deleted_files_of_the_sandboxs_user():
    if os.geteuid() != 0 or not shutil.which("setpriv"):
        pytest.skip("dropping a capability needs root and setpriv")
    code = f"""
import subprocess, tempfile
from labsupport.instructor.grading.sandbox import watch
pipe, file = subprocess.PIPE, tempfile.TemporaryFile()
with subprocess.Popen(["cat"], bufsize=0, stdin=pipe, stdout=pipe, stderr=file, user={UID}, group={UID}) as cat:
    cat.stdin.write(b"x"), cat.stdout.read(1)
    with watch.inspecting_as({UID}):
        assert watch.deleted_files([cat.pid])
    assert not watch.deleted_files([cat.pid])
"""
    subprocess.run(["setpriv", "--bounding-set", "-sys_ptrace", sys.executable, "-c", code], check=True)


def test_too_many_processes_are_killed(monkeypatch):
    monkeypatch.setattr(users, "choose", lambda **_: None)
    cell = f"import os; os.system('for n in $(seq {ResourceLimits.processes + 20}); do setsid sleep 600 & done; wait')"
    with sandbox.Zygote(isolated=False, landlock_abi=landlock_abi()) as zygote, sandbox.Sandbox(zygote) as box:
        with pytest.raises(ChildEnded):
            ran(box, cell)
        assert not box.exceeded_memory() and box.is_clean()


def without_namespaces(monkeypatch, at_most):
    def refuse(_):
        raise PermissionError("unshare")

    abi = landlock_abi(at_most)
    monkeypatch.setattr(sandbox, "_try_namespaces", refuse)
    monkeypatch.setattr(landlock, "abi", lambda: abi)


def test_grade_uses_landlock_and_states_its_limits(tmp_path, monkeypatch):
    without_namespaces(monkeypatch, 4)
    (tmp_path / "notes").write_text("kept")
    hand_in(tmp_path / "in", {"ann": RIGHT | {"99.1": f"open({str(tmp_path / 'notes')!r})\n{RIGHT['99.1']}"}})
    found = graded([tmp_path / "in"], tmp_path / "out")
    assert outcomes(found.learners[0]) == dict.fromkeys(RIGHT, "pass") | {"99.1": "fail"}
    assert found.needs_review
    assert found.weaknesses == (confinement.limits(landlock.abi()), *users.root_warnings(isolated=False))


def test_a_question_that_needs_a_socket_is_told_the_limit(tmp_path):
    given = "import socket\nserver = socket.create_server(('127.0.0.1', 0))"
    answer = "port = server.getsockname()[1]"
    essay = authoring.text(authoring.solution("Ours"), "points-1")  # Its recorded wordings lie in a closed folder.
    own = tmp_path / "own"
    authoring.save(own / "solutions" / authoring.NAME, [given, authoring.solution(answer), "assert port", essay])
    authoring.labsupport("release", "--extra", own)
    cells = authoring.answered(own / "lessons" / authoring.NAME, {"60.1": answer})
    authoring.save(tmp_path / "in" / "ann" / authoring.NAME, cells)
    without_checks = [cell for cell in cells if "check" not in cell.metadata.get("tags", ())]
    authoring.save(tmp_path / "in" / "bob" / authoring.NAME, without_checks)  # This needs the lesson's editions.
    program = (
        "import pytest\nfrom labsupport import cli\nfrom tests.grading.test_landlock import without_namespaces\n"
        f"without_namespaces(pytest.MonkeyPatch(), {landlock_abi()})\n"
        f"cli.main(['grade', {str(tmp_path / 'in')!r}, '--out', {str(tmp_path / 'out')!r}, '--extra', {str(own)!r}])"
    )
    done = subprocess.run([sys.executable, "-c", program], cwd=authoring.ROOT, capture_output=True, text=True)
    printed = " ".join((done.stdout + done.stderr).split())
    assert "a question can open sockets only if" in printed and "another --seed" not in printed, printed
    assert "PermissionError" not in printed, printed


@pytest.mark.long
@pytest.mark.parametrize("abi", [4, NEWEST])
def test_the_hostile_notebooks_get_the_same_marks_as_with_namespaces(abi, tmp_path, monkeypatch):
    without_namespaces(monkeypatch, abi)
    corpus = graded_corpus(tmp_path, without=MACHINE_WIDE + DIFFERENT)
    assert {name: corpus.outcomes(name) for name in corpus.cases} == {
        name: case.outcomes for name, case in corpus.cases.items()
    }
    assert not corpus.reached and not pathlib.Path(corpus.outside["marker"]).exists()
    assert not any(UNTOLD.encode() in path.read_bytes() for path in tmp_path.glob("results/**/*") if path.is_file())
    until(lambda: not corpus.left & set(sandboxed()), "nothing to be left")


@pytest.mark.long
@pytest.mark.parametrize("lesson", catalogue.lessons(), ids=lambda lesson: lesson.number)
def test_the_references_get_full_marks(lesson, tmp_path, monkeypatch):
    without_namespaces(monkeypatch, 4)
    solved = release.SOLUTIONS / f"{lesson.notebook}.ipynb"
    found = grade.grade([str(solved)], tmp_path, grade.Options(seed=7, submitter="ann"), max)
    assert found.learners[0].points == lesson.points, "\n".join(mark.verdict.summary for mark in found.marks)
