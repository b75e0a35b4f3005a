"""Check exercise 13.2: the learner's MapReduce coordinator must finish a job despite slow and crashing workers.

If a job does not end with the correct counts, the messages that the coordinator sent are used to diagnose the mistake.
"""

from __future__ import annotations

import contextlib
import itertools
from collections import Counter
from collections.abc import Callable
from typing import Any

from labsupport.checks.run import Cited, Named, situation
from labsupport.checks.trial import Trial
from labsupport.lessons.l13_task_frameworks.map_reduce import PARTS, Count, Task, Worker, reduce_words
from labsupport.node.contract import Node
from labsupport.node.faults import Crash, Link, Partition, Planned
from labsupport.node.runner import Context
from labsupport.node.trace import Event
from labsupport.sim.evidence import About, Deadline, Last

SUBMIT_AT_S = 0.3  # The job arrives after the workers have started to ask for tasks.
JOB_TIMEOUT_S = 30.0  # A job takes less than ten seconds, even if a worker crashes.
MAX_JOB_S = 8.0  # A job takes three seconds, plus a timeout of two seconds if a task is lost.
MAX_IDLE_S = 1.5  # This is the longest allowed gap between assignments. A worker becomes idle every half second.
MIN_REASSIGN_S = 1.99  # The exercise allows a task to be reassigned after two seconds.
MAX_IGNORED_REQUESTS = (
    7  # An idle worker sends ten requests per second. More ignored ones than this mean it gets no Leave.
)
EXAMPLE = ["a rose is a rose", "is it a rose"]
OTHER_TEXTS = ["a rose is a rose", "it is a rose it is"]
WORDS = ["ant", "bee", "cod", "dog", "eel", "fox", "gnu", "hen"]
EVIDENCE_LABELS = ("task", "done", "leave", "counted", "count")  # Verdicts omit the many Free messages.


def task_key(event: Event) -> tuple[str, int]:
    """Return the step and ID of a task or a result. A map result is recognized by being a list."""
    found = "map" if isinstance(event.fields.get("data"), list) else "reduce"
    return event.fields.get("step", found), event.fields.get("id", 0)


def client(texts: list[str]) -> type[Node]:
    """Return a client that submits one job to the coordinator."""

    class Client(Node):
        async def on_start(self, ctx):
            await ctx.sleep(SUBMIT_AT_S)
            answer = await ctx.rpc("coordinator", Count(texts), 2 * JOB_TIMEOUT_S)
            ctx.note("got", counts=answer.counts, at_s=ctx.now())

    return Client


class ObservedWorker(Worker):
    """A worker that notes each task that it starts, as opposed to those that it ignores while it is busy."""

    async def on_task(self, message: Task, sender: str, ctx: Context) -> None:
        if not self.busy:
            ctx.note("started", step=message.step, data=message.data)
        await super().on_task(message, sender, ctx)


