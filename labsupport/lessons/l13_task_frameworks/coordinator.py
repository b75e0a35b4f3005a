"""The check of exercise 13.2: the learner's coordinator of MapReduce, with workers of ours that are slow, and die.

A job has to end with the right counts. Where it does not, what the coordinator has sent tells why.
"""

from __future__ import annotations

import itertools
from collections import Counter
from typing import Any

from labsupport.checks.run import situation
from labsupport.checks.trial import Trial
from labsupport.lessons.l13_task_frameworks.map_reduce import PARTS, Count, Worker
from labsupport.node.contract import Node
from labsupport.node.faults import Crash, Link, Planned
from labsupport.node.trace import Event

BEGIN_S = 0.3  # workers ask before there is a job
PATIENCE_S = 30.0  # a job takes less than ten, even if a worker dies
LOST_S = 8.0  # a job takes three, and waits for two if a task is lost
IDLE_S = 1.5  # between two tasks; every half second a worker is free
AGAIN_S = 1.99  # somebody else gets a task after two seconds; the exercise says so
TOLD = 8  # of the ten times that a worker asks in a second; an answer or two may be lost
WORDS = ["ant", "bee", "cod", "dog", "eel", "fox", "gnu", "hen"]
STORY = ("task", "done", "leave", "counted", "count")  # a verdict leaves out that somebody is free


def named(event: Event) -> tuple[str, int]:
    """The step and the number of a task, or of an answer to one: maps find lists."""
    found = "map" if isinstance(event.fields.get("data"), list) else "reduce"
    return event.fields.get("step", found), event.fields.get("id", 0)


def client(texts: list[str]) -> type[Node]:
    """Somebody who has one job for the coordinator."""

    class Client(Node):
        async def on_start(self, ctx):
            await ctx.sleep(BEGIN_S)
            answer = await ctx.rpc("coordinator", Count(texts), 2 * PATIENCE_S)
            ctx.note("got", counts=answer.counts, at_s=ctx.now())

    return Client


