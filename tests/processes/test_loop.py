"""Test that a `LoopThread` executes every call that it accepts, even during shutdown."""

from __future__ import annotations

import asyncio
import contextlib
import os
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest

from labsupport.processes.loop import LoopThread


@pytest.fixture
def thread():
    made = LoopThread("test")
    made.start()
    yield made
    made.close()


def test_a_call_runs_in_the_thread_and_returns_its_result_or_exception(thread):
    assert thread.call(threading.current_thread).name == "test"
    with pytest.raises(ZeroDivisionError):
        thread.call(lambda: 1 / 0)


def test_a_call_during_shutdown_completes_or_is_rejected():
    for _ in range(50):
        thread = LoopThread("test")
        thread.start()

        def ask() -> int:
            answers = 0
            while True:
                try:
                    answers += thread.call(lambda: 1)  # noqa: B023
                except RuntimeError:
                    return answers

        with ThreadPoolExecutor(4) as askers:
            answers = [askers.submit(ask) for _ in range(4)]
            thread.close()
        assert [answer.exception() for answer in answers] == [None] * 4
        assert thread.closed


def test_close_finishes_every_task_before_it_releases_resources():
    events = []

    class RecordsRelease(LoopThread):
        def let_go(self) -> None:
            events.append("let go")

    async def work() -> None:
        try:
            await asyncio.Event().wait()
        finally:
            events.append("over")

    thread, tasks = RecordsRelease("test"), []
    thread.start()
    thread.call(lambda: tasks.append(thread.loop.create_task(work())))
    thread.close()
    thread.close()
    assert events == ["over", "let go"]


def test_a_task_that_ignores_cancellation_is_canceled_again():
    async def work() -> None:
        # Before Python 3.12, `wait_for` sometimes swallows a cancellation like this.
        with contextlib.suppress(asyncio.CancelledError):
            await asyncio.Event().wait()
        await asyncio.Event().wait()

    thread, tasks = LoopThread("test"), []
    thread.start()
    thread.call(lambda: tasks.append(thread.loop.create_task(work())))
    thread.close()
    assert tasks[0].cancelled()


def test_two_threads_can_call_close_concurrently():
    events, began, ending = [], threading.Event(), threading.Event()

    class RecordsRelease(LoopThread):
        def let_go(self) -> None:
            events.append("let go")

    async def work() -> None:
        began.set()
        try:
            await asyncio.Event().wait()
        finally:
            ending.set()
            # The second `close` should arrive during this sleep. If it is late, the test passes without exercising the
            # race.
            await asyncio.sleep(0.1)

    thread, tasks = RecordsRelease("test"), []
    thread.start()
    thread.call(lambda: tasks.append(thread.loop.create_task(work())))
    assert began.wait(60)
    with ThreadPoolExecutor(1) as other:
        first = other.submit(thread.close)
        assert ending.wait(60)
        thread.close()
        first.result(60)
    assert events == ["let go"] and thread.closed


def test_a_forked_child_can_neither_use_nor_stop_the_parents_thread(thread):
    child = os.fork()
    if child == 0:
        try:
            thread.call(int)
        except RuntimeError:
            thread.close()
            os._exit(0)
        finally:
            os._exit(1)
    assert os.waitpid(child, 0)[1] == 0
    assert thread.call(lambda: "here") == "here"


def test_a_thread_that_was_never_started_can_be_closed():
    thread = LoopThread("test")
    thread.close()
    assert thread.closed
