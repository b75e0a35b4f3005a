"""Compare a client's suspicions with the time at which its server really crashed."""

from __future__ import annotations

import math
from collections.abc import Iterator

from labsupport.errors import LearnerError
from labsupport.sim.world import World
from labsupport.view.cards import Card
from labsupport.view.diagrams.suspicion_picture import SuspicionPicture


def _timely_replies_s(world: World, server: str) -> Iterator[float]:
    """Yield the times of the replies for which the client was still waiting. It never sees the others."""
    awaited = None
    for event in world.trace.of_kind("send", "timeout", "deliver"):
        if event.peer == server:
            body = event.body or {}
            if event.kind != "deliver":
                awaited = body.get("msg_id")
            elif body.get("in_reply_to") == awaited:
                yield event.at_s


def suspicions(world: World) -> tuple[Card, dict[str, float]]:
    """Judge the notes "timeout" and "suspect" of a run in which a server crashed.

    Args:
        world: The finished run.

    Returns:
        A timeline and two readings, as `Sliders` takes them: the suspicions before the crash, and the time from the
        server's last reply to the first suspicion after the crash, which is infinite if there was none.

    Raises:
        LearnerError: No node has crashed.

    >>> from labsupport import Crash, Faults, Node, World
    >>> from labsupport.lessons.l01_why_distributed.suspicions import suspicions
    >>> world = World(Node, faults=Faults(plan=[Crash("n2", at_s=1)]))
    >>> world.run(until_s=2)
    >>> suspicions(world)[1]
    {'false positives': 0, 'ms to detect': inf}
    """
    trace = world.trace
    crash = next(iter(trace.of_kind("crash")), None)
    if crash is None:
        raise LearnerError("No node has crashed in this run.", do="plan a Crash, and run the world beyond its time")
    crash_s = crash.at_s
    suspected_s = [note["at_s"] for note in trace.notes("suspect")]
    mistaken_s = [time_s for time_s in suspected_s if time_s < crash_s]
    detected_s = suspected_s[len(mistaken_s) :][:1]
    timeouts_s = [note["at_s"] for note in trace.notes("timeout")]
    times_s = {"timeouts": timeouts_s, "false positives": mistaken_s, "detection": detected_s}
    delay_ms = math.inf
    if detected_s:
        # Measured from the crash, a detector would look faster whenever a timeout happened to be running already.
        replies_s = _timely_replies_s(world, crash.node)
        last_reply_s = max((time_s for time_s in replies_s if time_s < detected_s[0]), default=crash_s)
        delay_ms = round(1000 * (detected_s[0] - last_reply_s))
    picture = SuspicionPicture(times_s, crash_s, world.now_s)
    return picture, {"false positives": len(mistaken_s), "ms to detect": delay_ms}
