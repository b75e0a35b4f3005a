"""The base class of the milestones' checks: it starts groups, shrinks failing plans and selects the evidence."""

from __future__ import annotations

import collections
import dataclasses
import functools
import random
from collections.abc import Callable, Mapping, Sequence
from typing import Any, ClassVar

from labsupport.checks.answer import Answer
from labsupport.checks.run import Cited, Misconception, Named, Run
from labsupport.checks.scripted import ScriptedTrial
from labsupport.checks.trial import FAULTS, MAX_EVIDENCE_LINES, SEEDS, names_of
from labsupport.lessons.l17_raft_project.checks import promises, random_faults, walks
from labsupport.lessons.l17_raft_project.checks.citations import PROPERTIES, requirement_of
from labsupport.lessons.l17_raft_project.checks.group import ELECTION_WINDOW_S, Group
from labsupport.lessons.l17_raft_project.checks.monitor import FIELD_TYPES
from labsupport.lessons.l17_raft_project.checks.random_faults import CLIENTS, PlanRunner
from labsupport.lessons.l17_raft_project.checks.variants import (
    ENTRIES_TO_FORCE_SNAPSHOT,
    FIRST_GROUP,
    SECOND_GROUP,
    VARIANTS,
    variants_of,
    with_variants,
)
from labsupport.lessons.l17_raft_project.checks.violations import Rule
from labsupport.node.contract import Node
from labsupport.node.faults import Link
from labsupport.node.trace import Event
from labsupport.sim.core import Violated
from labsupport.sim.evidence import About
from labsupport.sim.scripted import BrokenInvariant, ScriptedWorld, StandIn
from labsupport.sim.scripted_faults import CLEAN_FAILURES, CRASHES, NETWORK_FAULTS, Plan, shrink
from labsupport.sim.watchdog import Unending
from labsupport.sim.world import World

# A directed case uses one constant delay, so that only its own faults can reorder messages and explain a failure.
ORDERED_DELAY_MS = (1.0, 5.0)
REORDERING_LINK = Link(least_ms=1.0, delay_ms=2.0)
# Shrinking stops after its runs have simulated this many events. A limit on time would make `replay` find another plan.
SHRINKING_BUDGET = 25_000
MIN_MESSAGES_SHOWN = 14


@dataclasses.dataclass(frozen=True)
class PlanFailure:
    """A run of a random plan that has failed.

    Attributes:
        actions: The descriptions of the actions that were performed before the failure.
        begun: The length of the part of the plan that had begun.
        is_in_recovery: Whether the failure came in the liveness phase.
    """

    error: BrokenInvariant | Violated
    world: ScriptedWorld
    actions: list[str]
    begun: int
    is_in_recovery: bool

    @property
    def kind(self) -> object:
        """A value that is equal for two failures of the same kind, so that shrinking keeps to one bug."""
        return self.error.kind if isinstance(self.error, BrokenInvariant) else self.error.name


