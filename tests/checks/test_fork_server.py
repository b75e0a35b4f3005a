"""A forked child behaves like a newly started one: it is fresh, can be killed, and leaves nothing behind."""

from __future__ import annotations

import os
import signal
import sys

import psutil
import pytest

from labsupport.checks.answer import Answer
from labsupport.checks.child import ChildEnded
from labsupport.checks.child.fork_server import ForkServer
from tests.waiting import until

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="children are forked on Linux only")

SOURCE = b"""
import json, os, random, tempfile, time

def work(what):
    json.calls = getattr(json, "calls", 0) + 1
    print("printed")
    if what == "sleep":
        time.sleep(600)
    if what == "exit":
        os._exit(3)
    return [os.getppid(), json.calls, random.random(), tempfile.gettempdir() == os.getcwd()]
"""


def call(given, tell, what=""):
    return given.work(what)


@pytest.fixture
def answer():
    answer = Answer(("work",), "source", SOURCE)
    with ForkServer("labsupport.checks.stage") as server:
        answer.launch = server.launch
        yield answer
        answer.close()


def test_each_child_has_fresh_modules_random_numbers_and_a_directory_of_its_own(answer):
    parents, calls, numbers, in_own_directory = zip(*(answer.start(call).result() for _ in range(3)), strict=True)
    assert len(set(parents)) == 1 and parents[0] != os.getpid()
    assert calls == (1, 1, 1) and len(set(numbers)) == 3 and all(in_own_directory)
    assert answer.printed == "printed\n" * 3


def test_the_exit_status_is_reported(answer):
    sleeping = answer.start(call, what="sleep")
    sleeping.kill()
    exiting = answer.start(call, what="exit")
    with pytest.raises(ChildEnded):
        exiting.result()
    assert (sleeping.exit_status, exiting.exit_status) == (-signal.SIGKILL, 3)


def test_children_still_start_after_the_server_was_killed(answer):
    server = psutil.Process(answer.start(call).result()[0])
    server.kill()
    until(lambda: server.status() == psutil.STATUS_ZOMBIE, "the server to exit")
    assert answer.start(call).result()[0] == os.getpid()


def preload():
    os.environ["PRELOADED_BY"] = str(os.getpid())


def preloader(given, tell):
    return [int(os.environ["PRELOADED_BY"]), os.getppid()]


def test_the_server_calls_the_preload_function_of_the_check():
    answer = Answer((), "source", b"")
    with ForkServer(__name__) as server:
        answer.launch = server.launch
        preloaded_by, parent = answer.start(preloader).result()
        answer.close()
    assert preloaded_by == parent


def test_the_server_exits_at_the_end_of_the_with_block():
    answer = Answer(("work",), "source", SOURCE)
    with ForkServer("labsupport.checks.stage") as server:
        answer.launch = server.launch
        parent = answer.start(call).result()[0]
        answer.close()
    assert not psutil.pid_exists(parent)
