"""Turn a failure into *unknown* if a process has stalled for long enough to expire a healthy client's session.

A server cannot tell a stalled client from a crashed one. Once it has expired a session that the check meant to keep,
a right answer no longer does what the test cases expect. The stall is measured apart from the learner's code, so an
answer that loses its session by its own mistake still fails.
"""

from __future__ import annotations

import contextlib
import itertools
import threading
import time
from collections.abc import Callable, Iterator

from labsupport.checks.child import Child, Tell
from labsupport.checks.stage import Stage

HEARTBEAT = "heartbeat"
HEARTBEATS_PER_SESSION = 12  # Each process shows this many times per session timeout that it is running.


def send_heartbeats(tell: Tell, session_timeout_s: float) -> None:
    """In a child process, start a thread that reports regularly, so that `excusing_stalls` can measure the gaps."""

    def report() -> None:
        while True:
            tell(HEARTBEAT, at=time.monotonic())
            time.sleep(session_timeout_s / HEARTBEATS_PER_SESSION)

    threading.Thread(target=report, name="heartbeats", daemon=True).start()


def is_heard_until(child: Child, moment: float) -> bool:
    """Return whether the check has read all that `child`, which sends heartbeats, reported before `moment`."""
    return child.has_ended or any(heartbeat["at"] > moment for heartbeat in child.heard(HEARTBEAT))


@contextlib.contextmanager
def excusing_stalls(stage: Stage, session_timeout_s: float, ping: Callable[[], object]) -> Iterator[None]:
    """End the check as *unknown* if it fails after a child, the check or the server has stalled.

    Args:
        stage: The check, whose drivers call `send_heartbeats`.
        session_timeout_s: Half of this counts as a stall, because a client may have been idle for the other half.
        ping: Sends a request to the server, and waits for the response.
    """
    answered_at = [time.monotonic()]
    last_running_at: dict[Child, float] = {}
    is_over = threading.Event()

    def note_running_children() -> None:
        last_running_at.update({child: time.monotonic() for child in list(stage.answer.children) if child.running})

    def watch() -> None:
        while not is_over.wait(session_timeout_s / HEARTBEATS_PER_SESSION):
            note_running_children()
            with contextlib.suppress(Exception):  # A failed request only lengthens the gap.
                ping()
                answered_at.append(time.monotonic())

    def longest_gap_s() -> float:
        note_running_children()
        series = [[*answered_at, time.monotonic()]]
        for child, running_at in list(last_running_at.items()):
            series.append([*(heartbeat["at"] for heartbeat in child.heard(HEARTBEAT)), running_at])
        return max(after - before for times in series for before, after in itertools.pairwise(times))

    watcher = threading.Thread(target=watch, name="check-stalls", daemon=True)
    watcher.start()
    try:
        yield
    except Exception:
        gap_s = longest_gap_s()
        if gap_s > session_timeout_s / 2 and not (stage.answer.not_started or stage.answer.interrupted.is_set()):
            stage.run.unknown(
                f"a process stalled for {gap_s:.1f} s, which can expire a session; the machine may be too busy, so run "
                "the check again"
            )
        raise
    finally:
        is_over.set()
        watcher.join()
