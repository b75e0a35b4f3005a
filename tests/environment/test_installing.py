"""An installer shows its progress and exits with its parent command, unless interrupting it would be unsafe."""

from __future__ import annotations

import io
import os
import signal
import subprocess
import sys
from pathlib import Path

import psutil
import pytest

from labsupport.environment import installing
from tests.support.waiting import until

ROOT = Path(__file__).resolve().parents[2]

# This command runs an installer that writes a temporary file, starts a child process and prints the child's PID.
STARTS = """
from labsupport.environment import installing
script = "mktemp > /dev/null; sleep 3600 & echo $!; wait"
installing.run(["/bin/sh", "-c", script], on_line=lambda line: print(line, flush=True))
"""


class Terminal(io.StringIO):
    def isatty(self) -> bool:
        return True


@pytest.mark.parametrize("number", [signal.SIGKILL, signal.SIGINT])
def test_stopping_a_command_removes_its_installers_processes_and_temporary_files(number, tmp_path):
    command = subprocess.Popen(
        [sys.executable, "-c", STARTS],
        cwd=ROOT,
        env={**os.environ, "TMPDIR": str(tmp_path)},
        stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
        text=True,
    )
    grandchild = int(command.stdout.readline())
    assert list(tmp_path.glob("lab-*-install-*/*"))
    command.send_signal(number)
    command.communicate(timeout=60)
    until(lambda: not psutil.pid_exists(grandchild))
    until(lambda: not list(tmp_path.iterdir()))


def test_an_interrupt_that_does_not_wake_the_reading_thread_still_stops_a_silent_installer():
    # interrupt_main only marks the signal as pending, like a signal that arrives just before a system call.
    script = """
import _thread, threading
from labsupport.environment import installing
timer = threading.Timer(0.2, _thread.interrupt_main)
installing.run(["/bin/sh", "-c", "echo; sleep 3600"], on_line=lambda line: timer.start())
"""
    result = subprocess.run([sys.executable, "-c", script], cwd=ROOT, capture_output=True, text=True, timeout=60)
    assert "KeyboardInterrupt" in result.stderr


def test_run_reports_whole_lines_however_they_arrive():
    seen = []
    script = r"printf 'a\rb\r'; sleep 0.1; printf '\n\nc'; sleep 0.1; printf d"
    assert installing.run(["/bin/sh", "-c", script], on_line=seen.append) == (0, "a\nb\n\ncd")
    assert seen == ["a", "b", "", "cd"]


def test_run_returns_the_installers_exit_status_and_combined_output():
    seen = []
    status, printed = installing.run(["/bin/sh", "-c", "echo one; echo two >&2; exit 3"], on_line=seen.append)
    assert (status, printed, seen) == (3, "one\ntwo\n", ["one", "two"])


DEATHS = {
    "kill -SEGV $$": "SIGSEGV",
    "kill -KILL $$": "SIGKILL, probably because the machine ran out of memory",
    "/bin/sh -c 'kill -ABRT $$'; exit $?": "SIGABRT",
    "echo 'dpkg-deb: error: <decompress> subprocess was killed by signal (Killed)'; exit 2": "SIGKILL",
    "echo 'Call to the build backend failed (signal: 11 (SIGSEGV))'; exit 1": "SIGSEGV",
}


@pytest.mark.parametrize("run", [installing.run, installing.run_uncut])
@pytest.mark.parametrize("death", DEATHS)
def test_an_installer_that_dies_by_a_signal_runs_twice_and_no_more(run, death, tmp_path):
    def outcome(deaths):
        log = tmp_path / str(deaths)
        script = f"ulimit -c 0; echo >> {log}; if [ $(wc -l < {log}) -le {deaths} ]; then {death}; fi; echo done"
        try:
            return *run(["env", "A=1", "/bin/sh", "-c", script]), log.read_text().count("\n")
        except installing.Killed as error:
            return 1, str(error), log.read_text().count("\n")

    assert outcome(deaths=1) == (0, "done\n", 2)
    status, printed, attempts = outcome(deaths=9)
    assert (status, attempts) == (1, 2)
    assert printed.startswith(f"sh was killed twice by signal {DEATHS[death]}")


@pytest.mark.parametrize("ending", ["exit 1", "exit 130", "kill -INT $$"])
def test_an_installer_that_fails_or_is_interrupted_is_not_repeated(ending, tmp_path):
    status, _ = installing.run(["/bin/sh", "-c", f"echo >> {tmp_path}/log; {ending}"])
    assert status != 0
    assert (tmp_path / "log").read_text() == "\n"


UNCUT = """
import pathlib, sys
from labsupport.environment import installing
installing.run_uncut(["/bin/sh", "-c", sys.argv[1]], on_line=lambda text: pathlib.Path(sys.argv[2]).touch())
"""


def uncut(script: str, waits: Path) -> subprocess.Popen[str]:
    """Start a command that runs a system installer and creates the file `waits` when it starts waiting for it."""
    words = [sys.executable, "-c", UNCUT, script, waits]
    return subprocess.Popen(words, cwd=ROOT, stderr=subprocess.PIPE, text=True)


def test_a_system_installer_finishes_when_its_command_is_killed(tmp_path):
    go, done = tmp_path / "go", tmp_path / "done"
    command = uncut(f"mkfifo {go}; read word < {go}; echo out; echo $word > {done}", tmp_path / "waits")
    until(go.exists)
    command.kill()
    command.communicate(timeout=60)
    go.write_text("finished\n")
    until(lambda: done.exists() and done.read_text() == "finished\n")


def test_a_system_installer_gets_sigint_when_its_command_is_interrupted(tmp_path):
    started, waits, done = (tmp_path / name for name in ("started", "waits", "done"))
    command = uncut(f"trap 'touch {done}; exit' INT; touch {started}; while :; do sleep 0.1; done", waits)
    until(lambda: started.exists() and waits.exists())
    command.send_signal(signal.SIGINT)
    assert "the installer will finish in the background" in command.communicate(timeout=60)[1]
    until(done.exists)


def test_the_status_line_is_rewritten_in_place_and_truncated_on_a_terminal(monkeypatch):
    monkeypatch.setenv("COLUMNS", "40")
    monkeypatch.setenv("TERM", "xterm")
    monkeypatch.setattr(sys, "stderr", screen := Terminal())
    with installing.StatusLine("Course environment") as line:
        line.phase("downloading")
        line.detail("jupyterlab, package 57 of a long list")
        line.say("This line stays.")
    shown = screen.getvalue().split("\r\x1b[K")
    assert shown[1].startswith("Course environment: downloading")
    assert shown[2].endswith("…")
    assert len(shown[2]) < 40
    assert screen.getvalue().count("\n") == 1
    assert screen.getvalue().endswith("\r\x1b[K")


def test_the_status_line_logs_one_line_per_phase_without_details(monkeypatch):
    monkeypatch.setattr(sys, "stderr", log := io.StringIO())
    with installing.StatusLine("Course environment") as line:
        line.phase("creating .venv")
        line.detail("one of many")
        line.phase("downloading")
    assert [text.partition(" (")[0] for text in log.getvalue().splitlines()] == [
        "Course environment: creating .venv",
        "Course environment: downloading",
    ]