class Milestone(ScriptedTrial):
    """The base class of the checks of lesson 17.

    A test case creates a `Group` with `start` and takes its steps. The first violation of a rule ends the case.

    Attributes:
        diagnoses: The misconception that the violation of a rule proves in any case of this milestone.
        has_restarts: Whether the milestone requires persistence.
    """

    diagnoses: ClassVar[Mapping[Rule, Misconception]] = {}
    has_restarts: ClassVar[bool] = True
    _compacts = False

    @classmethod
    def check(cls, answer: Answer, run: Run) -> str:
        """Run all test cases on configured subclasses of the learner's `RaftNode`."""
        return super().check(with_variants(answer), run)

    @classmethod
    def replay(cls, kinds: Mapping[str, type[Node]], title: str, seed: int) -> World:
        """Rerun one test case in this process. A random case shrinks its plan again, with the same result."""
        return super().replay(variants_of(kinds["RaftNode"]) if "RaftNode" in kinds else kinds, title, seed)

    @classmethod
    def runs_of(cls, title: str, times: int) -> int:
        """Move a third of the runs from the directed cases, which vary little, to the methods named ``random_…``."""
        return times - times // 3 if cls.is_directed(title) else times + times // 3

    def complete_failure(self, broken: BrokenInvariant) -> None:
        """Add the diagnosis and the requirement that follow from the rule, and end the trace with the violation."""
        rule = broken.kind if isinstance(broken.kind, Rule) else Rule.EXPECTATION
        broken.misconception = broken.misconception or self.diagnoses.get(rule, "")
        broken.requirement = requirement_of(broken, rule, self.world, compacts=self._compacts)
        if rule in PROPERTIES and self.run is not None:
            exercise = self.run.exercise
            stage = exercise._staircase.number_of(self.title)
            diagnosed = exercise.requirement_broken_by(broken.misconception, stage)
            cited = diagnosed or exercise.cite(broken.requirement, stage)
            broken.requirement = f"{PROPERTIES[rule]}: {cited}"
        broken.nodes = sorted(set(broken.nodes))
        self.world.stop(rule.name, sentence=broken.sentence)

    # Writing test cases

    def start(self, servers: int = 3, variant: str = "Journaled", **options: Any) -> Group:
        """Start a simulation in which all servers run one of the `VARIANTS`, and return their group.

        The options are those of `start_world`.
        """
        names = names_of(servers)
        self._compacts = "snapshot_threshold" in VARIANTS[variant]
        self.start_world(dict.fromkeys(names, self.kinds[variant]), **options)
        return Group(self.world, names, VARIANTS[variant].get("initial_members", names))

    def start_alone(self, servers: int, variant: str = "Default", server: str = "n1", **options: Any) -> Group:
        """Start a simulation in which only `server` runs the learner's code, and the test case plays its peers."""
        names = names_of(servers)
        self._compacts = "snapshot_threshold" in VARIANTS[variant]
        self.start_world({**dict.fromkeys(names, StandIn), server: self.kinds[variant]}, **options)
        return Group(self.world, names, VARIANTS[variant].get("initial_members", names))

    def start_candidate(self, servers: int) -> Group:
        """Start like `start_alone`, but let the learner's code answer for the peers if n1 asks for a pre-vote."""
        group = self.start(servers, "Default")
        for peer in group.others("n1"):
            self.world.take_over(peer, FIELD_TYPES)
        return group

    def await_candidacy(self, group: Group) -> bool:
        """Wait until n1 requests the vote of n2, and return whether it does."""
        return group.reach("n1 becomes a candidate", lambda: group.sent("request_vote", to="n2"), 2 * ELECTION_WINDOW_S)

    def start_two_groups(self) -> None:
        """Start a simulation in which `FIRST_GROUP` and `SECOND_GROUP` share the network."""
        kinds = dict.fromkeys(FIRST_GROUP, self.kinds["FirstGroup"])
        self.start_world(kinds | dict.fromkeys(SECOND_GROUP, self.kinds["SecondGroup"]))

    def start_world(self, servers: Mapping[str, type[Node]], seed: int | None = None, link: Link | None = None) -> None:
        """Create `self.world` with these servers and the check's clients."""
        link = link or Link(least_ms=0.0, delay_ms=self.random.uniform(*ORDERED_DELAY_MS), distribution="constant")
        self.play(servers, 0.0, clients=dict.fromkeys(CLIENTS, StandIn), seed=seed, link=link)

    def delay_acknowledgements(self) -> None:
        """Delay the responses to AppendEntries, so that a request can reach a new leader before its first commit."""
        self.world.interfere(
            description="delays append_entries_response",
            selects=lambda packet: packet.type == "append_entries_response",
            delays_s=lambda: [0.02],
        )

    def expect(
        self,
        holds: object,
        sentence: str,
        *,
        misconception: Named = "",
        nodes: Sequence[str] = (),
        about: About = None,
        requirement: Cited = "",
    ) -> None:
        """End the test case with a violation unless `holds` is truthy. The evidence shows the messages of `nodes`."""
        if not holds:
            raise BrokenInvariant(
                sentence,
                kind=Rule.EXPECTATION,
                nodes=nodes,
                misconception=misconception,
                about=about,
                requirement=requirement,
            )

    # Random test cases

    def run_random_plan(self, servers: int, variant: str, requests: Mapping[str, int]) -> None:
        """Run a timed plan of requests and faults, followed by `recover`."""
        faults = NETWORK_FAULTS | CRASHES if self.has_restarts else NETWORK_FAULTS
        plan = random_faults.generate(self.random, requests, faults)
        self._run_and_shrink(plan, PlanRunner, functools.partial(self.start, servers, variant))

    def run_walk(self, kind: type[walks.Walk], steps: Mapping[str, int], servers: int, variant: str = "") -> None:
        """Run a walk with these steps. Without a variant, only n1 runs the learner's code."""
        start = functools.partial(self.start, variant=variant) if variant else self.start_alone
        self._run_and_shrink(walks.generate(self.random, steps), kind, functools.partial(start, servers))

    def probe_promises(self, variant: str, finish: Callable[[Group, str], None] = lambda group, server: None) -> None:
        """Probe a server's promises after each kind of event. `finish` adds the milestone's own events to the log."""
        recording = promises.record(self.start(promises.SERVERS, variant), finish)
        self._walk_recording(variant, recording, recording.itineraries())

    def probe_snapshot_inside_stale_log(self, variant: str) -> None:
        """Probe a server's promises after a snapshot that ends among the deposed leader's entries in its log."""
        group = self.start(promises.SERVERS, variant)
        recording = promises.record(group, lambda group, server: None, overwritten=2 * ENTRIES_TO_FORCE_SNAPSHOT)
        if recording.snapshots:
            self._walk_recording(variant, recording, [["install", "replicate"]])

    def _walk_recording(self, variant: str, recording: promises.Recording, itineraries: list[list[str]]) -> None:
        """Lead a new server through each itinerary, without restarts and with them."""
        start = functools.partial(self.start_alone, promises.SERVERS, variant, recording.bystander)
        for restarts in (False, True) if self.has_restarts else (False,):
            kind = functools.partial(promises.PromiseWalk, recording=recording, restarts=restarts)
            for steps in itineraries:
                self._run_and_shrink(walks.in_order(self.random, steps), kind, start)

    def _run_and_shrink(
        self, plan: Plan, kind: Callable[[Group], PlanRunner | walks.Walk], start: Callable[..., Group]
    ) -> None:
        """Run a plan. If it fails, shrink it and report the shorter run."""
        seed = self.random.randrange(SEEDS)

        def run(plan: Plan, with_recovery: bool) -> PlanFailure | None:
            runner = kind(start(seed=seed, link=REORDERING_LINK))
            runner.group.monitor.requires_saves = self.has_restarts
            is_recovering = False
            try:
                runner.run(plan)
                is_recovering = True
                if with_recovery and isinstance(runner, PlanRunner):
                    self.recover(runner, random.Random(seed))
            except (BrokenInvariant, Violated) as error:
                return PlanFailure(error, self.world, runner.performed, runner.begun, is_recovering)
            return None

        first = run(plan, with_recovery=True)
        if first is None:
            return
        shortest = first
        # Each further run of an endless loop would take seconds.
        budget = 0 if first.kind == Unending.__name__ or not self.explains else SHRINKING_BUDGET

        def failing_prefix(candidate: Plan) -> Plan | None:
            nonlocal budget, shortest
            failure = run(candidate, with_recovery=shortest.is_in_recovery)
            budget -= self.world.events
            if failure is None or failure.kind != first.kind:
                return None
            shortest = failure
            return candidate[: failure.begun]

        shrink(plan[: first.begun], failing_prefix, may_continue=lambda: budget > 0)
        self.world = shortest.world
        heading = f"The check shrank a run with {len(plan)} random actions to one with {len(shortest.actions)}:"
        if isinstance(shortest.error, BrokenInvariant):
            shortest.error.details = [heading, *(f"  {action}" for action in shortest.actions)]
        raise shortest.error

    def recover(self, runner: PlanRunner, generator: random.Random) -> None:
        """Require progress from a bare majority while the other servers stay unreachable, and then from all."""
        group = runner.group
        majority = runner.heal_majority(generator, self.lasting_faults())
        for operation in group.clients.latest.values():
            group.retry(operation, majority)
        group.read(majority)
        runner.end_faults()
        group.expect_applied()

    def lasting_faults(self) -> list[str]:
        """Return the faults that the servers outside the majority may keep. They end before the run does."""
        return [fault for fault in CLEAN_FAILURES if self.has_restarts or fault != "down"]

    # Evidence

    def select_evidence(self, broken: BrokenInvariant) -> Callable[[Event], bool]:
        """Select the faults of the run and the last distinct messages of the nodes that the violation concerns."""
        trace = self.world.trace
        faults = [event.index for event in trace if event.kind in FAULTS or (event.kind == "note" and not event.node)]
        first_occurrences: dict[str, int] = {}
        deliveries: collections.Counter[int | None] = collections.Counter()
        for event in trace.of_kind("deliver"):
            # A message that the network has duplicated is often the cause, so each of its copies counts as distinct.
            deliveries[event.message] += 1
            if not broken.nodes or event.node in broken.nodes or event.peer in broken.nodes:
                first_occurrences.setdefault(f"{deliveries[event.message]} {_content(event)}", event.index)
        # The offending message has been sent in the last step, and has not arrived yet.
        last_step = max((event.index for event in trace if event.kind in ("deliver", "timer", "wake")), default=0)
        is_immediate = broken is self.world.found
        offending = [event.index for event in trace[last_step:] if is_immediate and event.kind in ("deliver", "send")]
        shown = max(MAX_EVIDENCE_LINES - len(faults) - len(offending), MIN_MESSAGES_SHOWN)
        indexes = {*faults, *list(first_occurrences.values())[-shown:], *offending}
        return lambda event: event.index in indexes


def _content(event: Event) -> str:
    """Return a string that is equal for a message and its repetitions, such as the heartbeats to one follower."""
    fields = {name: value for name, value in event.fields.items() if name not in ("msg_id", "in_reply_to")}
    return f"{event.peer} {event.node} {fields}"
