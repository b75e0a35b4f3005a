"""Write a check that tests a learner's `Node` class in the simulator.

A check is a subclass of `Trial` with one `@situation` method per test case:

    class Counting(Trial):
        passed = "every node returned the sum of all additions"

        @situation("one node is updated, and another is read")
        def read_from_other_node(self) -> None:
            history = self.ask("g-counter", 2, [(1.0, "n1", Step("add", value=1)), (3.0, "n2", Step("read"))])
            result = history[-1].result
            self.must(result == 1, misconception="counts_for_itself", sentence=f"n2 returned {result}")

        @situation("a node is partitioned and then reconnects")
        def partition_heals(self) -> None:
            world = self.play(3, 9.0, Partition([["n1"]], 2.0, 4.0))
            for event in world.trace.of_kind("send"):
                self.must(event.label != "total", misconception="sends_totals", sentence=f"{event.node} sent a total")

The learner's classes run in a child process, and proxies represent them in the check's simulation (`node_judge`). Judge
by the messages and saves in the trace. A note is only a node's own claim.

The first failing case decides the verdict and names the misconception. Put the cases first that the fewest kinds of
mistake can fail. If more than one mistake could explain a failure, pass "" as the misconception.

A stage has two *rounds*: a few runs of every case, which find most mistakes early, and then the remaining runs. Last,
the check repeats one run with a process for each node. A learner and a grader make the same runs in the same order.
"""

from __future__ import annotations

import contextlib
import functools
import itertools
import random
from collections import Counter
from collections.abc import Callable, Generator, Iterable, Iterator, Mapping, Sequence
from typing import Any, ClassVar, NoReturn

from labsupport.checkers.finding import Finding
from labsupport.checks.answer import Answer
from labsupport.checks.excerpt import FAULTS, excerpt
from labsupport.checks.in_process import InProcessSession
from labsupport.checks.node_judge import Apart, BaseSession, Raised, RemoteNode, Session
from labsupport.checks.run import (
    PASSED,
    PLAYING,
    Cited,
    Decided,
    Misconception,
    Named,
    Run,
    all_cases,
    first_titles,
    proved,
)
from labsupport.checks.screening import Screening
from labsupport.checks.search import Runs, Search
from labsupport.errors import LabError, LearnerError
from labsupport.node.codec import body, text
from labsupport.node.contract import Node
from labsupport.node.faults import Faults, Link, Planned
from labsupport.node.history import Ending, History, Operation
from labsupport.node.letters import letter
from labsupport.node.messages import RequestFailed
from labsupport.node.runner import SECOND
from labsupport.node.spacetime import MAX_DESCRIPTION_CHARS
from labsupport.node.trace import Event, Trace
from labsupport.node.verdict import FailedAssertion
from labsupport.sim import watchdog
from labsupport.sim.core import Violated
from labsupport.sim.evidence import About, Deadline, Last, fingerprint, locate
from labsupport.sim.scripted import BrokenInvariant, ScriptedWorld
from labsupport.sim.world import World
from labsupport.workloads import Setting, Step
from labsupport.workloads.clients import AllClients
from labsupport.workloads.workload import MALFORMED

RUNS_FACTOR = 3  # The two rounds of a check together have this multiple of the runs of its first round.
SEEDS = 10**6  # The seed of each simulation is chosen at random below this number.
# If a simulation produces this many events in one simulated second, the check assumes an endless flood of messages.
# Correct answers stay below a third of this limit.
MAX_EVENTS_PER_S = 8_000
MAX_EVIDENCE_LINES = 28  # A verdict shows this many notes, and this many events before an exception.

Nodes = int | Iterable[str] | Mapping[str, type[Node]]


