"""Connect a child process to NATS, and execute the check's commands in its event loop.

This code runs in the child. The check's side is in `commands`.
"""

from __future__ import annotations

import asyncio
import contextlib
import functools
import inspect
from collections.abc import AsyncIterator, Callable
from typing import Any

import nats

from labsupport.checks.stage import PATIENCE_S
from labsupport.observe.child import Tell, learner_frames, own_work
from labsupport.observe.child.clock import CLOCK
from labsupport.observe.child.peer import Peer

# A jump of the clocks waits for at most this many round trips until the client has no outstanding request.
MAX_ROUND_TRIPS = 100
TURNS = 10  # After this many turns of the event loop, a message or a timeout has reached the task that awaits it.
POLL_S = 0.005


async def round_trip(nc: Any) -> None:
    """Wait for a round trip to the NATS server on the connection `nc`.

    Afterward, the server has processed everything that `nc` has sent, and earlier deliveries have arrived.

    One `flush` is not enough. In nats-py 2.16, `_send_ping` writes the PING ahead of the data in the client's buffer.
    That buffer is written during the first flush, so the PING of the second flush follows it.
    """
    await nc.flush()
    await nc.flush()


async def skip(nc: Any, seconds: float, times: int, despite_requests: bool) -> None:
    """Move the event loop's clock forward by `seconds`, `times` times in a row, so that timeouts expire at once.

    A request that the server is about to answer must not time out, whether it is a flush, a request or a message to the
    client's own inbox. So each jump waits for a round trip during which the client has sent nothing, and nothing
    happens if a request stays outstanding. Set `despite_requests` if the check delays the responses on purpose.
    """
    answered = -1  # The server has responded to this many of the client's messages.
    for _ in range(times):
        await _let_tasks_run()
        round_trips = 0
        while not (despite_requests or nc.is_closed):
            with own_work():
                requests = nc._resp_map
                pings = nc._pongs
            if nc.stats["out_msgs"] == answered and not (requests or pings):
                break
            if (round_trips := round_trips + 1) > MAX_ROUND_TRIPS:
                return
            if requests:  # JetStream's response can follow a later PONG.
                await asyncio.sleep(POLL_S)
            answered = nc.stats["out_msgs"]
            await _round_trip_unless_closed(nc)
            await _let_tasks_run()
        CLOCK.advance(seconds)
    await _let_tasks_run()


async def _let_tasks_run() -> None:
    for _ in range(TURNS):
        await asyncio.sleep(0)


async def _round_trip_unless_closed(nc: Any) -> None:
    """Do the same as `round_trip`, but return as soon as the learner's code has closed the connection."""
    trip = asyncio.ensure_future(round_trip(nc))
    while not (trip.done() or nc.is_closed):
        await asyncio.wait([trip], timeout=POLL_S)
    trip.cancel()
    await asyncio.gather(trip, return_exceptions=True)


@contextlib.asynccontextmanager
async def obeying(tell: Tell, check: Peer, url: str, **commands: Callable[..., Any]) -> AsyncIterator[Any]:
    """Connect a child process to NATS and yield the connection. Let the check call `commands` in the event loop.

    Args:
        tell: The function that reports events to the check. The driver receives it as an argument.
        check: The connection on which the check's commands arrive. The driver receives it too.
        url: The server's URL.
        commands: Plain or ``async`` functions that the check can call by name. Three more commands always exist:
            "turn" only lets the event loop run, "flush" calls `round_trip`, and "skip" calls `skip`.
    """

    async def report_error(error: Exception) -> None:
        """Report an exception from a callback, which nats-py would only log."""
        if isinstance(error, NotImplementedError):
            tell.failed(error)
        tell.noticed(error)
        if not learner_frames(error):  # The record of the test case has all other exceptions.
            tell("complained", error=repr(error))

    def in_event_loop(command: Callable[..., Any]) -> Callable[..., Any]:
        async def execute(*arguments: Any) -> Any:
            try:
                value = command(*arguments)
                return await value if inspect.isawaitable(value) else value
            except Exception as error:
                tell.failed(error)
                raise

        return lambda *arguments: asyncio.run_coroutine_threadsafe(execute(*arguments), loop).result()

    def watched_task(loop: Any, coroutine: Any, **options: Any) -> asyncio.Task:
        """Create a task whose exception is reported even if nothing awaits the task."""
        task = asyncio.Task(coroutine, loop=loop, **options)
        task.add_done_callback(report_task)
        return task

    def report_task(task: asyncio.Task) -> None:
        if not task.cancelled() and (error := task.exception()) and learner_frames(error):
            tell.noticed(error)

    CLOCK.share_with("asyncio.base_events", "nats.js.client")  # `fetch` reads the monotonic clock itself.
    loop = asyncio.get_running_loop()
    loop.set_task_factory(watched_task)
    with own_work():
        connection = await nats.connect(url, connect_timeout=PATIENCE_S, error_cb=report_error)
    commands |= {"turn": lambda: None, "flush": functools.partial(round_trip, connection)}
    commands["skip"] = functools.partial(skip, connection)
    check.offer({name: in_event_loop(command) for name, command in commands.items()})
    yield connection
