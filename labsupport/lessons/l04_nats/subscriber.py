"""The check of exercise 04.1: a subscriber that hears all that it should from ready() on, and leaves nothing behind.

Subjects and their wildcards: https://docs.nats.io/nats-concepts/subjects. A subscription counts when the server has
read its SUB line, which the tap can hold back.
"""

from __future__ import annotations

import asyncio
import itertools
import re
from typing import Any

from labsupport.checks.answer import Child
from labsupport.checks.child import Tell
from labsupport.checks.nats import NatsStage, obeying
from labsupport.checks.peer import Peer
from labsupport.checks.run import situation
from labsupport.checks.wire import Kind

SILENCE_S = 1.3  # longer than the one second after which nats-py's next_msg gives up by itself
BURST, LAST = 300, 10  # messages at once; and when it is told to stop
SAYS: tuple[Kind, ...] = ("other", "leave", "publish")  # all that a client can


async def run_subscriber(given: Any, tell: Tell, check: Peer, url: str, prefix: str) -> None:
    """In the child: the learner's subscriber; no message is finished while the gate is shut."""
    gate, stop = asyncio.Event(), asyncio.Event()
    gate.set()

    async def handle(message: Any) -> None:
        tell("begun", text=message.data.decode())
        await gate.wait()
        await asyncio.sleep(0.01 if stop.is_set() else 0)  # whoever does not wait for it leaves earlier
        tell("handled", text=message.data.decode())

    async with obeying(tell, check, url, stop=stop.set, shut=gate.clear, open=gate.set) as nc:
        await given.subscriber(nc, prefix, handle, lambda: tell("ready"), stop)
        tell("returned")
        await asyncio.Event().wait()


