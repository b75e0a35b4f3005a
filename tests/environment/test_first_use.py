"""A server is installed at its first use, and an interruption ends the wait, whichever thread installs it.

`brew` and `apt-get` are stand-ins here. They log their calls, and wait for as long as the file `hold` exists.
"""

from __future__ import annotations

import contextlib
import dataclasses
import http.server
import signal
import sys
import sysconfig
import threading
from concurrent.futures import ThreadPoolExecutor

import psutil
import pytest

from labsupport import cli, environment, files
from labsupport.checks.answer import Answer
from labsupport.checks.run import run_check
from labsupport.environment import downloads, installing, program_cache, programs
from labsupport.environment.installing import StatusLine
from labsupport.lessons import catalogue
from labsupport.processes import cancellation
from labsupport.services import Etcd, Gearman, PostgreSQL, RabbitMQ, Redis, start_all, thrift
from labsupport.services.install import pins
from labsupport.services.install.pins import Pin, ProgramMissing
from tests.support.servers import serving
from tests.support.waiting import LIMIT_S, until

INSTALLER = """#!/bin/sh
here=${0%/*}
for name; do :; done
echo "$name" >> "$here/log"
[ -e "$here/broken" ] && { echo "Error: no package for this machine"; exit 1; }
/bin/mkdir "$here/busy" || exit 1
trap '/bin/rmdir "$here/busy"' EXIT
trap 'exit 130' INT
echo "==> Fetching $name"
echo $$ > "$here/pid"
while [ -e "$here/hold" ]; do /bin/sleep 0.05; done
printf '#!/bin/sh\\necho 2.0.0\\n' > "$here/$name"
/bin/chmod +x "$here/$name"
"""
DEMO = Pin("Demo", version="2.0.0", commands=("demo",), apt="demo", brew="demo")
OTHER = Pin("Other", version="2.0.0", commands=("other",), apt="other", brew="other")


class Demo(Redis):
    pin = DEMO


@pytest.fixture(params=["brew", "apt-get"])
def machine(request, tmp_path, monkeypatch):
    """Simulate a machine with one installer and no server, and return the folder that is its PATH."""
    (tmp_path / request.param).write_text(INSTALLER)
    (tmp_path / request.param).chmod(0o755)
    (tmp_path / "env").symlink_to("/usr/bin/env")
    (tmp_path / "log").touch()
    monkeypatch.setenv("PATH", str(tmp_path))
    monkeypatch.setenv("LAB_PROGRAMS_DIR", str(tmp_path / "programs"))
    monkeypatch.setattr(sys, "prefix", str(tmp_path))
    sysconfig.get_config_vars()  # From Python 3.14 on, a new prefix reloads these, which needs the real platform.
    monkeypatch.setattr(sys, "platform", "darwin" if request.param == "brew" else "linux")
    monkeypatch.setattr(programs, "as_root", list)
    monkeypatch.setattr(programs, "_ALSO_LOOK_IN", ())
    monkeypatch.setattr(programs, "_SYSTEMD", str(tmp_path / "no systemd"))
    monkeypatch.setattr(Pin, "sources", lambda pin: [])
    monkeypatch.setattr(pins, "in_wheel", lambda pin: None)
    monkeypatch.setattr(pins, "_add", lambda extra: pytest.fail(f"the wheel of {extra} was installed"))
    yield tmp_path
    (tmp_path / "hold").unlink(missing_ok=True)


def requested(machine):
    return (machine / "log").read_text().split()


def press_stop_while_installing(machine, monkeypatch):
    """Hold the installer, and interrupt the main thread once the installer's output is shown."""
    is_shown = threading.Event()

    def press():
        if is_shown.wait(LIMIT_S):
            signal.pthread_kill(threading.main_thread().ident, signal.SIGINT)

    monkeypatch.setattr(StatusLine, "detail", lambda line, words: "Fetching" in words and is_shown.set())
    (machine / "hold").touch()
    threading.Thread(target=press, daemon=True).start()


def assert_stopped_and_repeatable(machine):
    until(lambda: not (machine / "busy").exists(), "the installer to stop")
    assert not (machine / "demo").exists()
    assert requested(machine) == ["demo"]
    (machine / "hold").unlink()
    DEMO.install_program()
    assert DEMO.find().version == "2.0.0"


