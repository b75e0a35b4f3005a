"""Choose the next event of a `ByHand` simulation automatically, as a fast and reliable network would."""

from __future__ import annotations

from labsupport.node.runner import SECOND
from labsupport.sim.by_hand import ByHand, Choice
from labsupport.sim.steps import RunStep, Steps


def next_choice(hand: ByHand) -> Choice | None:
    """Return the event that would happen next in the simulation `hand` if no more faults were injected. Return None if
    no event is left.

    Messages arrive in the order in which they were sent, and are lost if their receiver is down. When no message is in
    flight, time advances to the earliest timer, timeout or end of a sleep.
    """
    choices = [choice for choice in hand.choices if not choice.then and not choice.step.again]
    oldest_message = next(iter(hand.world.pending), None)
    if oldest_message is not None:
        # Take the first choice that concerns the oldest message. It is normally the delivery, because `choices` lists
        # deliveries before losses. If the receiver is down, the only such choice is to lose the message.
        return next((choice for choice in choices if choice.step.number == oldest_message), None)
    waiting = [choice for choice in choices if choice.step.kind in ("timer", "timeout", "wake")]
    return min(waiting, key=lambda choice: _due_us(hand.world, choice.step), default=None)


def _due_us(world: Steps, step: RunStep) -> float:
    """Return the time at which a timer, a timeout or a sleep is due."""
    host = world.hosts[step.node]
    if step.kind == "timer":
        return host.timers[step.detail]
    events = [(at_us, kind, detail) for at_us, kind, node, detail in world.records if node == step.node]
    if step.kind == "timeout":
        wait = next(wait for wait in host.waits.values() if (wait.wait_peer, wait.wait_type) == step.detail)
        started_us = max(at_us for at_us, kind, envelope in events if kind == "send" and envelope[5] == wait.wait_id)
    else:
        # The trace does not record when a sleep begins. Assume that it began at the node's latest start or wake-up.
        wait = next(wait for wait in host.waits.values() if not wait.wait_peer)
        started_us = max(at_us for at_us, kind, _ in events if kind in ("start", "restart", "wake"))
    return started_us + wait.wait_s * SECOND
