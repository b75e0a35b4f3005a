"""Exercise 00.2, a pinger that asks until it is answered.

What RFC 1123, section 4.2.3.1, says of resending holds for it: a late answer to an old question must not set off
another question ("Sorcerer's Apprentice Syndrome"). https://www.rfc-editor.org/rfc/rfc1123
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from labsupport.checks.run import situation
from labsupport.checks.trial import Trial
from labsupport.node.contract import Node
from labsupport.node.faults import Link, Partition
from labsupport.node.messages import message
from labsupport.node.trace import Event

PINGS = 5  # numbers that the pinger is to ask for
AGAIN_S, SLACK_S = 0.2, 0.05  # how long it waits for an answer, and what is no matter of rounding


@message
class Ping:
    number: int


@message
class Pong:
    number: int


class Ponger(Node):
    """Answers each ping, as the lesson's does."""

    def on_ping(self, message, sender, ctx):
        ctx.reply(message, Pong(message.number))


class Pinging(Trial):
    """What the pinger sends and counts is held against the pongs that have come to it."""

    passed = f"{PINGS} pings, each asked until it was answered and counted once"
    runs = 6

    @situation("nothing gets lost, and all is quick")
    def calm(self) -> None:
        self.watch()

    @situation("messages take their time")
    def slow(self) -> None:
        self.watch(link=Link(delay_ms=180))

    @situation("messages get lost, and some come twice")
    def lossy(self) -> None:
        self.watch(loss=0.3)  # with hardly an old pong: whoever falls silent here does so by itself
        self.watch(loss=0.3, duplicate=0.3)

    @situation("for twenty seconds nothing comes through")
    def cut(self) -> None:
        begins_s = self.random.uniform(0.0, 0.6)  # with some of the five answered
        self.watch(Partition([["pinger"]], begins_s, 20.0), link=Link(delay_ms=80))

    def watch(self, *plan: Partition, **network: Any) -> None:
        """Play a pinger and a ponger, and follow the pinger event by event."""
        self.awaited = 1  # all numbers below it are answered, and none above it may go out
        self.times: list[float] = []  # when it was pinged
        self.counted = 0
        stale = False  # whether the pinger now reacts to a pong that can tell it nothing new
        world = self.play({"pinger": self.kind, "ponger": Ponger}, 26.0, *plan, until_s=21.0, **network)
        for event in world.trace:
            if event.node != "pinger" or event.kind in ("lose", "save"):
                continue
            if event.kind == "send":
                self.sends(event, stale)
            elif event.kind == "note":
                self.notes(event)
            else:
                stale = event.kind == "deliver" and event.fields["number"] < self.awaited
                if event.kind == "deliver" and not stale:
                    self.awaited += 1
                    self.times = []
        self.is_done(stale)

    def sends(self, event: Event, stale: bool) -> None:
        """A ping goes out: is it its turn?"""
        said = event.fields.get("number")
        number = said if isinstance(said, int) else 0

        def must(holds: object, misconception: str, sentence: str) -> None:
            self.must(holds, misconception, f"ping {number} goes out {sentence}", show=self.about(number, event))

        asked_for = event.label == "ping" and event.peer == "ponger" and number in range(1, PINGS + 1)
        what = f"as {event.label}({said!r}) to {event.peer}; asked for are pings 1 to {PINGS} to the ponger"
        must(asked_for, "", what)
        times = self.times
        waited_s = event.at_s - times[-1] if times else 0.0
        if number > self.awaited:
            must(not stale, "counts_every_pong", f"after an old pong, and ping {self.awaited} is not answered yet")
            at_once = waited_s < AGAIN_S - SLACK_S
            name = "" if at_once else "new_number_on_every_resend" if len(times) == 1 else "gives_up"
            must(False, name, f"and ping {self.awaited}, which went out {len(times)} time(s), is not answered yet")
        must(not stale, "answers_old_pongs", "once more because an old pong has come")
        name = "drops_late_pongs" if "msg_id" in event.fields else "resends_after_the_answer"
        must(number == self.awaited, name, "again; its pong has come before")
        times.append(event.at_s)
        again = f"again {waited_s:.2f} s after the last time; {AGAIN_S} s were agreed"
        must(waited_s or len(times) == 1, "does_not_wait", again)
        # A timer that is left over from an earlier number may go off early, once for each of them.
        must(len(times) <= PINGS + (event.at_s - times[0]) / (AGAIN_S - SLACK_S), "", again)
        must(waited_s < AGAIN_S + SLACK_S, "waits_too_long", again)

    def notes(self, event: Event) -> None:
        """The pinger counts."""
        self.counted += event.label == "counted"
        total, answered = event.fields.get("total"), self.awaited - 1
        sentence = f"it has counted {total}; pings that were answered: {answered}"
        self.must(self.counted <= answered, "counts_every_pong", sentence, answered, total, self.about(None, event))
        sentence = f"its count number {self.counted} says total={total}"
        self.must(event.label != "counted" or total == self.counted, "", sentence, self.counted, total)

    def is_done(self, stale: bool) -> None:
        """All is well again, and has been for long; `stale`: an old pong was the last thing that the pinger noticed."""
        times = self.times
        names = {"waits_too_long": stale, "never_resends": len(times) == 1, "gives_up": times}
        last = f", the last time at {times[-1]:.1f} s" if times else ""
        sentence = f"ping {self.awaited} went out {len(times)} time(s){last}, and has no answer"
        self.must(self.awaited > PINGS, names, sentence, show=self.about(self.awaited))
        sentence = f'all pings were answered, and {self.counted} counted with ctx.note("counted", total=…)'
        self.must(self.counted == PINGS, "", sentence, PINGS, self.counted)

    def about(self, number: int | None, until: Event | None = None) -> Callable[[Event], bool]:
        """What concerns a number, up to some event; everything for no number."""
        return lambda event: (
            (until is None or event.index <= until.index)
            and event.kind in ("send", "deliver", "lose", "note")
            and (number is None or event.fields.get("number", number) in (number, number - 1))
        )