@pytest.mark.parametrize(("options", "installs"), [([], False), (["--isolate"], True)])
def test_lab_installs_servers_first_only_for_kernels_without_a_network(machine, options, installs, monkeypatch):
    monkeypatch.setattr(environment, "enter", lambda argv: None)
    monkeypatch.setattr("labsupport.cli.lab.main", lambda arguments: 0)
    assert cli.main(["lab", *options]) == 0
    assert bool(requested(machine)) == installs


@pytest.mark.parametrize(
    "pin", [Etcd.pin, Gearman.pin, RabbitMQ.pin, PostgreSQL.pin, thrift.PIN], ids=lambda p: p.title
)
def test_each_server_is_requested_alone_at_its_first_use(machine, pin, monkeypatch):
    monkeypatch.setattr(pins, "_add", lambda extra: None)
    package = pin.brew if sys.platform == "darwin" else pin.apt
    if not package:  # Debian's PostgreSQL would start a system cluster.
        pin.install_program()
        assert requested(machine) == [] and not pin.needs_download()
        return
    assert pin.needs_download()
    (machine / "broken").touch()
    with pytest.raises(ProgramMissing, match="no package for this machine") as caught:
        pin.install_program()
    assert requested(machine) == [package]
    assert pin.install_line() in caught.value.do


def test_the_installer_is_preferred_to_a_last_resort_wheel_and_runs_once(machine):
    pin = dataclasses.replace(DEMO, wheel="demo==1", fallback_extra="demo")
    for _ in range(2):
        pin.install_program()
    assert (pin.find().source, requested(machine), pin.needs_download()) == ("PATH", ["demo"], False)


def test_concurrent_first_uses_run_one_installer_at_a_time(machine):
    with ThreadPoolExecutor() as threads:
        list(threads.map(Pin.install_program, [DEMO, OTHER, DEMO, OTHER]))
    assert sorted(requested(machine)) == ["demo", "other"]
    assert DEMO.find().version == OTHER.find().version == "2.0.0"


def test_the_progress_line_shows_what_the_installer_is_doing(machine, monkeypatch, capsys):
    monkeypatch.setattr(sys.stderr, "isatty", lambda: True)
    monkeypatch.setenv("TERM", "xterm")
    monkeypatch.setenv("COLUMNS", "100")
    (machine / "hold").touch()
    with ThreadPoolExecutor() as threads:
        threads.submit(DEMO.install_program)
        try:
            until(lambda: "installing Demo – Fetching demo (" in capsys.readouterr().err)
        finally:
            (machine / "hold").unlink()


@pytest.mark.parametrize("start", [lambda: Demo().start(), lambda: start_all(Demo(), Demo())], ids=["one", "all"])
def test_an_interruption_ends_the_installation_and_the_next_use_repeats_it(machine, start, monkeypatch):
    press_stop_while_installing(machine, monkeypatch)
    with pytest.raises(KeyboardInterrupt) as caught:
        start()
    assert caught.value._render_traceback_()[0].startswith("Interrupted: The installation was stopped.")
    assert_stopped_and_repeatable(machine)


def test_the_stop_button_ends_an_installation_that_a_check_has_started(machine, monkeypatch):
    exercise = catalogue.find("06.1")
    (machine / "answer.py").write_text(f"def {exercise.takes[0]}(*arguments): pass")
    answer = Answer.from_file(exercise.takes, machine / "answer.py")
    press_stop_while_installing(machine, monkeypatch)
    with pytest.raises(KeyboardInterrupt):
        run_check(exercise, answer, seed=1, lend=lambda kind: Demo().start())
    assert_stopped_and_repeatable(machine)


def test_stopping_a_service_ends_its_installation_in_another_thread(machine):
    (machine / "hold").touch()
    service = Demo()
    with ThreadPoolExecutor() as threads:
        start = threads.submit(service.start)
        until((machine / "pid").exists)
        service.stop()
        assert isinstance(start.exception(), cancellation.Canceled)
    assert_stopped_and_repeatable(machine)