class Trial:
    """The base class of checks that run a learner's nodes in the simulator.

    A subclass defines the test cases, and an instance is one run of one case.

    Args:
        kinds: The learner's node classes, by the names that `Exercise.takes` lists.
        title: The title of the case.
        seed: The seed of `random`.
        run: The current run of the check, or None if the test case is only being replayed.

    Attributes:
        passed: The summary of a passing verdict.
        runs: How often each case runs in the first round, with different seeds. The second round has twice as many.
        link: The network's behavior, unless a case overrides it.
        storm: The misconception to report if the nodes send messages without end.
        reply_requirement, storm_requirement: What a missing or malformed reply in `ask` breaks, and what endless
            messages break. By default, it is the requirement of the test case.
        before_errors: The event labels to show as evidence before an exception. If it is empty, all events are shown.
        makes: The `World` class from which simulations are created.
        kind: The first of the learner's classes.
        random: The generator from which a case must take all its random values.
        world: The most recent simulation.
        dies_at: The index of the crash point at which a node crashes. See `whenever_it_dies`.
        goals: Whether any simulation of this run has reached each goal. See `ScriptedWorld.reach`.
        explains: Whether a failure of this run will be shown. If not, a case need not shrink or diagnose it.
        has_missed_limit: Whether this run has failed because something did not happen in time.
    """

    needs_servers: ClassVar[bool] = False
    passed: ClassVar[str] = ""
    runs: ClassVar[int] = 1
    link: ClassVar[Link] = Link()
    storm: ClassVar[Misconception] = ""
    reply_requirement: Cited = ""
    storm_requirement: ClassVar[Cited] = ""
    before_errors: ClassVar[Sequence[str]] = ()
    makes: type[World] = World
    dies_at: int | None = None
    explains = True
    has_missed_limit = False
    _has_tried_crash_points = False
    world: World

    def __init__(self, kinds: Mapping[str, type[Node]], title: str, seed: int, run: Run | None = None) -> None:
        self.kinds = kinds
        self.title = title
        self.seed = seed
        self.run = run
        self.goals: dict[str, bool] = {}
        self.kind = next(iter(kinds.values()))
        first_title = first_titles(type(self)).get(title, title)
        self.random = random.Random(f"{seed}/{first_title}")

    @classmethod
    def check(cls, answer: Answer, run: Run) -> str:
        """Run all test cases on the learner's nodes, and return the summary for a passing verdict."""
        if run.search:
            return cls._search(answer, run, run.search)
        if run.once:
            for title in run.each(run.cases(cls)):
                cls._judge_run(answer, run, title, run.seed)
            return "this run passes. Now run the whole check, which tries other runs too"
        runs = cls._plan(run)
        with open_session(answer) as nodes, Apart(answer, nodes.kinds) as apart:
            sample = cls._screen(answer, nodes.kinds, run, runs) if run.interactive else None
            sample = sample or cls._play_all(nodes.kinds, run, runs, None if answer.in_process else answer)
            # If the same seed gives a different trace, the nodes may share hidden state. In that case, test them again
            # with each node in its own process.
            if not sample.is_reproduced_by(nodes.kinds if answer.in_process else apart.kinds):
                apart.keeps_processes = False
                try:
                    cls._play_all(apart.kinds, run, _flattened(cls._seeds(run, 1, run.random)))
                except Decided as found:
                    found.summary = f"when each node runs in a separate process, {found.summary}"
                    found.fields["again"] = ""  # `replay` uses a single process, so it cannot reproduce this failure.
                    raise
        return cls.passed

    @classmethod
    def _judge_run(cls, answer: Answer, run: Run, title: str, seed: int) -> None:
        with open_session(answer) as nodes:
            cls(nodes.kinds, title, seed, run).play_case()

    @classmethod
    def _search(cls, answer: Answer, run: Run, search: Search) -> str:
        """Run the test cases with new seeds until a run fails or the search ends."""
        generator = random.Random(f"search/{run.seed}")

        def next_round() -> Runs:
            runs = _flattened(cls._seeds(run, cls.runs * RUNS_FACTOR, generator))
            generator.shuffle(runs)  # A short search then reaches the last cases too.
            return runs

        with contextlib.closing(search.suspects(answer, cls, next_round)) as suspects:
            for title, seed in suspects:
                run.situations = {title: PLAYING}
                cls._judge_run(answer, run, title, seed)
                run.situations = {}
                answer.children.clear()
        return search.summary

    @classmethod
    def _screen(cls, answer: Answer, kinds: Mapping[str, type[Node]], run: Run, runs: Runs) -> Trial | None:
        """Try a fast path: simulate all runs inside child processes, which report only whether each passed.

        The first run that does not pass there is repeated (*judged*) in this process's simulator, to get a verdict.

        Returns:
            The same trial as `_play_all`, or None if the screening was inconclusive, so that all runs must be judged.

        Raises:
            Decided: A judged run failed.
        """

        @functools.cache
        def judge(title: str, seed: int) -> Trial:
            trial = cls(kinds, title, seed, run)
            trial.play_case()
            return trial

        suspect = None
        chosen = None
        with Screening(answer, cls, runs, run.seed) as screening:
            for title, seed in _with_progress(run, runs):
                # The first run confirms that the learner's class also works through a `RemoteNode` proxy.
                if (title, seed) == runs[0]:
                    judge(title, seed)
                if not screening.next_run_passed():
                    suspect = title, seed
                    break
                run.record_goals(title, screening.has_reached_goals)
            else:
                chosen = screening.reproduced_sample()
        if suspect:
            judge(*suspect)  # The screening has ended, so it does not compete with this run for the cores.
        if chosen is None:
            return None
        run.situations[chosen.title] = PLAYING
        sample = judge(chosen.title, chosen.seed)
        run.situations[chosen.title] = PASSED
        return sample if fingerprint(sample.world.trace) == chosen.fingerprint else None

    @classmethod
    def runs_of(cls, title: str, times: int) -> int:
        """Return how often the case `title` runs, given the usual number. Override this to weight the cases."""
        return times

    @classmethod
    def _seeds(cls, run: Run, times: int, generator: random.Random) -> dict[str, list[int]]:
        """Return the seeds of each test case's runs."""
        counts = {title: cls.runs_of(title, times) for title in run.cases(cls)}
        # The seeds are generated in the order of definition, so that a case keeps its runs in any stage.
        seeds = {title: [generator.randrange(SEEDS) for _ in range(count)] for title, count in counts.items()}
        return {title: seeds[title] for title in run.exercise._staircase.ordered(seeds)}

    @classmethod
    def _plan(cls, run: Run) -> Runs:
        """Return the runs of both rounds of each stage, in order."""
        seeds = cls._seeds(run, cls.runs * RUNS_FACTOR, run.random)
        counts = {title: max(cls.runs_of(title, cls.runs), 1) for title in seeds}
        first_round = {title: seeds[title][:count] for title, count in counts.items()}
        second_round = {title: seeds[title][count:] for title, count in counts.items()}
        staircase = run.exercise._staircase
        return sorted(_flattened(first_round) + _flattened(second_round), key=lambda one: staircase.number_of(one[0]))

    @classmethod
    def _play_all(cls, kinds: Mapping[str, type[Node]], run: Run, runs: Runs, batched: Answer | None = None) -> Trial:
        """Judge all `runs`. Return one of the finished `Trial` objects, chosen by `sample`.

        With the answer `batched`, the runs are judged in a `Batch` for as long as they pass.
        """

        def passed_trials(already: Iterator[Trial]) -> Iterator[Trial]:
            for title, seed in _with_progress(run, runs):
                if (trial := next(already, None)) is None:
                    trial = cls(kinds, title, seed, run)
                    trial.play_case()
                run.record_goals(title, trial.has_reached_goals)
                yield trial

        with contextlib.closing(cls._play_batch(batched, run, runs)) as already:
            return cls.sample(passed_trials(already), run.seed)

    @classmethod
    def _play_batch(cls, answer: Answer | None, run: Run, runs: Runs) -> Generator[Trial, None, None]:
        """Yield the finished trials in order, up to the first that does not pass."""
        if answer is None:
            return
        from labsupport.checks.batch import Batch  # The browser edition has no greenlets.

        def play(title: str, seed: int) -> Trial:
            trial = cls(batch.kinds, title, seed, run)
            trial.explains = False
            trial.play_case()
            return trial

        batch = Batch(answer)
        with batch:
            yield from batch.results(functools.partial(play, title, seed) for title, seed in runs)

    @staticmethod
    def sample(trials: Iterable[Trial], seed: int) -> Trial:
        """Choose one of the finished `trials` to repeat, as a test that the learner's nodes are deterministic."""
        return min(trials, key=lambda trial: trial.sample_rank(seed))

    def sample_rank(self, seed: int) -> float:
        """Rank this finished trial for `sample`, which chooses the first trial with the lowest rank.

        The choice is a random trial in which no node restarted, or the first trial if there is none. That excludes a
        trial that tried every crash point, although its last simulation has no crash: the check would repeat all its
        simulations with a new process for every node.
        """
        if self._has_tried_crash_points or any(record[1] == "restart" for record in self.world.records):
            return 1.0
        return random.Random(f"sample/{seed}/{self.seed}").random()

    def play_case(self) -> None:
        """Run the test case named `self.title`, and raise an exception if the learner's nodes fail it."""
        with watchdog.watching([]):  # One watchdog thread serves all simulations of the case.
            try:
                getattr(self, all_cases(type(self))[self.title])()
                # A run does not end by itself if the offending node has crashed within the same handler.
                if self._found is not None:
                    raise self._found
            except FailedAssertion as failed:
                if not hasattr(self, "world"):
                    raise RuntimeError(f"before any simulation, {failed}") from failed
                self._reject_broken(BrokenInvariant(str(failed)))
            except BrokenInvariant as broken:
                self._reject_broken(broken)
            except Violated as violated:
                self._reject_violation(violated)

    @property
    def _found(self) -> BrokenInvariant | None:
        """The failure that an observer of the latest simulation has raised, if any."""
        world = getattr(self, "world", None)
        return world.found if isinstance(world, ScriptedWorld) else None

    @classmethod
    def is_directed(cls, title: str) -> bool:
        """Return whether a case aims at one situation. The methods of the other cases are named ``random_…``."""
        return not all_cases(cls)[title].startswith("random_")

    @property
    def has_reached_goals(self) -> bool:
        """Whether this run has tested what its case is for. A random case has no particular aim."""
        return all(self.goals.values()) or not self.is_directed(self.title)

    def is_reproduced_by(self, kinds: Mapping[str, type[Node]]) -> bool:
        """Rerun this test case with the same seed and the node classes `kinds`. Return whether the traces match."""
        return self.replay(kinds, self.title, self.seed).trace.digest() == self.world.trace.digest()

    @classmethod
    def replay(cls, kinds: Mapping[str, type[Node]], title: str, seed: int) -> World:
        """Rerun one test case in this process, and return the simulation (`World`) for inspection.

        If the case runs several simulations, return the one that failed, or else the last one.
        """
        titles = all_cases(cls)
        renamed = {first: current for current, first in first_titles(cls).items()}
        title = renamed.get(title, title)
        if title not in titles:
            raise LearnerError(
                f"This check has no test case called {title!r}.", do=f"choose from {', '.join(map(repr, titles))}"
            )
        trial = cls(kinds, title, seed)
        with contextlib.suppress(ReplayEnded):
            trial.play_case()
        trial.world._repeat = functools.partial(cls.replay, kinds, title, seed)
        return trial.world

    # -------------------------------------------------------------------------------------------- simulating

    def play(
        self,
        nodes: Nodes,
        for_s: float,
        *plan: Planned,
        clients: Mapping[str, type[Node]] | None = None,
        seed: int | None = None,
        **faults: Any,
    ) -> World:
        """Create a simulated cluster, run it for `for_s` seconds, and return it as a `World`.

        Args:
            nodes: The number of the learner's nodes, or their names, or a mapping from names to classes.
            for_s: The duration in simulated seconds.
            plan, faults: The scheduled faults and the other arguments of `Faults`.
            clients: Additional nodes by name, which faults do not affect.
            seed: The seed of the world. By default, it is taken from `self.random`.
        """
        kinds = nodes if isinstance(nodes, Mapping) else dict.fromkeys(names_of(nodes), self.kind)
        if self.dies_at is not None:
            faults["down_ms"] = (5.0, 10.0)
        rules = Faults(plan=plan, **{"link": self.link} | faults)
        seed = self.random.randrange(10**6) if seed is None else seed
        self.world = self.makes(kinds, seed=seed, faults=rules, clients=clients)
        if isinstance(self.world, ScriptedWorld):
            self.world.goals = self.goals
        # The test case decides whether a second reply is a mistake, in a replay just as in a child process.
        self.world._answered_again = lambda host, message: None  # type: ignore[method-assign]
        if self.dies_at is not None:
            crash_points = itertools.count()
            nemesis = self.world.nemesis

            def crashes_here(chance: float) -> bool:
                return not nemesis.stopped and next(crash_points) == self.dies_at

            nemesis.strikes_save = crashes_here  # type: ignore[method-assign]
        self.go_on(for_s)
        return self.world

    def go_on(self, until_s: float) -> None:
        """Continue the simulation until the time `until_s`.

        Fail the learner's answer if a node raises an exception or floods the network, or an observer objects.
        """
        world = self.world
        # Start the watchdog for endless loops once here, which is cheaper than once per call to `advance`.
        with world.watching():
            while world.now_us < int(until_s * SECOND):
                began_s = world.now_s
                events_before = world.events
                if world.advance(min(until_s, began_s + 1.0), MAX_EVENTS_PER_S) is not None:
                    self.require_no_violation()
                if world.events - events_before >= MAX_EVENTS_PER_S:
                    kinds = Counter(record[1] for record in world.trace.records[-MAX_EVENTS_PER_S:])
                    volume = f"{MAX_EVENTS_PER_S:,} events from {began_s:.2f} s to {world.now_s:.2f} s"
                    self.must(
                        False,
                        misconception={self.storm: kinds["deliver"] > 10 * kinds["timer"]},
                        sentence=f"your nodes produced {volume} and showed no sign of stopping",
                        about=Last("timer" if kinds["timer"] > kinds["send"] else "send"),
                        requirement=self.storm_requirement,
                    )

    def whenever_it_dies(self, play: Callable[[], object]) -> Iterator[None]:
        """Call `play` repeatedly, and crash a node at a different point each time. Yield after each run.

        The crash points are the start and the end of each `ctx.save`.
        """
        self._has_tried_crash_points = True
        for self.dies_at in itertools.count():
            play()
            if not self.world.trace.of_kind("crash"):
                self.dies_at = None
                return
            yield

    def ask(
        self,
        workload: str,
        nodes: int,
        steps: Sequence[tuple[float, str, Step]],
        *plan: Planned,
        silent: Misconception | None = "",
        patience_s: float = 1.0,
        topology: str = "grid",
        **more: Any,
    ) -> History:
        """Simulate clients that send scripted requests to the learner's nodes, and return the history.

        Args:
            workload: The name of the workload that defines the messages.
            nodes: The number of nodes.
            steps: The time, the destination node and the operation of each request.
            plan, more: See `play`.
            silent: The misconception to report if a request times out or gets an error. With None, such requests are
                allowed, which suits cases in which nodes crash.
            patience_s: The timeout of each request.
            topology: The layout of neighbors, for workloads that have one.
        """
        setting = Setting(names_of(nodes), topology=topology)
        history = self._serve(AllClients(workload, setting, steps, patience_s=patience_s), *plan, **more)
        for operation in history:
            request = operation.text.split(" ->")[0]
            if operation.ended - operation.called > patience_s * SECOND - 1:
                problem = f"did not respond to {request} within {patience_s:g} s"
                deadline = Deadline(operation.called / SECOND + patience_s)
            else:
                deadline = None
                problem = f"returned an error for {request}"
            self.must(
                silent is None or operation.ending is Ending.OK,
                misconception=silent or "",
                sentence=f"{self.asked[operation.client]} {problem}",
                show=self.during(operation),
                about=[self.asked[operation.client], operation, deadline],
                requirement=self.reply_requirement,
            )
        return history

    def holds(self, workload: str, misconception: str, *plan: Planned, **more: Any) -> None:
        """Run a random workload with three clients and three nodes, and fail the answer on any anomaly.

        Faults are injected for five seconds. The nodes then have five seconds to recover before the final requests.

        Args:
            workload: The name of the workload.
            misconception: The mistake that an anomaly proves.
            plan, more: See `play`.
        """
        setting = Setting(names_of(3), 3, self.random.randrange(10**6))
        clients = AllClients(workload, setting, time_limit_s=5.0, recovery_s=5.0)
        self._serve(clients, *plan, **{"until_s": 5.0} | more)
        self.must_satisfy(clients.finding(self.world), misconception)

    def _serve(self, clients: AllClients, *plan: Planned, **more: Any) -> History:
        """Simulate the learner's nodes until `clients` have finished, and return the history of client operations."""
        self.asked = clients.asks
        self.play(clients.setting.nodes, 0.0, *plan, clients=clients.kinds, **more)
        with self.world.watching():
            clients.let_finish(self.go_on)
        for _, error, sentence in clients.errors:
            self.must(
                error != MALFORMED,
                misconception="",
                sentence=sentence,
                about=clients.first_malformed,
                requirement=self.reply_requirement,
            )
        return self.world.trace.history()

    # -------------------------------------------------------------------------------------------- verdicts

    def must(
        self,
        holds: object,
        misconception: Named,
        sentence: str,
        expected: object = "",
        got: object = "",
        show: Callable[[Event], bool] = lambda event: True,
        about: About = None,
        requirement: Cited = "",
    ) -> None:
        """Fail the learner's answer unless `holds` is truthy. The verdict shows the latest simulation's trace.

        Args:
            holds: The result of testing the requirement.
            misconception: The ID of the mistake that a failure proves, or "" if it proves none. A mapping from IDs to
                conditions selects the first ID whose condition is truthy.
            sentence: What went wrong, for the first line of the verdict.
            expected, got: The two sides of the comparison.
            show: Selects the events to show. Faults that affect their nodes in the same period are shown as well.
            about: The events, operations or deadline that show the failure. See `labsupport.sim.evidence`. The run
                viewer opens there. Without it, the viewer opens at the last event shown, and marks no step.
            requirement: The requirement that this assertion tests, if it is not that of the test case.
        """
        if not holds:
            self._reject(
                proved(misconception), sentence, expected, got, self._story(show), about=about, requirement=requirement
            )

    def must_satisfy(self, finding: Finding, misconception: str, *, requirement: Cited = "") -> None:
        """Fail the answer if a consistency checker has found an anomaly, and show the operations involved in it."""
        proof = finding.anomalies[0].operations if finding.anomalies else ()
        self.must(
            finding,
            misconception=misconception,
            sentence=finding.summary,
            show=self.during(*proof),
            about=proof,
            requirement=requirement,
        )

    def during(self, *operations: Operation) -> Callable[[Event], bool]:
        """Return a predicate that selects the trace events of these client operations: messages and writes to disk.

        Pass it as the `show` argument of `must`.
        """
        spans = [(one.client, one.called, one.returned or self.world.now_us) for one in operations]

        def shows(event: Event) -> bool:
            return event.kind in ("send", "deliver", "lose", "save") and any(
                called - 1 <= event.at_s * SECOND <= returned + 1
                and (client in (event.node, event.peer) or event.kind == "save")
                for client, called, returned in spans
            )

        return shows

    def require_no_violation(self) -> None:
        """Fail the answer if an observer has objected or a node has raised an exception. `go_on` does this itself."""
        if self._found is not None:
            raise self._found
        if self.world.violation is not None:
            self._reject_violation(self.world.violation)

    def complete_failure(self, broken: BrokenInvariant) -> None:
        """Add what only the check knows to a failure, such as its requirement. The default adds nothing."""

    def select_evidence(self, broken: BrokenInvariant) -> Callable[[Event], bool]:
        """Return a predicate that selects the events to show. The default selects the last ones of `broken.nodes`."""
        nodes = {"", *(broken.nodes or (name for name, host in self.world.hosts.items() if not host.client))}
        # A sent message is shown with its arrival or loss, or else the evidence would call it undelivered.
        related = [
            event.index
            for event in self.world.trace
            if (event.node in nodes or (event.kind in ("deliver", "lose") and event.peer in nodes))
            and event.kind not in ("start", "timer", "wake", "violation")
            and event.at_s >= broken.since_s
        ]
        shown = set(related[-MAX_EVIDENCE_LINES:])
        return lambda event: event.index in shown

    def explain_exception(self) -> None:
        """Call `must` if the trace explains a node's exception better than its own text. The default does nothing."""

    def _reject_broken(self, broken: BrokenInvariant) -> NoReturn:
        """Fail the learner's answer because an observer or the test case has found a broken rule."""
        if self._found is None and self.world.violation is not None:
            self._reject_violation(self.world.violation)  # The script has only noticed a node's exception.
        self.complete_failure(broken)
        self._reject(
            broken.misconception,
            broken.sentence,
            broken.expected,
            broken.got,
            self._story(broken.show or self.select_evidence(broken)),
            broken.details,
            about=[broken.nodes, broken.about],
            requirement=broken.requirement,
        )

    def _reject_violation(self, violated: Violated) -> NoReturn:
        """Fail the learner's answer because a node raised an exception, misused `ctx` or violated a property."""
        self.explain_exception()
        error = violated.error
        shown = self.before_errors
        if self.run is None and not isinstance(error, FailedAssertion):
            raise ReplayEnded
        story = self._story(lambda event: not shown or event.label in shown or event.kind == "error")
        earlier_faults = [record for record in story.records[:-MAX_EVIDENCE_LINES] if record[1] in FAULTS]
        last = Trace(story.nodes, [*earlier_faults, *story.records[-MAX_EVIDENCE_LINES:]], story.seed)
        about = self.world.trace.events[-1 if violated.event is None else violated.event]
        if isinstance(error, LabError):
            explanation = LabError(violated.sentence, cause=error.cause, do=error.do)
            self._reject("", str(explanation), "", "", last, about=about)
        if isinstance(error, FailedAssertion):
            self._reject("", str(error), "", "", last, about=about)
        if isinstance(error, Raised):
            name = self.proved_before()
            self._reject(
                name,
                violated.sentence,
                "no exception",
                violated.sentence,
                last,
                error.failure.lines,
                about=about,
            )
        # The exception came from a simulated client, not the learner's code, so it is a bug in the course.
        raise error or violated

    def proved_before(self) -> str:
        """Return the ID of the known mistake that explains a node's exception, or "" if the trace proves none.

        The default returns "". A subclass can override it.
        """
        return ""

    def _story(self, show: Callable[[Event], bool]) -> Trace:
        """Return the part of the trace to show in a verdict: the events that `show` selects, and related faults.

        A fault is related if it affects one of the nodes of those events during the same period.
        """
        trace = self.world.trace
        selected = [event for event in trace if show(event)]
        nodes = {event.node for event in selected} | {event.peer for event in selected} | {""}
        period = trace[selected[0].index : selected[-1].index] if selected else ()
        faults = [event for event in period if event.kind in FAULTS and event.node in nodes]
        indexes = sorted({event.index for event in (*selected, *faults)})
        return Trace(trace.nodes, [trace.records[index] for index in indexes], trace.seed)

    def _with_origins(self, story: Trace) -> Trace:
        """Return the partial trace `story`, extended with the events that a diagram needs as the starts of its arrows.

        These are the "send" event of each delivered or lost message, and the "call" event of each operation that
        returned.
        """
        origins = {("send", event.peer, event.message) for event in story if event.kind in ("deliver", "lose")}
        origins |= {("call", node, detail[0]) for _, kind, node, detail in story.records if kind == "return"}
        selected = {id(record) for record in story.records}

        def belongs(record: tuple) -> bool:
            _, kind, node, detail = record
            return id(record) in selected or (kind in ("send", "call") and (kind, node, detail[0]) in origins)

        return Trace(story.nodes, filter(belongs, self.world.records), story.seed)

    def _printed(self, story: Trace, named: Sequence[int]) -> list[str]:
        """Return the lines that show `story`, with the events of the whole trace that have the indexes `named`."""
        trace = self.world.trace
        in_story = {id(record) for record in story.records}
        selected = [index for index, record in enumerate(trace.records) if id(record) in in_story]
        return excerpt(trace, selected, named)

    def _other_notes(self, story: Trace, trace: Trace) -> list[str]:
        """Return the last notes of the learner's nodes, except for the kinds of note that `story` already shows."""
        shown = [event.label for event in story.of_kind("note")]
        own = {name for name, host in self.world.hosts.items() if issubclass(host.kind, RemoteNode)}
        notes = [event for event in trace.of_kind("note") if event.node in own and event.label not in shown]
        lines = [str(event)[:MAX_DESCRIPTION_CHARS] for event in notes[-MAX_EVIDENCE_LINES:]]
        count = f" (the last {len(lines)} of {len(notes)})" if len(lines) < len(notes) else ""
        return [f"Your notes in this run{count}:", *lines] if lines else []

    def _end_of(self, story: Trace) -> int | None:
        """Return the index in the whole trace of the last event of `story`."""
        last = story.records[-1] if story.records else None
        return next((index for index, record in enumerate(self.world.records) if record is last), None)

    def _reject(
        self,
        misconception: str,
        sentence: str,
        expected: object,
        got: object,
        story: Trace,
        more: Sequence[str] = (),
        about: About = None,
        requirement: Cited = "",
    ) -> NoReturn:
        trace = self.world.trace
        found_at = getattr(self.world, "found_at", None)  # An observer of a `ScriptedWorld` has objected to this event.
        found = locate(about, trace, self.world.now_s)
        if found_at is not None and not found.has_moment:
            found = locate([about, trace[found_at]], trace, self.world.now_s)
        self.has_missed_limit |= found.deadline_s is not None
        if self.run is None:
            index = found.events[-1] if found.events else self._end_of(story)
            violated = Violated(misconception or self.title, sentence, event=index, is_fallback=not found.has_moment)
            violated.evidence = found
            self.world.violation = violated
            raise ReplayEnded
        self.run.reject(
            misconception=misconception,
            summary=sentence,
            expected=expected,
            got=got,
            evidence=[*more, *self._printed(story, found.events), *self._other_notes(story, trace)],
            trace=self._with_origins(story),
            again=self.run.exercise.replay_call(self.title, self.seed, fingerprint(trace)),
            requirement=requirement,
            nodes=found.nodes,
            events=found.events,
            log_index=found.log_index,
            deadline_s=found.deadline_s,
        )


