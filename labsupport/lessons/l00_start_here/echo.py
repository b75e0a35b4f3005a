"""Exercise 00.1, an echo: two nodes ask, and each question gets its own answer, once, and to whoever asked it.

It has its name and its form from Maelstrom's first workload:
https://github.com/jepsen-io/maelstrom/blob/main/doc/workloads.md
"""

from __future__ import annotations

import contextlib
from collections.abc import Callable

from labsupport.checkers.values import canonical
from labsupport.checks.run import situation
from labsupport.checks.trial import Trial
from labsupport.node.contract import Node
from labsupport.node.messages import message
from labsupport.node.trace import Event, brief

ANSWER_S = 1.0  # what the exercise allows


@message
class Echo:
    number: int
    payload: object
    trace_id: str = ""


@message
class EchoOk:
    number: int
    payload: object
    trace_id: str = ""


def asker(begins_s: float = 0.0, at_once: bool = False) -> type[Node]:
    """A node that asks its questions one after the other, or does not wait for the answers."""

    class Asker(Node):
        async def on_start(self, ctx):
            big = ctx.random.randrange(10**9)
            payloads = ["grüß dich, 世界", big, big, {"n": big, "list": [1, None, True]}, "", 0, [], None]
            ctx.random.shuffle(payloads)
            await ctx.sleep(begins_s)
            for number, payload in enumerate(payloads, 1):
                await ctx.sleep(ctx.random.choice([0.002, 0.2]))  # while an answer is prepared, and later
                trace_id = "" if payload == big else f"{ctx.random.randrange(16**6):06x}"  # two have none
                asking = self.ask(Echo(number, payload, trace_id), ctx)
                ctx.spawn(asking) if at_once else await asking

        async def ask(self, question, ctx):
            with contextlib.suppress(TimeoutError):  # the check has seen it on the wire
                await ctx.rpc("echo", question, ANSWER_S)

        def on_echo_ok(self, message, sender, ctx):
            """An answer that does not say what it answers."""

    return Asker


class Echoes(Trial):
    """Each answer is held against the question that it says it answers, and against the one whose fields it has."""

    passed = "each question got its own answer, once, and to whoever asked it"
    runs = 2

    @situation("one node asks, one question after the other")
    def one(self) -> None:
        self.asked_by("", ann=asker())

    @situation("two nodes ask, one after the other, and both begin with number 1")
    def alike(self) -> None:
        self.asked_by("one_number_for_all", ann=asker(), bob=asker(begins_s=10.0))

    @situation("two nodes ask many questions at once")
    def two(self) -> None:
        for answer in self.asked_by("keeps_one_question", ann=asker(at_once=True), bob=asker(at_once=True)):
            sentence = f"the answer to {answer.peer} does not say what it answers, so whoever awaits it waits on"
            says = "in_reply_to" in answer.fields
            self.must(says, "sends_instead_of_replying", sentence, "a reply", "a new message", about(answer))

    def asked_by(self, mixed_up: str, **askers: type[Node]) -> list[Event]:
        """Let nodes ask, and look at the answers; `mixed_up` names the mistake that mixes up questions only here."""
        sent = self.play({"echo": self.kind, **askers}, 22.0).trace.of_kind("send")
        questions = [event for event in sent if event.node != "echo"]
        answers = [event for event in sent if event.node == "echo"]
        firsts: dict[object, Event] = {}  # the answer that each question got first
        for answer in answers:
            ids = (answer.peer, answer.fields.get("in_reply_to"))
            asked = [one for one in questions if one.at_s <= answer.at_s]
            said = [one for one in asked if (one.node, one.fields["msg_id"]) == ids]
            same = [one for one in asked if held(one) == held(answer)]
            question = (said or same or asked)[-1]
            first = firsts.setdefault(question.message, answer)
            self.judge(question, first, answer, not same or question in same, mixed_up)
        open_ = [question for question in questions if question.message not in firsts]
        payloads = [question.fields["payload"] for question in open_]
        names = {"silent_on_nothing": not any(payloads) and len(open_) < len(questions), mixed_up: answers}
        sentence = f"{len(open_)} of {len(questions)} questions were never answered"
        got = f"nothing for the payloads {', '.join(dict.fromkeys(map(repr, payloads)))}"
        self.must(not open_, names, sentence, "an answer to each", got, about(*open_))
        return answers

    def judge(self, question: Event, first: Event, answer: Event, is_own: bool, mixed_up: str) -> None:
        """One answer; is it the first to its question, and are its fields not those of another one?"""
        asked, wanted, got = f"question {question.fields['number']} of {question.node}", question.fields, answer.fields

        def must(holds: object, misconception: str, sentence: str) -> None:
            expected, said = brief({**wanted, "type": "echo_ok"}), brief(got)
            expected, said = (expected, said) if said != expected else ("", "")  # it is not its fields that are wrong
            self.must(holds, misconception, sentence, expected, said, about(question, first, answer))

        must(answer.label == "echo_ok", "", f"{answer.peer} gets {answer.label}, and only EchoOk was asked for")
        must(question.node == answer.peer, "answers_the_wrong_sender", f"the answer to {asked} goes to {answer.peer}")
        must(is_own, mixed_up, f"the answer to {asked} has what another question held")
        must(first is answer, mixed_up or "answers_twice", f"{asked} gets a second answer")
        empty = [name for name in ("number", "trace_id") if name not in got or (wanted[name] and not got[name])]
        must(not empty, "drops_fields", f"the answer to {asked} comes without its {' and '.join(empty)}")
        same = canonical(got.get("payload")) == canonical(wanted["payload"])
        must(same, "changes_the_payload", f"{asked} does not get back the payload that it held")
        same = (got["number"], got["trace_id"]) == (wanted["number"], wanted["trace_id"])
        must(same, "", f"the answer to {asked} has other values in its fields")
        must(answer.at_s - question.at_s < ANSWER_S, "", f"{asked} is answered after more than {ANSWER_S:g} s")


def held(message: Event) -> list:
    """What a question or an answer carries."""
    return [canonical(message.fields.get(name)) for name in ("number", "payload", "trace_id")]


def about(*messages: Event) -> Callable[[Event], bool]:
    """The ways of some messages."""
    return lambda event: event.message in {message.message for message in messages}
