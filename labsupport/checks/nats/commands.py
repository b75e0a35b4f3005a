"""Start child processes that use NATS, and send commands to their event loops.

This code runs in the check's process. The child's side is in `driver`.
"""

from __future__ import annotations

import contextlib
from collections.abc import Callable
from concurrent.futures import Future
from typing import Any

from labsupport.checks.run import Misconception
from labsupport.checks.stage import Stage
from labsupport.observe.child import Child, ChildEnded
from labsupport.observe.child.clock import MUCH_LATER_S
from labsupport.observe.child.peer import Peer

IDLE_TIMEOUTS = 24  # This many timeouts in a row exceed a usual limit on empty polls.
EXIT_S = 0.1  # A function that a timeout has ended returns within this time.
# These notes describe the commands that affect the learner's code.
COMMAND_NOTES = {
    "shut": "check: blocks the processing of messages in {}",
    "open": "check: lets the processing of messages in {} continue",
}


def is_obeyed(order: Future) -> bool:
    """Return whether the future `order`, which tracks a command sent to a child process, has completed successfully.

    If the command raised an exception, the `Stage` object reports it.
    """
    return order.done() and not order.exception()


class NatsDrivers:
    """A helper that starts child processes with a NATS connection, and sends them commands (see `obeying`).

    Args:
        stage: The check that owns the processes.
        url: The server's URL.
        blocked_loop: The misconception to report if the learner's code blocks the event loop.

    Attributes:
        is_flushing: Whether a command is running whose PING messages are not the learner's.
    """

    is_flushing = False

    def __init__(self, stage: Stage, url: str, blocked_loop: Misconception = "") -> None:
        self.url = url
        self._stage = stage
        self._blocked_loop = blocked_loop
        self._peers: dict[Child, Peer] = {}

    def connect(self, who: str, driver: Callable[..., Any], **args: Any) -> Child:
        """Start a child process that calls `driver` with a `url` argument. That URL reaches NATS via the wiretap."""
        url = self._stage.wire.relay(self.url, who)
        child, peer = self._stage.launch_peer(who, driver, url=url, **args)
        self._peers[child] = peer
        return child

    def order(self, actor: Child, do: str, *arguments: Any) -> Future:
        """Send the command `do` to the child process `actor` without waiting, and return a future for its result."""
        return self._peers[actor].ask(do, *arguments)

    def command(self, actor: Child, do: str = "turn", *arguments: Any) -> Any:
        """Run the command `do` in the child process `actor`, and return its result.

        The command must be quick. If it times out, the learner's answer fails for blocking the event loop.
        Afterward, the check has seen everything that `actor` had sent before the result.
        """
        if do in COMMAND_NOTES:
            self._stage.wire.show(COMMAND_NOTES[do].format(self._stage._names[actor]))
        self.is_flushing |= do == "flush"
        future = self.order(actor, do, *arguments)
        if not self._stage.happens(lambda: is_obeyed(future), by=actor):
            stack = actor.where()
            self._stage.must(
                False,
                misconception={self._blocked_loop: stack},
                sentence="your code blocked the event loop, so no other task in its process could run",
                expected="the code waits with await",
                got="a blocking call",
                evidence=stack,
                at=actor,
            )
        actor.sync()
        self.is_flushing = False
        return future.result()

    def skip(self, actor: Child, seconds: float, *, times: int = 1, despite_requests: bool = False) -> None:
        """Simulate a long wait by moving the clocks of the process `actor` forward. See `driver.skip`."""
        repeated = f", {times} times in a row" if times > 1 else ""
        self._stage.wire.show(
            f"check: moves the clock of {self._stage._names[actor]} forward by {seconds:,.10g} s{repeated}"
        )
        self.is_flushing = not despite_requests
        self.command(actor, "skip", seconds, times, despite_requests)

    def must_outlast_idle_hour(self, actor: Child, misconception: Misconception) -> None:
        """Let a series of timeouts expire in the process `actor`, and require it to keep running."""
        with contextlib.suppress(ChildEnded):  # `hears_nothing` explains an exit.
            self.skip(actor, MUCH_LATER_S / IDLE_TIMEOUTS, times=IDLE_TIMEOUTS)
        self._stage.hears_nothing(actor, EXIT_S, misconception=misconception)

    def callback_errors(self) -> list[str]:
        """Return the errors that nats-py has reported outside the learner's code, without repetitions."""
        errors = [event["error"] for actor in self._peers for event in actor.heard("complained")]
        return [f"the NATS client reported {error}" for error in dict.fromkeys(errors)]