class Listening(NatsStage):
    """What is published below a prefix and beside it, and what the learner's subscriber makes of it."""

    passed = "it heard all that it should, from ready() to stop, and nothing else"

    def begin(self) -> None:
        super().begin()
        draw = self.run.random.randrange
        self.prefix, self.numbers = f"plant{draw(10, 99)}.hall{draw(10, 99)}", itertools.count(draw(100, 900))

    @situation("it says that it is ready")
    def begins(self) -> None:
        """All that it sends is held back: whoever is ready now cannot know that the server has heard of it."""
        self.worker = self._begun("your client", ("SUB", "PUB", "PING"), "ready_before_flush")
        self._must_run()
        self.command(self.worker, "flush")  # who was ready too early, but not by much, is found out later

    @situation("messages on seven subjects")
    def routing(self) -> None:
        """What the server sends it is what it subscribed to: seen on the wire, whatever it does with it."""
        aside = self.prefix.rpartition(".")[0] + ".yard.line3.alarm"
        outside = [f"{self.prefix}x.temperature", aside, self.prefix, f"other.{self.prefix}.alarm"]
        inside = [f"{self.prefix}.{tail}" for tail in ("temperature", "line3.motor.left.bearing.speed", "line3.alarm")]
        subjects = self.run.random.sample(inside + outside, 7)
        self.story(self.prefix)
        texts = {subject: self._publish(subject)[0] for subject in subjects}
        came = self._arrived()
        missed, more = [name for name in inside if name not in came], [name for name in outside if name in came]
        name = "no_wildcard" if len(missed) == len(inside) else "star_instead_of_greater"
        self.must(not missed, name, f"a message on {', '.join(missed)} never reached you", f"all below {self.prefix}")
        name = "" if more == [self.prefix] else "subscribes_to_everything"
        self.must(not more, name, f"the server sent you {', '.join(more)}", f"nothing but what is below {self.prefix}")
        self.must(len(came) == len(inside), "", "messages reached you twice")
        self._must_handle([texts[subject] for subject in subjects if subject in inside])

    @situation("nobody publishes for a moment")
    def silence(self) -> None:
        self.hears_nothing(self.worker, SILENCE_S)

    @situation("many messages at once")
    def burst(self) -> None:
        """While the first is in handle(), no other may be. Somebody else listens, too."""
        groups = [event.words[:2] for event in self.wire.events if event.name == "SUB" and len(event.words) == 3]
        for group in groups:
            self.client.subscribe(*group)
        self.story(self.prefix)
        self.command(self.worker, "shut")
        texts = self._publish(f"{self.prefix}.line3.burst") + self._publish(f"{self.prefix}.burst", BURST - 1)
        came = len(self._arrived())
        what = f"another subscriber named your queue group, and got {BURST - came} of {BURST} messages"
        self.must(came == BURST, {"joins_a_queue_group": groups}, what, "a copy of each")
        goes_on = self.happens(lambda: self._told("begun", texts))
        self.must(goes_on, "silence_ends_it", "nothing came for a while, and what comes now is not handled any more")
        for _ in range(3):  # turns of its event loop, in which a task that exists would begin
            self.command(self.worker)
        begun = len(self._told("begun", texts))
        what = f"{begun} messages were in handle() at the same time"
        self.must(begun == 1, {"handles_in_background": begun > 2}, what, "one after the other")
        self.command(self.worker, "open")
        self._must_handle(texts)

    @situation("told to stop while messages are on their way")
    def leaving(self) -> None:
        """Some have reached its client and wait for the first to be handled, some are still on the wire."""
        self.story(self.prefix)
        self.command(self.worker, "shut")
        here = self._publish(f"{self.prefix}.here", LAST)
        self.command(self.worker, "flush")
        held = self.wire.stop_at(lambda event: event.kind == "deliver")
        under_way = self._publish(f"{self.prefix}.under-way", LAST)
        self.until(lambda: held.reached, "the server to send them")
        self.wire.note("check: sets stop")
        said = len(self.said(self.worker, *SAYS))
        self.command(self.worker, "stop")
        self.within(SILENCE_S, lambda: self.worker.returned)  # the first one takes its time
        self.command(self.worker, "open")
        # Whoever asks the server for the end of it says something now; whoever does not returns.
        what = "your function to leave after stop was set"
        self.until(lambda: len(self.said(self.worker, *SAYS)) > said or self.worker.returned, what)
        held.release()
        self.until(lambda: self.worker.returned, "your function to return after stop was set")
        lost = {text for text in here + under_way if not self._told("handled", [text])}
        with_it = {*here, *self._told("begun", under_way)}
        name = "drops_backlog_on_exit" if lost & with_it else "empties_only_its_own_queue"
        what = f"stop was set, your function returned, and {len(lost)} messages that the server had sent it are lost"
        self.must(not lost, name, what, "all of them are handled first")

    @situation("it begins on a slow network")
    def slow(self) -> None:
        """Only the subscription is held back; an answer to what went ahead of it says nothing about it."""
        self.story(self.prefix, "PING", "PONG")
        quiet = self._begun("your client on a slow network", ("SUB",), "trusts_one_flush")
        self.command(quiet, "stop")
        self.until(lambda: quiet.returned, "your function to return, where no message ever came", by=quiet)

    # ---------------------------------------------------------------- what they are made of

    def _begun(self, who: str, held_back: tuple[str, ...], misconception: str) -> Child:
        """Start a subscriber; the first of these words is held back, with all behind it, until it wants an answer."""
        connected = lambda: any(event.name == "PONG" and event.who == who for event in self.wire.events)  # noqa: E731
        held = self.wire.stop_at(lambda event: event.who == who and event.name in held_back and connected())
        actor = self.connect(who, run_subscriber, prefix=self.prefix)
        asks = lambda: held.reached and re.search(b"PING|PUB", held.event.name.encode() + held.behind)  # noqa: E731
        self.happens(lambda: actor.heard("ready", "returned") or asks(), by=actor)
        self.command(actor)  # what it does without waiting it has done now
        what = "you called ready() while the server had not yet heard of your subscription"
        early = actor.heard("ready")
        self.must(not early, misconception, what, "ready() after the answer to a ping that followed the subscription")
        held.release()
        self.until(lambda: actor.heard("ready", "returned"), "your function to call ready()", by=actor)
        return actor

    def _must_run(self) -> None:
        what = "your function returned although stop was not set: its process ends, and nobody listens any more"
        self.must(not self.worker.returned, "returns_before_stop", what)

    def _publish(self, subject: str, count: int = 1) -> list[str]:
        texts = [str(next(self.numbers)) for _ in range(count)]
        self.wire.note(f"publisher: {subject} {texts[0]}" + (f" to {texts[-1]}" if count > 1 else ""))
        self.send(subject, *(text.encode() for text in texts))
        return texts

    def _arrived(self) -> list[str]:
        """The subjects of all messages that the server has for it, when it has them."""
        self.command(self.worker, "flush")
        return [event.words[0] for event in self.events if event.kind == "deliver"]

    def _told(self, word: str, texts: list[str]) -> list[str]:
        """Which of them were "begun", or "handled", before its function returned: then its process would have ended."""
        in_time = itertools.takewhile(lambda event: event["event"] != "returned", self.worker.heard(word, "returned"))
        return [event["text"] for event in in_time if event["text"] in texts]

    def _must_handle(self, texts: list[str]) -> None:
        """All that has reached its client is handed over, in its order."""
        self.happens(lambda: len(self._told("handled", texts)) >= len(texts) or self.worker.returned)
        self._must_run()
        what = f"{len(texts)} messages reached you, and were not handed to handle() once each, in their order"
        handled = self._told("handled", texts)
        self.must(handled == texts, "", what, " ".join(texts), " ".join(handled))