class Coordinating(Trial):
    passed = "each word was counted once, whoever died, and however late or often a worker answered"
    before_errors = STORY

    @situation("three workers, and nothing goes wrong")
    def calm(self) -> None:
        self.job([0.5, 0.5, 0.5], texts=9)
        held: set[int] = set()
        most = 0
        for event in self.said("task", "done"):
            held ^= {event.fields["id"]}
            most = max(most, len(held))
        self.must(most > 1, "one_at_a_time", "no two workers ever had a task at the same time", "each free one has one")
        tasks = Counter(step for step, _ in {named(event) for event in self.said("task")})
        right = {"map": len(self.texts), "reduce": PARTS}
        self.must(tasks == right, "", f"the workers have got other tasks than a job has: {dict(tasks)}", right)

    @situation("one worker is slower than the others")
    def unequal(self) -> None:
        for takes_s in (0.8, 1.1, 1.5):
            self.job([0.5, 0.5, takes_s])

    @situation("every message between them comes twice")
    def doubled(self) -> None:
        self.job([0.5, 0.5, 0.5], link=Link(delay_ms=5.0, duplicate=1.0))

    @situation("a worker dies while it has a task")
    def dies(self) -> None:
        for at_s in (0.6, 1.2, 1.8, 2.4):
            self.job([0.5, 0.5, 0.5], Crash("w2", at_s, None))
            took_s = self.world.trace.notes("got")[0]["at_s"]
            what = f"one task was lost, and the job took {took_s:.0f} s"
            self.must(took_s < LOST_S, "", what, f"{LOST_S:g} s at most")
        self.job([0.5, 0.5, 0.5], Crash("w2", 0.6, None), texts=12)  # its task is overdue when the others run out
        for one, next_one in itertools.pairwise(event for event in self.said("task") if named(event)[0] == "map"):
            if (idle_s := next_one.at_s - one.at_s) > IDLE_S:
                self.reject("", "a task was overdue, and workers asked in vain", "no pause", f"{idle_s:.1f} s")

    @situation("a worker answers when somebody else has done its task")
    def straggles(self) -> None:
        for takes_s in (2.4, 3.0, 3.6, 4.2, 4.8):
            self.job([0.5, 0.5, takes_s], texts=12)

    @situation("all workers are slow")
    def all_slow(self) -> None:
        self.job([2.6, 3.1, 3.6], texts=3)
        self.job([2.6], texts=2)

    @situation("messages are lost, and workers die and start again")
    def whatever(self) -> None:
        self.job([1.2, 1.2, 1.2], Crash("w2", 0.6, None), Crash("w1", 2.45, 0.05))  # w1's task is not old by then
        for _ in range(4):
            plan = [Crash(self.random.choice(["w1", "w2", "w3"]), self.random.uniform(0, 4), 0.5) for _ in range(3)]
            self.job([0.4, 0.6, 2.5], *plan, link=Link(delay_ms=5.0, loss=0.2, duplicate=0.1))

    # -------------------------------------------------------------------------------------------- a job, and its end

    def job(self, speeds: list[float], *plan: Planned, texts: int = 6, **more: Any) -> None:
        """Let workers do a job, and reject the answer if its end is not the right one.

        Args:
            speeds: how long each worker takes for a task, in seconds.
            plan, more: as in `Trial.play`.
            texts: how many there are.
        """
        drawn = [" ".join(self.random.choices(WORDS[:texts], k=8)) for _ in range(texts - 1)]  # a part may have no word
        self.texts = [drawn[0], *drawn]  # one is there twice
        wanted = dict(sorted(Counter(" ".join(self.texts).split()).items()))
        workers = [type("Worker", (Worker,), {"takes_s": takes_s}) for takes_s in speeds]
        nodes = {"coordinator": self.kind} | {f"w{place}": kind for place, kind in enumerate(workers, 1)}
        self.play(nodes, 0.0, *plan, clients={"client": client(self.texts)}, **more)
        while not (told := self.world.trace.notes("got")) and self.world.now_s < PATIENCE_S:
            self.go_on(self.world.now_s + 1.0)
        if not told:
            self.reject(self.why_endless(), f"the job is not done after {PATIENCE_S:g} s", wanted, "no result")
        got = told[0]["counts"]
        if got != wanted:
            name = self.proved_before()
            counts = got if isinstance(got, dict) else {}
            too_often = [word for word in wanted if isinstance(counts.get(word), int) and counts[word] > wanted[word]]
            name = "" if name == "counts_twice" and not too_often else name
            self.reject(name, "the job has ended with wrong counts", wanted, got)
        self.must_wait_before_it_gives_again()
        over_s = self.world.now_s
        self.world.crash("w1")  # when it starts again, it does not know that it was sent away
        self.world.restart("w1")
        self.go_on(over_s + 1.0)
        asks = Counter(event.node for event in self.world.trace.of_kind("send") if event.at_s > over_s)
        stay = [name for name, times in sorted(asks.items()) if times >= TOLD]
        what = f"the job is done, and {', '.join(stay)} went on asking"
        self.must(not stay, "", what, "whoever asks is sent away", show=lambda event: event.at_s >= over_s)

    def must_wait_before_it_gives_again(self) -> None:
        since: dict[int, Event] = {}  # when its present holder got each task; he may be reminded of it
        for event in self.said("task"):
            before = since.get(event.fields["id"], event)
            since[event.fields["id"]] = before if (before.peer, before.fields) == (event.peer, event.fields) else event
            if before.peer != event.peer and before.fields == event.fields and event.at_s - before.at_s < AGAIN_S:
                between = self.world.trace[before.index : event.index + 1]
                name = "" if ("free", before.peer) in ((one.label, one.peer) for one in between) else "gives_it_to_all"
                what = f"{event.peer} was given a task that {before.peer} got {event.at_s - before.at_s:.1f} s before"
                self.must(False, name, what, "two seconds later", show=between.__contains__)

    def said(self, *labels: str) -> list[Event]:
        """What the coordinator has sent, or has got, of these kinds, in order."""
        events = [event for event in self.world.trace.of_kind("send", "deliver") if event.label in labels]
        return [event for event in events if (event.kind == "deliver") == (event.label == "done")]

    def why_endless(self) -> str:
        """Which mistake can be seen in a job that never ends."""
        reduced = {number for step, number in map(named, self.said("done")) if step == "reduce"}
        if self.said("leave") and len(reduced) < PARTS:  # else all was done, and only the reply is missing
            return "sends_workers_away"
        given = Counter(named(event) for event in self.said("task") if event.at_s < PATIENCE_S / 2)
        done = {event.fields["id"] for event in self.said("done")}
        lost = [number for (_, number), times in given.items() if times == 1 and number not in done]
        # Who only never reassigns has given out all other tasks of the step.
        return "never_reassigns" if lost and len(given) in (len(self.texts), len(self.texts) + PARTS) else ""

    def proved_before(self) -> str:
        """Which mistake can be seen in what the coordinator had sent and heard when the job was over, if it was."""
        over = self.world.trace.notes("got")
        over_s = over[0]["at_s"] if over else self.world.now_s
        tasks = [event for event in self.said("task") if event.at_s <= over_s]
        for event in tasks:
            data = event.fields.get("data")
            if named(event)[0] == "reduce" and isinstance(data, list) and len(data) < len(self.texts):
                heard = {named(answer) for answer in self.said("done") if answer.at_s <= event.at_s}
                if any(named(task)[0] == "map" and named(task) not in heard for task in tasks):
                    return "reduces_too_early"
        given = {named(event): (named(event)[0], str(event.fields.get("data"))) for event in tasks}
        answers = Counter(given.get(named(event), ("", "")) for event in self.said("done") if event.at_s <= over_s)
        counts_anew = len({number for _, number in given}) < len(given)
        if twice := {step for (step, data), times in answers.items() if times > max(self.texts.count(data), 1)}:
            return "takes_a_map_for_a_reduce" if counts_anew and "map" in twice else "counts_twice"
        return "done_when_handed_out" if over and set(given.values()) - answers.keys() else ""

    def reject(self, name: str, sentence: str, expected: object, got: object) -> None:
        self.must(False, name, sentence, expected, got, show=lambda event: event.label in STORY)