class ReplayEnded(Exception):
    """An exception that stops `Trial.replay` at the point where a real check would fail the learner's answer."""


def _flattened(seeds: Mapping[str, Sequence[int]]) -> Runs:
    return [(title, seed) for title in seeds for seed in seeds[title]]


def _with_progress(run: Run, runs: Runs) -> Iterator[tuple[str, int]]:
    """Yield each run while its test case is shown as running.

    A case counts as passed from its first round until one of its runs fails. An answer with a rare bug therefore
    never earns less partial credit than the same answer with a further bug, which the first round finds.
    """
    run._list_cases(title for title, _ in runs)
    for title, seed in runs:
        run.situations[title] = PLAYING
        yield title, seed
        run._record_pass(title, seed)


def open_session(answer: Answer) -> BaseSession:
    """Start a host for the learner's nodes: a child process or, in the browser edition, this process."""
    return InProcessSession(answer) if answer.in_process else Session(answer)


def names_of(nodes: Nodes) -> tuple[str, ...]:
    """Return the names "n1", "n2" and so on for a number of nodes, or the given names as a tuple."""
    return tuple(f"n{number}" for number in range(1, nodes + 1)) if isinstance(nodes, int) else tuple(nodes)


def asking(question: str, field: str, plan: Sequence[tuple[float, str]], patience_s: float = 1.0) -> type[Node]:
    """Return a client node class that sends requests on a schedule. `plan` lists the time and destination of each.

    Each request is an empty message of type `question`.

    For each response, the client adds a note "told" whose `said` is the response's `field`.
    """

    class Pollster(Node):
        async def on_start(self, ctx):
            for at_s, node in sorted(plan):
                await ctx.sleep(max(at_s - ctx.now(), 0))
                with contextlib.suppress(TimeoutError, RequestFailed):
                    answer = body(await ctx.rpc(node, letter(question, {}), patience_s))
                    ctx.note("told", who=node, at=at_s, said=answer.get(field, answer["type"]))

    return Pollster


def mentions(event: Event, value: int, told: Callable[[Event], bool] = lambda event: False) -> bool:
    """Return whether the number `value` appears in the text of the event's fields, or `told(event)` is true."""
    return str(value) in text(event.fields) or told(event)