class Coordinating(Trial):
    """Run word counts with the learner's coordinator and the course's workers."""

    passed = "every word was counted once despite crashed workers and late, lost or duplicated messages"
    before_errors = EVIDENCE_LABELS

    @situation("three workers run without faults", formerly="three workers, and nothing goes wrong", requirement=1)
    def no_faults(self) -> None:
        self.run_job([0.5, 0.5, 0.5], texts=9)
        held: set[int] = set()
        most = 0
        for event in self.messages("task", "done"):
            held ^= {event.fields["id"]}
            most = max(most, len(held))
        self.must(
            most > 1,
            misconception="one_at_a_time",
            sentence="the coordinator never had two tasks in progress at the same time",
            expected="every idle worker gets a task",
            about=["coordinator", Deadline(self.world.trace.notes("got")[0]["at_s"])],
            requirement=2,
        )
        tasks = Counter(step for step, _ in {task_key(event) for event in self.messages("task")})
        right = {"map": len(self.texts), "reduce": PARTS}
        what = f"the job needs {len(self.texts)} map tasks and {PARTS} reduce tasks, but different tasks were assigned"
        self.must(
            tasks == right,
            misconception="",
            sentence=what,
            expected=right,
            got=dict(tasks),
            about=Last("send", "coordinator", peer="client"),
        )

    @situation("one worker is slower than the others", requirement=1)
    def one_slow_worker(self) -> None:
        for takes_s in (0.8, 1.1, 1.5):
            self.run_job([0.5, 0.5, takes_s])

    @situation("every message is duplicated", formerly="every message between them comes twice", requirement=4)
    def messages_duplicated(self) -> None:
        self.run_job([0.5, 0.5, 0.5], link=Link(delay_ms=5.0, duplicate=1.0))

    @situation("a worker crashes during a task", formerly="a worker dies while it has a task", requirement=2)
    def worker_crashes(self) -> None:
        for at_s in (0.6, 1.2, 1.8, 2.4):
            self.run_job([0.5, 0.5, 0.5], Crash("w2", at_s, None))
            took_s = self.world.trace.notes("got")[0]["at_s"]
            self.must(
                took_s < MAX_JOB_S,
                misconception="",
                sentence=f"the job took {took_s:.1f} s because the crashed worker's task was not reassigned promptly",
                expected=f"less than {MAX_JOB_S:g} s",
                about=["coordinator", Last("crash", "w2"), Deadline(MAX_JOB_S)],
            )
        # With this many texts, the lost task is overdue by the time all other map tasks have been assigned.
        self.run_job([0.5, 0.5, 0.5], Crash("w2", 0.6, None), texts=12)
        for one, next_one in itertools.pairwise(
            event for event in self.messages("task") if task_key(event)[0] == "map"
        ):
            if (idle_s := next_one.at_s - one.at_s) > MAX_IDLE_S:
                what = f"no task was assigned for {idle_s:.1f} s although a task was overdue and workers were idle"
                self.reject(
                    misconception="",
                    sentence=what,
                    expected="an overdue task is reassigned immediately",
                    got=f"a gap of {idle_s:.1f} s",
                    about=["coordinator", Deadline(one.at_s + MAX_IDLE_S)],
                    requirement=2,
                )

    @situation(
        "a straggler's result arrives after its task was reassigned",
        formerly="a worker answers when somebody else has done its task",
        requirement=4,
    )
    def straggler_responds_late(self) -> None:
        for takes_s in (2.4, 3.0, 3.6, 4.2, 4.8):
            self.run_job([0.5, 0.5, takes_s], texts=12)

    @situation("all workers are slow", requirement=4)
    def all_workers_slow(self) -> None:
        self.run_job([2.6, 3.1, 3.6], texts=3)
        self.run_job([2.6], texts=2)

    @situation(
        "messages are lost, and workers crash and restart",
        formerly="messages are lost, and workers die and start again",
        requirement=2,
    )
    def message_loss_and_restarts(self) -> None:
        # The task that w1 holds is not yet overdue when w1 restarts.
        self.run_job([1.2, 1.2, 1.2], Crash("w2", 0.6, None), Crash("w1", 2.45, 0.05))
        for _ in range(4):
            plan = [Crash(self.random.choice(["w1", "w2", "w3"]), self.random.uniform(0, 4), 0.5) for _ in range(3)]
            self.run_job([0.4, 0.6, 2.5], *plan, link=Link(delay_ms=5.0, loss=0.2, duplicate=0.1))

    @situation("all messages to the workers are lost for 18 seconds", requirement=2)
    def long_outage(self) -> None:
        """Each map task is assigned about nine times before a worker receives it."""
        self.run_job([0.5, 0.5, 0.5], Partition([["coordinator"]], SUBMIT_AT_S, 18.0, one_way=True), texts=3)
        self.must_dismiss()

    @situation("the example's map tasks are assigned", requirement="the texts are mapped")
    def example_is_mapped(self) -> None:
        def missing() -> list[str]:
            return [f"the text {text!r}" for text in EXAMPLE if text not in self.started("map")]

        self.run_until_started("map", EXAMPLE, missing)

    @situation("the example's reduce tasks are assigned", requirement="the partitions are reduced")
    def example_is_reduced(self) -> None:
        def missing() -> list[str]:
            totals: list[tuple[str, int]] = []
            for data in self.started("reduce"):
                with contextlib.suppress(TypeError):  # The worker reports malformed data itself.
                    totals += reduce_words(data).items()
            wanted = Counter(" ".join(self.texts).split())
            return [f"all the counts of {word!r}" for word, count in wanted.items() if (word, count) not in totals]

        for texts in (EXAMPLE, OTHER_TEXTS):
            self.run_until_started("reduce", texts, missing)

    @situation("the example's words are counted", requirement=1)
    def example_is_counted(self) -> None:
        self.run_job([0.5, 0.5, 0.5], texts=EXAMPLE)

    @situation("workers ask for tasks after the job has finished", requirement=5)
    def workers_are_dismissed(self) -> None:
        self.run_job([0.5, 0.5, 0.5], texts=2)
        self.must_dismiss()
        self.run_job([0.5, 0.5, 3.6], texts=3, link=Link(delay_ms=5.0, duplicate=1.0))
        self.must_dismiss()
        self.run_job([0.4, 0.6, 2.5], Crash("w2", 0.6, None), link=Link(delay_ms=5.0, loss=0.2))
        self.must_dismiss()

    # -------------------------------------------------------------------------------------------- running a job

    def run_until_started(self, step: str, texts: list[str], missing: Callable[[], list[str]]) -> None:
        """Run a job until the tasks of `step` have started, because the answer may not handle their results yet.

        `missing` describes the inputs for which no task has started.
        """
        self.texts = texts
        nodes = {"coordinator": self.kind, "w1": ObservedWorker, "w2": ObservedWorker, "w3": ObservedWorker}
        self.play(nodes, 0.0, clients={"client": client(texts)})
        while missing() and self.world.now_s < MAX_JOB_S:
            self.go_on(self.world.now_s + Worker.takes_s / 2)
        self.must_not_reassign_early()
        if inputs := missing():
            self.reject(
                misconception={
                    "reduces_too_early": step == "reduce" and self.proved_before() == "reduces_too_early",
                    "sends_workers_away": self.messages("leave") and not self.messages("counted"),
                },
                sentence=f"no idle worker received a {step} task with {inputs[0]}",
                expected=texts if step == "map" else "one task per partition, such as [{'a': 2}, {'a': 1}]",
                got=self.started(step) or f"no {step} task",
                about=["coordinator", Deadline()],
                requirement="",
            )

    def started(self, step: str) -> list[Any]:
        """Return the data of each task of `step` that an `ObservedWorker` has started."""
        return [note["data"] for note in self.world.trace.notes("started") if note["step"] == step]

    def run_job(self, speeds: list[float], *plan: Planned, texts: int | list[str] = 6, **more: Any) -> None:
        """Run one job, and reject the answer unless the job ends correctly.

        Args:
            speeds: Each worker's time per task, in seconds.
            plan, more: See `Trial.play`.
            texts: The job's texts, or the number of texts to generate.
        """
        if isinstance(texts, int):
            # With few texts there are few distinct words, so a partition may be empty.
            drawn = [" ".join(self.random.choices(WORDS[:texts], k=8)) for _ in range(texts - 1)]
            texts = [drawn[0], *drawn]  # The first text occurs twice.
        self.texts = texts
        wanted = dict(sorted(Counter(" ".join(self.texts).split()).items()))
        workers = [type("Worker", (Worker,), {"takes_s": takes_s}) for takes_s in speeds]
        nodes = {"coordinator": self.kind} | {f"w{place}": kind for place, kind in enumerate(workers, 1)}
        self.play(nodes, 0.0, *plan, clients={"client": client(self.texts)}, **more)
        while not (results := self.world.trace.notes("got")) and self.world.now_s < JOB_TIMEOUT_S:
            self.go_on(self.world.now_s + 1.0)
        if not results:
            self.reject(
                misconception=self.diagnose_timeout(has_faults=bool(plan or more)),
                sentence=f"the client had no reply after {JOB_TIMEOUT_S:g} s",
                expected=wanted,
                got="no reply",
                about=["coordinator", Deadline()],
                requirement=1,
            )
        got = results[0]["counts"]
        if got != wanted:
            name = self.proved_before()
            counts = got if isinstance(got, dict) else {}
            too_often = [word for word in wanted if isinstance(counts.get(word), int) and counts[word] > wanted[word]]
            if name == "counts_twice" and not too_often:
                name = ""
            self.reject(
                misconception=name,
                sentence="the coordinator replied with incorrect word counts",
                expected=wanted,
                got=got,
                about=Last("send", "coordinator", peer="client"),
                requirement=1,
            )
        self.must_not_reassign_early()
        self.must_not_dismiss_early()
        self.over_s = self.world.now_s
        # A restarted worker has forgotten any earlier Leave, so it asks again.
        self.world.crash("w1")
        self.world.restart("w1")
        self.go_on(self.over_s + 1.0)

    def must_dismiss(self) -> None:
        """Require that the coordinator sent Leave to the workers that asked for a task after the last job."""
        over_s = self.over_s
        events = [event for event in self.world.trace.of_kind("send", "lose") if event.at_s > over_s]
        for worker in ("w1", "w2", "w3"):
            requests = sum(event.kind == "send" and event.node == worker for event in events)
            # A lost Free or Leave makes the worker ask once more, which is not the coordinator's fault.
            lost = sum(event.kind == "lose" and worker in (event.node, event.peer) for event in events)
            self.must(
                requests - lost <= MAX_IGNORED_REQUESTS,
                misconception="",
                sentence=f"{worker} kept asking for a task after the job had finished, because it received no Leave",
                expected="Leave in response to every Free",
                show=lambda event: event.at_s >= over_s,
                about=Last("deliver", "coordinator", peer=worker),
                requirement=5,
            )

    def must_not_dismiss_early(self) -> None:
        """Require that no Leave is sent while the client still waits and a result of a reduce task is missing."""
        reduced = set()
        for event in self.messages("done", "leave", "counted"):
            if event.label == "done" and task_key(event)[0] == "reduce":
                reduced.add(task_key(event))
            if event.label == "counted" or len(reduced) >= PARTS:
                return
            if event.label == "leave":
                self.reject(
                    misconception="sends_workers_away",
                    sentence=f"the coordinator sent Leave to {event.peer} before the job had finished",
                    expected=f"Leave after all {PARTS} reduce results",
                    got=f"Leave after {len(reduced)}",
                    about=event,
                    requirement=5,
                )

    def must_not_reassign_early(self) -> None:
        """Require that no task is assigned to a different worker before it is overdue."""
        # This maps each task to its current assignment. Resending a task to the same worker does not restart its timer.
        since: dict[int, Event] = {}
        for event in self.messages("task"):
            before = since.get(event.fields["id"], event)
            since[event.fields["id"]] = before if (before.peer, before.fields) == (event.peer, event.fields) else event
            if (
                before.peer != event.peer
                and before.fields == event.fields
                and event.at_s - before.at_s < MIN_REASSIGN_S
            ):
                between = self.world.trace[before.index : event.index + 1]
                name = "" if ("free", before.peer) in ((one.label, one.peer) for one in between) else "gives_it_to_all"
                elapsed_s = event.at_s - before.at_s
                what = f"a task was reassigned to {event.peer} only {elapsed_s:.2f} s after {before.peer} was given it"
                self.must(
                    False,
                    misconception=name,
                    sentence=what,
                    expected="at least 2 s",
                    got=f"{elapsed_s:.2f} s",
                    show=between.__contains__,
                    about=[before, event],
                    requirement=3,
                )

    def messages(self, *labels: str) -> list[Event]:
        """Return the events for these message types in order: deliveries for `Done`, and sends for the others."""
        events = [event for event in self.world.trace.of_kind("send", "deliver") if event.label in labels]
        return [event for event in events if (event.kind == "deliver") == (event.label == "done")]

    def diagnose_timeout(self, has_faults: bool) -> str:
        """Return the misconception, if any, that explains why the job never finished."""
        reduced = {number for step, number in map(task_key, self.messages("done")) if step == "reduce"}
        if self.messages("leave") and len(reduced) < PARTS:  # Otherwise only the reply is missing.
            return "sends_workers_away"
        if not has_faults:
            return ""
        given = Counter(task_key(event) for event in self.messages("task") if event.at_s < JOB_TIMEOUT_S / 2)
        done = {event.fields["id"] for event in self.messages("done")}
        lost = [number for (_, number), times in given.items() if times == 1 and number not in done]
        # If a missing reassignment is the only mistake, all other tasks of the phase have been assigned.
        return "never_reassigns" if lost and len(given) in (len(self.texts), len(self.texts) + PARTS) else ""

    def proved_before(self) -> str:
        """Return the misconception, if any, that the coordinator's messages up to the end of the job prove."""
        over = self.world.trace.notes("got")
        over_s = over[0]["at_s"] if over else self.world.now_s
        tasks = [event for event in self.messages("task") if event.at_s <= over_s]
        for event in tasks:
            data = event.fields.get("data")
            if task_key(event)[0] == "reduce" and isinstance(data, list) and len(data) < len(self.texts):
                heard = {task_key(answer) for answer in self.messages("done") if answer.at_s <= event.at_s}
                if any(task_key(task)[0] == "map" and task_key(task) not in heard for task in tasks):
                    return "reduces_too_early"
        given = {task_key(event): (task_key(event)[0], str(event.fields.get("data"))) for event in tasks}
        answers = Counter(
            given.get(task_key(event), ("", "")) for event in self.messages("done") if event.at_s <= over_s
        )
        counts_anew = len({number for _, number in given}) < len(given)
        if twice := {step for (step, data), times in answers.items() if times > max(self.texts.count(data), 1)}:
            return "takes_a_map_for_a_reduce" if counts_anew and "map" in twice else "counts_twice"
        return "done_when_handed_out" if over and set(given.values()) - answers.keys() else ""

    def reject(
        self, misconception: Named, sentence: str, expected: object, got: object, about: About, requirement: Cited
    ) -> None:
        """Fail the answer, and omit the workers' frequent `Free` messages from the evidence."""
        self.must(
            False,
            misconception=misconception,
            sentence=sentence,
            expected=expected,
            got=got,
            show=lambda event: event.label in EVIDENCE_LABELS,
            about=about,
            requirement=requirement,
        )
