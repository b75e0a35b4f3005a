"""A test can run any command and wait for it, and a fault reaches every process that the command has started."""

import asyncio
import os
import random
import signal
import socket

import psutil
import pytest

from labsupport import LearnerError, Redis
from labsupport.processes import platforms
from tests.support.waiting import until
from tests.testing import trees

LISTEN = "import socket, sys, time; s = socket.create_server(('127.0.0.1', int(sys.argv[1]))); time.sleep(900)"


def states(pids):
    return platforms.thread_states(*pids) - {"Z"}


@pytest.mark.parametrize("portable", [False, pytest.param(True, marks=pytest.mark.long)])
@pytest.mark.parametrize("seeds", [range(2), pytest.param(range(2, 8), marks=pytest.mark.long)], ids=["few", "many"])
def test_each_fault_reaches_the_whole_tree_and_no_other(fault_lab, monkeypatch, seeds, portable):
    monkeypatch.setattr(platforms, "PORTABLE", portable or platforms.PORTABLE)
    bystander = fault_lab.run("sleep", 900)
    for seed in seeds:
        dice = random.Random(seed)
        size = trees.size(trees.shape(dice))
        program = fault_lab.run(trees.__file__, seed, not platforms.PORTABLE)
        for fault in dice.sample(["kill", "terminate", "restart"], 3):
            pids = [int(program.expect(r"pid (\d+)\n")[1]) for _ in range(size)]
            program.pause()
            assert states(pids) - {"D"} == {"T"}, seed
            assert "T" not in states(bystander.pids)
            if dice.random() < 0.5:
                program.resume()
                assert "T" not in states(pids), seed
            getattr(program, fault)()
            if platforms.PORTABLE:  # An exiting process loses its marker before it is gone.
                until(lambda pids=pids: not states(pids))
            assert not states(pids), (seed, fault)
            if fault != "restart":
                program.restart()
        program.kill()
    assert bystander.terminate() == -signal.SIGTERM


def test_kill_ends_a_program_that_keeps_replacing_its_workers(fault_lab):
    program = fault_lab.run("sh", "-c", "while :; do sleep 0.01 & echo $!; wait; done", ready=r"(\d+\n){3}")
    program.kill()
    assert not states(map(int, program.log.read_text().split()))
    assert program.wait() == -signal.SIGKILL


def test_no_process_can_react_to_a_crash(fault_lab):
    program = fault_lab.run("sh", "-c", "(echo up >&2; sleep 900; echo saved >&2) | (cat; echo saved)", ready="up")
    program.kill()
    assert program.logs() == "up"


@pytest.mark.skipif(platforms.PORTABLE, reason="the parent is a subreaper only on Linux")
@pytest.mark.filterwarnings("ignore:.*hit nothing")  # The program can appear to have ended with its supervisor.
def test_kill_works_after_the_supervisor_was_killed(fault_lab):
    program = fault_lab.run("sleep", 900)
    psutil.Process(program.process.pid).parent().kill()
    program.kill()
    until(lambda: not states([program.process.pid]))


def test_old_output_does_not_count_after_a_restart(fault_lab, tmp_path):
    script = r"test -e seen && exit 3; touch seen; printf '\377é ready ready'; sleep 900"
    program = fault_lab.run("sh", "-c", script, cwd=tmp_path, ready="ready")
    with pytest.raises(AssertionError, match="exited with status 3 and did not print 'ready'"):
        program.restart()
    with pytest.raises(AssertionError, match="cannot be paused"):
        program.pause()


def test_an_early_exit_fails_with_the_log_even_if_a_worker_remains(fault_lab):
    with pytest.raises(AssertionError, match=r"exited with status 2 .*\n42"):
        fault_lab.run("sh", "-c", "sleep 900 & echo $((6 * 7)); exit 2", ready=fault_lab.free_port())


def test_only_the_programs_own_port_counts(fault_lab):
    port = fault_lab.free_port()
    first = fault_lab.run("python", "-c", LISTEN, port, ready=port)
    first.restart()
    socket.create_connection(("127.0.0.1", port)).close()
    with pytest.raises(AssertionError, match="Address already in use"):
        fault_lab.run("python", "-c", LISTEN, port, ready=port)


def test_terminate_reports_a_worker_that_ignores_it(fault_lab):
    program = fault_lab.run("sh", "-c", "(trap '' TERM; echo up; sleep 900) & wait", ready="up")
    with pytest.raises(AssertionError, match="did not exit within"):
        program.terminate(timeout_s=0.1)


def test_a_command_gets_its_arguments_folder_and_variables(fault_lab, tmp_path, monkeypatch):
    monkeypatch.setenv("REMOVED", "1")
    script = tmp_path / "my script"
    script.write_text('#!/bin/sh\necho "$1|$PORT|$REMOVED|$(pwd -P)"')
    script.chmod(0o755)
    program = fault_lab.run(["./my script", "$é *"], cwd=tmp_path, env={"PORT": 80, "REMOVED": None})
    assert program.wait() == 0
    assert program.logs() == f"$é *|80||{os.path.realpath(tmp_path)}"


def test_bad_arguments_are_explained(fault_lab):
    with pytest.raises(LearnerError, match="separate argument"):
        fault_lab.run("sleep 1")
    with pytest.raises(LearnerError, match=r"No such file.*missing"):
        fault_lab.run("true", cwd="missing")
    with pytest.raises(LearnerError, match="empty"):
        fault_lab.run()
    with pytest.raises(LearnerError, match="pass an instance"):
        fault_lab.start(Redis)
    for command in ("python src/app.py", "src/missing.py"):
        with pytest.raises(LearnerError, match=f"{command}.* could not be started"):
            fault_lab.run(command)
    for ready in (True, 0, 70000, "listening (", lambda: True):
        with pytest.raises(LearnerError, match="regular expression"):
            fault_lab.run("true", ready=ready)
    with pytest.raises(LearnerError, match="its url"):
        fault_lab.run("true", env={"REDIS_URL": Redis()})
    with pytest.raises(LearnerError, match="async condition"):
        fault_lab.wait_until(lambda: asyncio.sleep(0, result=False))


@pytest.mark.parametrize("command", [["false", "redis://me:secret@db"], ["false redis://me:secret@db"]])
def test_an_error_omits_the_password_in_a_command(fault_lab, command):
    with pytest.raises((AssertionError, LearnerError), match="me:…@db") as error:
        fault_lab.run(command, ready="up")
    assert "secret" not in str(error.value)


def test_output_is_found_after_the_program_has_reopened_its_log(fault_lab):
    program = fault_lab.run("sh", "-c", "echo up > /dev/stderr; kill -STOP $$; echo ok > /dev/stderr", ready="up")
    program.restart()
    program.expect("up")
    until(lambda: states(program.pids) == {"T"})
    program.resume()
    assert program.expect("up|ok")[0] == "ok"


def test_wait_until_returns_the_value_or_reports_the_last_attempt(fault_lab, tmp_path):
    assert fault_lab.wait_until(iter([0, 7]).__next__) == 7
    with pytest.raises(AssertionError, match="raised FileNotFoundError"):
        fault_lab.wait_until((tmp_path / "missing").read_text, timeout_s=0)
