"""The check of exercise 00.2: a pinger retries each ping until it is answered, and counts it once.

A duplicate response must not trigger another request. RFC 1123, section 4.2.3.1, calls that bug the "Sorcerer's
Apprentice Syndrome": https://www.rfc-editor.org/rfc/rfc1123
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
from labsupport.sim.evidence import Deadline, Last

PINGS = 5  # The pinger must complete this many pings.
RETRY_INTERVAL_S = 0.2  # The exercise requires this interval between two attempts.
TOLERANCE_S = 0.05  # A retry may be this much earlier or later than the required interval.


@message
class Ping:
    number: int


@message
class Pong:
    number: int


class Ponger(Node):
    """Reply to every ping, like the ponger in the lesson."""

    def on_ping(self, message, sender, ctx):
        ctx.reply(message, Pong(message.number))


class Pinging(Trial):
    """The test cases of exercise 00.2, which compare the pinger's pings and totals with the pongs that it received."""

    passed = f"all {PINGS} pings were retried until answered, and each was counted exactly once"
    runs = 6
    checks_intervals = True

    @situation("the network is fast and reliable", formerly="nothing gets lost, and all is quick", requirement=2)
    def reliable_network(self) -> None:
        self.simulate()

    @situation("messages are delayed", formerly="messages take their time", requirement=2)
    def delayed_messages(self) -> None:
        self.simulate(link=Link(delay_ms=180))

    @situation("messages are lost and duplicated", formerly="messages get lost, and some come twice", requirement=2)
    def lost_and_duplicated_messages(self) -> None:
        self.simulate(loss=0.3)  # Testing loss alone first tells faulty retries from mishandled duplicates.
        self.simulate(loss=0.3, duplicate=0.3)

    @situation("the network is down for 20 seconds", formerly="for twenty seconds nothing comes through", requirement=2)
    def network_outage(self) -> None:
        start_s = self.random.uniform(0.0, 0.6)  # Some pings may complete before the outage.
        self.simulate(Partition([["pinger"]], start_s, 20.0), link=Link(delay_ms=80))

    @situation("five pings are answered at once", requirement=1)
    def example(self) -> None:
        self.checks_intervals = False
        self.simulate(link=Link(delay_ms=1.0, distribution="constant"))

    @situation("messages are lost", requirement=2)
    def lost_messages(self) -> None:
        self.simulate(loss=0.3)

    @situation("the network is down for 20 seconds, and then fast", requirement=2)
    def outage_of_fast_network(self) -> None:
        self.simulate(Partition([["pinger"]], 0.0, 20.0))  # On this fast link, an outage causes no duplicates.

    def simulate(self, *plan: Partition, **network: Any) -> None:
        """Simulate a pinger and a ponger, and check each of the pinger's events in order."""
        self.awaited = 1  # This is the number of the ping in progress. All lower numbers have been answered.
        self.send_times: list[float] = []  # These are the times at which the ping in progress was sent.
        self.counted = 0
        is_duplicate = False  # This is true while the pinger is handling a duplicate pong.
        world = self.play({"pinger": self.kind, "ponger": Ponger}, 26.0, *plan, until_s=21.0, **network)
        for event in world.trace:
            if event.node != "pinger" or event.kind in ("lose", "save"):
                continue
            if event.kind == "send":
                self.check_ping(event, is_duplicate)
            elif event.kind == "note":
                self.check_total(event)
            else:
                is_duplicate = event.kind == "deliver" and event.fields["number"] < self.awaited
                if event.kind == "deliver" and not is_duplicate:
                    self.awaited += 1
                    self.send_times = []
        self.check_completed(is_duplicate)

    def check_ping(self, event: Event, is_duplicate: bool) -> None:
        """Check that a ping has the right number and is sent at the right time."""
        sent_number = event.fields.get("number")
        number = sent_number if isinstance(sent_number, int) else 0

        def require(holds: object, misconception: str, sentence: str, requirement: int = 2) -> None:
            if holds:
                return
            self.must(
                holds,
                misconception=misconception,
                sentence=f"the pinger sent {sentence}",
                show=self.evidence_for(number, event),
                about=event,
                requirement=requirement,
            )

        is_valid = event.label == "ping" and event.peer == "ponger" and number in range(1, PINGS + 1)
        invalid_ping = (
            f"{event.label}({sent_number!r}) to {event.peer}, but it may only send pings 1 to {PINGS} to the ponger"
        )
        require(is_valid, misconception="", sentence=invalid_ping, requirement=5 if self.awaited > PINGS else 1)
        send_times = self.send_times
        waited_s = event.at_s - send_times[-1] if send_times else 0.0
        if number > self.awaited:
            too_early = f"ping {number} before ping {self.awaited} was answered"
            require(
                not is_duplicate,
                misconception="counts_every_pong",
                sentence=f"{too_early}, in response to a duplicate pong",
                requirement=4,
            )
            if waited_s < RETRY_INTERVAL_S - TOLERANCE_S:
                misconception = ""  # The pinger did not wait for a timeout, so its retry logic is not the cause.
            elif len(send_times) == 1:
                misconception = "new_number_on_every_resend"
            else:
                misconception = "gives_up"
            require(
                False,
                misconception=misconception,
                sentence=f"{too_early} (attempts for ping {self.awaited}: {len(send_times)})",
                requirement=1,
            )
        require(
            not is_duplicate,
            misconception="answers_old_pongs",
            sentence=f"ping {number} in response to a duplicate pong",
            requirement=4,
        )
        # A leftover timer explains the ping only if the pinger has noticed the pong.
        has_noticed = self.counted >= number or bool(send_times)
        self.must(
            number == self.awaited or has_noticed or "msg_id" in event.fields,
            misconception="",
            sentence=f"the pinger received pong {number}, but did not count it and sent ping {number} again",
            show=self.evidence_for(number, event),
            about=Last("deliver", "pinger", until_s=event.at_s, fields={"number": number}),
            requirement=5,
        )
        misconception = "drops_late_pongs" if "msg_id" in event.fields else "resends_after_the_answer"
        require(
            number == self.awaited,
            misconception=misconception,
            sentence=f"ping {number} again after its pong had arrived",
            requirement=5,
        )
        send_times.append(event.at_s)
        if not self.checks_intervals:
            return
        wrong_interval = (
            f"ping {number} again after {waited_s:.2f} s, but the retry interval must be {RETRY_INTERVAL_S} s"
        )
        require(waited_s or len(send_times) == 1, misconception="does_not_wait", sentence=wrong_interval)
        # Each earlier ping may have left a timer running, so up to one early retry per ping is tolerated.
        require(
            len(send_times) <= PINGS + (event.at_s - send_times[0]) / (RETRY_INTERVAL_S - TOLERANCE_S),
            misconception="",
            sentence=wrong_interval,
        )
        require(waited_s < RETRY_INTERVAL_S + TOLERANCE_S, misconception="waits_too_long", sentence=wrong_interval)

    def check_total(self, event: Event) -> None:
        """Check that a total reported with `ctx.note` counts each answered ping once."""
        self.counted += event.label == "counted"
        total = event.fields.get("total")
        answered = self.awaited - 1
        self.must(
            self.counted <= answered,
            misconception="counts_every_pong",
            sentence=f"the pinger reported a total of {total} when only {answered} of its pings had been answered",
            expected=answered,
            got=total,
            show=self.evidence_for(None, event),
            about=event,
            requirement=3,
        )
        self.must(
            event.label != "counted" or total == self.counted,
            misconception="",
            sentence=f"the pinger reported total={total} when the total should have been {self.counted}",
            expected=self.counted,
            got=total,
            about=event,
            requirement=3,
        )

    def check_completed(self, is_duplicate: bool) -> None:
        """Check that all pings completed. `is_duplicate` is true if the pinger's last input was a duplicate pong."""
        send_times = self.send_times
        misconceptions = {"waits_too_long": is_duplicate, "never_resends": len(send_times) == 1, "gives_up": send_times}
        last = f", the last at {send_times[-1]:.1f} s" if send_times else ""
        self.must(
            self.awaited > PINGS,
            misconception=misconceptions,
            sentence=(
                f"ping {self.awaited} was still unanswered at the end of the run (attempts: {len(send_times)}{last})"
            ),
            show=self.evidence_for(self.awaited),
            about=["pinger", Deadline(send_times[-1] + RETRY_INTERVAL_S) if send_times else Deadline()],
            requirement=2 if send_times else 1,
        )
        self.must(
            self.counted == PINGS,
            misconception="",
            sentence=(
                f'all {PINGS} pings were answered, but the pinger reported {self.counted} with ctx.note("counted", ...)'
            ),
            expected=PINGS,
            got=self.counted,
            about=Last("deliver", "pinger"),
            requirement=3,
        )

    def evidence_for(self, number: int | None, until: Event | None = None) -> Callable[[Event], bool]:
        """Return a filter for the events of ping `number` and the ping before it, up to the event `until`.

        If `number` is None, the filter selects the events of all pings.
        """

        def is_evidence(event: Event) -> bool:
            if until is not None and event.index > until.index:
                return False
            if event.kind not in ("send", "deliver", "lose", "note"):
                return False
            return number is None or event.fields.get("number", number) in (number, number - 1)

        return is_evidence
