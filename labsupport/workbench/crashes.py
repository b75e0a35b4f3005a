"""Crash a notebook's function at each of its messages, and show the table of results."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from labsupport.observe.crash_points import RECOVERY_S, Crashes, Sweep
from labsupport.observe.sweep.reader import is_same
from labsupport.observe.wiretap.tap import MAX_FAULT_POINTS
from labsupport.processes.notebook_kernel import HIDDEN, ipython_shell
from labsupport.view.workbench import CrashRow, CrashTable
from labsupport.workbench.call import Call, lacks
from labsupport.workbench.launching import AlternatingForkServers
from labsupport.workbench.process import spawned

fork_server = AlternatingForkServers()


def crash_at_every_message(
    function: Callable[..., Any],
    /,
    *arguments: Any,
    setup: Callable[[], object],
    result: Callable[[], object],
    done: Callable[[], object] | None = None,
    idle_s: float | None = None,
    max_crashes: int | None = None,
    restart: bool = True,
    recovery_s: float | None = None,
    **options: Any,
) -> Crashes:
    """Kill a program at each of its requests and replies in turn, start it again, and show a table of the results.

    The first run has no crash, and gives the expected result. The job's messages are tried first, and then those of
    start-up, polls and heartbeats. If the sweep could not test the whole job, it is inconclusive and says why.
    Below the table, a diagram shows the first fault's messages before the crash and after the restart. It omits
    handshakes, declarations and heartbeats, and keeps about 30 messages of a long run. Unless the sweep has passed, the
    running servers' logs go into the folder that the table names.

    The program is killed just before each message arrives, beginning with the messages nearest to the change of the
    result. A Redis transaction counts as one request, and so does a series of declarations. If the job ends with a
    request that gets no reply, such as an acknowledgement, the program is also killed just after that. If the job has a
    local effect, such as a write to a file, further crashes follow each acknowledgement and publication, and the end of
    the work. If the first run differs from later ones, for example because it loads a script, the sweep tests the later
    ones.

    After a crash, the program is restarted once. The sweep watches `result` until the program has made no progress for
    `recovery_s`, and also waits for Kafka's rebalance and JetStream's redelivery. A run is limited to two minutes plus
    six times `recovery_s`. If JetStream's ``ack_wait`` or ``backoff``, or Kafka's ``session.timeout.ms``, withholds the
    job for that long, the sweep stops and names the setting. Shorten it for the test, because the sweep never forces a
    redelivery. If the program binds to a JetStream consumer without reading its configuration, the sweep waits for
    JetStream's default of 30 seconds or for `recovery_s`. It is inconclusive if the job has not come by then, or if the
    restarted program exits before the redelivery.

    The sweep can overlook that a crash came too late if it cannot call `result` during a run: with `idle_s`, with a
    lasting connection in `result`, and on macOS while any such connection is open. It detects a connection that
    bypasses it only on Linux, only to one of the course's servers or to one in your own process, and only while no
    other program that you started with `spawn` or ``fault_lab`` is running.

    Args:
        function, arguments, options: The program, as for `spawn`. A process that `spawn` has started with the same
            function is stopped, because it would compete for the work.
        setup: Resets the servers' data and creates the work, before each run. One job is usually enough.
        result: Returns the outcome of a run, such as a total. It is also called before and during a run, unless it
            consumes what it reads, or uses a lasting connection that a failed request could break, such as pika's.
        done: Returns whether the work is finished, which can shorten the runs.
        idle_s: Ends each run when the program has sent nothing new for this long, and calls `result` only then.
        max_crashes: The greatest number of messages at which to crash. Without it, the sweep tries up to 24, and stops
            at the first fault for which it had to wait `recovery_s`.
        restart: Whether to start the program again. Pass False to see what a crash leaves behind if nothing retries.
        recovery_s: How long to wait for progress, by default 30 seconds. It must exceed the program's leases and its
            longest silent step. If the function has a parameter of this name, it gets the value instead.

    >>> import redis
    >>> from labsupport import Redis, crash_at_every_message
    >>> def count_visit(url):
    ...     redis.Redis.from_url(url).incr("visits")
    >>> with Redis() as server, redis.Redis.from_url(server.url) as store:
    ...     crash_at_every_message(count_visit, server.url, setup=store.flushdb, result=lambda: store.get("visits"))
    without a crash: b'1'
    ok    killed before INCRBY visits 1 reaches Redis: b'1'
    FAULT killed before the reply to INCRBY (1) reaches count_visit: b'2'
    """
    if recovery_s is None:
        recovery_s = RECOVERY_S
    elif lacks(function, arguments, "recovery_s"):
        options["recovery_s"] = recovery_s
        recovery_s = RECOVERY_S
    call = Call(function, arguments, options)
    call.answer.has_clock = True  # The clock reports sleeps, which must not be taken for the end of the work.
    for process in spawned():
        if process._call.function_name == call.function_name:
            process._stop("stopped by crash_at_every_message")
    is_alone = not any(process.running for process in spawned())
    if max_crashes is None and ipython_shell() and not is_alone:
        max_crashes = MAX_FAULT_POINTS  # An earlier cell's process makes every fault slow, but must not cut the table.
    sweep = Sweep(call.name, call.start, setup, result, done, idle_s, max_crashes, restart, recovery_s, is_alone)
    output = None
    if shell := ipython_shell():
        from IPython.display import display

        output = display({"text/plain": "Running without a crash…"}, raw=True, display_id=True)

    def report(number: int, total: int) -> None:
        if output and sweep.crashes:
            output.update(_table(sweep.crashes, progress=f"Crash {number} of {total}…"))

    try:
        with fork_server.launcher() as launch:
            call.answer.launch = launch
            crashes = sweep.run(report)
    except KeyboardInterrupt:
        if sweep.crashes and not output:
            print(sweep.crashes)
        raise
    finally:
        call.answer.close()
        if output:
            output.update(_table(sweep.crashes) if sweep.crashes else HIDDEN, raw=not sweep.crashes)
    if not output:
        return crashes
    shown = _ShownCrashes(**vars(crashes))
    shown.shown_in = shell.execution_count
    return shown


def _table(crashes: Crashes, progress: str = "") -> CrashTable:
    """Return the table. While there is `progress`, its rows do not open, because the next update would close them."""
    rows = [
        CrashRow(
            run.moment,
            run._outcome(),
            run.is_fault,
            record=None if progress else run._record,
            has_failed=run.is_fault and is_same(run.result, crashes.expected),
        )
        for run in crashes.runs
    ]
    others = [
        f"{process.name} is still running, and may have taken some of the work."
        for process in spawned()
        if process.running
    ]
    notes = [*crashes.left_out, *crashes.notes, *others, *crashes.limits]
    first_fault = None if progress else crashes._first_fault
    return CrashTable(repr(crashes.expected), rows, notes, crashes.verdict == "inconclusive", progress, first_fault)


class _ShownCrashes(Crashes):
    """Results whose table the cell with the execution count `shown_in` already displays."""

    shown_in: int

    def _ipython_display_(self) -> None:
        from IPython.display import display

        if self.shown_in != ipython_shell().execution_count:
            display(_table(self))