@pytest.mark.parametrize("machine", ["apt-get"], indirect=True)
def test_a_system_service_is_disabled_although_the_wait_was_interrupted(machine, monkeypatch):
    (machine / "systemctl").write_text('#!/bin/sh\necho "$1" "$3" >> "${0%/*}/log"\n')
    (machine / "systemctl").chmod(0o755)
    monkeypatch.setattr(programs, "_SYSTEMD", str(machine))
    press_stop_while_installing(machine, monkeypatch)
    with pytest.raises(KeyboardInterrupt):
        DEMO.install_program()
    (machine / "hold").unlink()
    until(lambda: requested(machine) == ["demo", "disable", "demo"], "the service to be disabled")
    assert DEMO.find().version == "2.0.0"


def test_a_canceled_thread_ends_its_unpacker():
    pids = []
    with pytest.raises(cancellation.Canceled), cancellation.when(lambda: bool(pids)):
        installing.run(["/bin/sh", "-c", "echo $$; exec sleep 600"], on_line=pids.append)
    until(lambda: not psutil.pid_exists(int(pids[0])))


def test_a_canceled_thread_stops_waiting_for_another_installation_and_records_no_failure(tmp_path, monkeypatch):
    monkeypatch.setenv("LAB_PROGRAMS_DIR", str(tmp_path))
    source = program_cache.Source("a source", "demo", build=print)
    with files.locked(tmp_path / "demo.lock"), cancellation.when(lambda: True), pytest.raises(cancellation.Canceled):
        program_cache.install(source, "Demo", verify=str)
    assert source.recent_failure() == ""


def test_a_thread_that_is_canceled_while_it_waits_does_not_use_the_lock_that_becomes_free(tmp_path, monkeypatch):
    is_canceled = threading.Event()
    with contextlib.ExitStack() as holder:
        holder.enter_context(files.locked(tmp_path / "demo.lock"))
        monkeypatch.setattr(cancellation.time, "sleep", lambda seconds: (is_canceled.set(), holder.close()))
        with (
            pytest.raises(cancellation.Canceled),
            cancellation.when(is_canceled.is_set),
            cancellation.locked(tmp_path / "demo.lock", on_busy=list),
        ):
            pytest.fail("a second installer would start here")


def test_a_stopped_installer_has_cleaned_up_before_the_next_one_may_start(tmp_path, monkeypatch):
    monkeypatch.setattr(installing, "STOP_TIMEOUT_S", LIMIT_S)
    script = "trap 'sleep 0.2; touch \"$0\"; exit' INT; echo ready; while :; do sleep 0.05; done"
    lines = []
    with pytest.raises(cancellation.Canceled), cancellation.when(lambda: "ready" in lines):
        installing.run_uncut(["/bin/sh", "-c", script, f"{tmp_path}/clean"], on_line=lines.append, stop_children=True)
    assert (tmp_path / "clean").exists()


def test_a_canceled_download_does_not_wait_for_a_stalled_server(tmp_path, monkeypatch):
    asked, may_answer, answered = threading.Event(), threading.Event(), threading.Event()

    class Stalled(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            asked.set()
            may_answer.wait(LIMIT_S)
            answered.set()

    monkeypatch.setenv("PIP_TIMEOUT", "600")
    with serving(Stalled) as port:
        with pytest.raises(cancellation.Canceled), cancellation.when(asked.is_set):
            downloads.save(f"http://127.0.0.1:{port}", [downloads.LockedFile("a", "0")], tmp_path, StatusLine("Demo"))
        assert not answered.is_set()
        may_answer.set()


@pytest.mark.parametrize("machine", ["brew"], indirect=True)
@pytest.mark.parametrize(
    ("processor", "macos", "compiles"), [("arm64", "15.7", False), ("arm64", "14.1", True), ("x86_64", "26.0", True)]
)
def test_homebrew_is_announced_as_slow_where_it_may_compile(machine, processor, macos, compiles, monkeypatch, capsys):
    monkeypatch.setattr(programs.platform, "machine", lambda: processor)
    monkeypatch.setattr(programs.platform, "mac_ver", lambda: (macos, (), processor))
    DEMO.install_program()
    assert requested(machine) == ["demo"]
    assert ("may have to compile demo" in capsys.readouterr().err) == compiles
