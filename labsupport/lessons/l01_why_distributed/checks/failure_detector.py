"""The check of exercise 01.1: the learner's failure detectors monitor each other while the check injects faults."""

from __future__ import annotations

from labsupport.checks.run import situation
from labsupport.checks.trial import Trial, names_of
from labsupport.lessons.l01_why_distributed.checks.opinions import REQUIREMENT_OF, Violation, find_violations
from labsupport.node.faults import Crash, Partition, Planned, Skew

STALL_S = 1.5  # Each outage of the bad link exceeds one second, so no fixed timeout suits all links.
STALLS = 8
# These misconceptions explain why a detector suspects a peer late, or never, after it has restored that peer once.
AFTER_RESTORE = {"late": "learns_without_bound", "never": "gives_up_on_who_came_back"}


class Detection(Trial):
    """The test cases of exercise 01.1. Each case maps kinds of `Violation` to the misconceptions that explain them."""

    passed = "your detector suspected failed peers in time, restored recovered peers and adapted to a bad link"
    storm_requirement = 1

    @situation("there are no faults", formerly="nothing goes wrong", requirement=1)
    def no_faults(self) -> None:
        self.simulate(3, 3.0, mute="timer_set_once")

    @situation("one or two heartbeats in a row are lost", formerly="heartbeats get lost", requirement=4)
    def lost_heartbeats(self) -> None:
        self.drop_heartbeats(soon="one_lost_heartbeat")

    @situation(
        "one of three nodes is temporarily partitioned",
        formerly="one of three nodes is cut off for a while",
        requirement=3,
    )
    def temporary_partition(self) -> None:
        self.isolate_one_node(for_s=2.5, duration_s=7.0)

    def isolate_one_node(self, for_s: float, duration_s: float) -> None:
        """Partition one of three nodes, and diagnose a missing suspicion by the side on which it is missing."""
        isolated, *others = self.shuffled_nodes(3)
        violations = find_violations(self.play(3, duration_s, Partition([[isolated]], 2.0, for_s)).trace, duration_s)
        slow_monitors = frozenset(violation.monitor for violation in violations if violation.kind in ("never", "late"))
        causes = {frozenset([isolated]): "checks_only_when_hearing", frozenset(others): "one_timer_for_all"}
        misconceptions = {
            "late": causes.get(slow_monitors, "too_patient"),
            "never": causes.get(slow_monitors, ""),
            "again": "repeats_itself",
        }
        self.reject_first(
            violations, **misconceptions, unrestored="never_restores", mute_to_suspects="silent_to_suspects"
        )

    @situation(
        "a node is partitioned before its first heartbeat",
        formerly="a node is cut off before it has said anything",
        requirement=3,
    )
    def partition_before_first_heartbeat(self) -> None:
        self.simulate(3, 6.0, Partition([self.shuffled_nodes(3)[:1]], 0.0, 3.0), never="never_suspects_the_silent")

    @situation(
        "a node crashes after some of its heartbeats were lost",
        formerly="heartbeats get lost, and then their sender dies",
        requirement=3,
    )
    def crash_after_lost_heartbeats(self) -> None:
        self.drop_heartbeats(crash_s=10.0, late="learns_from_losses", never="learns_from_losses")

    def drop_heartbeats(self, crash_s: float = 1e6, **misconceptions: str) -> None:
        """Repeatedly drop one or two consecutive heartbeats from one node, and crash that node at `crash_s`."""
        sender = self.shuffled_nodes(3)[0]
        outages = [
            Partition([[sender]], 1.03 + index, length_s, one_way=True)
            for index, length_s in enumerate([0.09, 0.19] * 4)
        ]
        self.simulate(3, 14.0, *outages, Crash(sender, crash_s, None), **misconceptions)

    @situation(
        "the clocks agree but do not start at zero", formerly="every clock shows the same, and not zero", requirement=3
    )
    def clocks_not_starting_at_zero(self) -> None:
        self.simulate(3, 4.0, *(Skew(name, 600.0) for name in self.shuffled_nodes(3)), anything="clock_starts_at_zero")

    @situation("the clocks are skewed", formerly="every clock shows something else", requirement=3)
    def skewed_clocks(self) -> None:
        fast, slow, victim = self.shuffled_nodes(3)
        clocks = [Skew(fast, 40.0, 1.03), Skew(slow, -30.0, 0.97)]
        self.simulate(3, 4.0, *clocks, Crash(victim, 2.0, None), anything="trusts_the_senders_clock")

    @situation("a node crashes and restarts", formerly="a node dies and starts again", requirement=5)
    def crash_and_restart(self) -> None:
        # The crash deliberately falls between two whole seconds.
        self.simulate(3, 7.0, Crash(self.shuffled_nodes(3)[0], 3.45, 1.5), unrestored="restart_looks_old")

    @situation(
        "a node restarts and later crashes permanently",
        formerly="a node dies for three seconds, and later for good",
        requirement=3,
    )
    def restart_then_permanent_crash(self) -> None:
        victim = self.shuffled_nodes(3)[0]
        self.simulate(3, 29.0, Crash(victim, 2.0, 3.0), Crash(victim, 8.0, None), **AFTER_RESTORE)

    @situation("a node crashes repeatedly", formerly="a node dies again and again", requirement=3)
    def repeated_crashes(self) -> None:
        victim = self.shuffled_nodes(2)[0]
        crashes = [Crash(victim, 2.0 + 8.5 * index, 7.0) for index in range(12)]
        trace = self.play(2, 120.0, *crashes, Crash(victim, 104.0, None)).trace
        violations = find_violations(trace, 120.0)
        # A detector whose timeout merely grew would suspect the peer again, after the final crash at the latest.
        gave_up = violations and all(note["at_s"] < violations[0].at_s for note in trace.notes("suspect"))
        self.reject_first(violations, late=AFTER_RESTORE["late"], never=AFTER_RESTORE["never" if gave_up else "late"])

    @situation(
        "one node has a bad link, and a different node crashes",
        formerly="a link stands still again and again, and then a node behind another one dies",
        requirement=6,
    )
    def bad_link_and_other_node_crashes(self) -> None:
        self.stall_link(mistakes="learns_too_slowly", same_mistake="learns_nothing", late="one_timeout_for_all")

    @situation(
        "the node with the bad link crashes",
        formerly="the same, and then the node behind that link dies",
        requirement=3,
    )
    def node_with_bad_link_crashes(self) -> None:
        self.stall_link(crash_behind_bad_link=True, **AFTER_RESTORE)

    @situation("two nodes exchange heartbeats", requirement=1)
    def example(self) -> None:
        violations = find_violations(self.play(2, 2.0).trace, 2.0)
        self.reject_first([one for one in violations if REQUIREMENT_OF[one.kind] == 1], mute="timer_set_once")

    @situation("one of three nodes is permanently partitioned", requirement=3)
    def permanent_partition(self) -> None:
        self.isolate_one_node(for_s=10.0, duration_s=4.5)

    def stall_link(self, crash_behind_bad_link: bool = False, **misconceptions: str) -> None:
        """Repeatedly drop one node's messages, then crash either that node or one with a healthy link."""
        stalled, healthy, *others = self.shuffled_nodes(4)
        clocks = [Skew(name, -600.0) for name in (stalled, healthy, *others)]
        plan = [Partition([[stalled]], 2.0 + 2 * STALL_S * index, STALL_S, one_way=True) for index in range(STALLS)]
        self.simulate(
            4, 38.0, *clocks, *plan, Crash(stalled if crash_behind_bad_link else healthy, 28.0, None), **misconceptions
        )

    # ------------------------------------------------------------------------------------------------------ helpers

    def shuffled_nodes(self, count: int) -> list[str]:
        """Return the names of `count` nodes in random order."""
        return self.random.sample(names_of(count), count)

    def simulate(self, nodes: int, duration_s: float, *plan: Planned, **misconceptions: str) -> None:
        """Run the simulation, and reject the answer if a detector violates a requirement. See `reject_first`."""
        self.reject_first(find_violations(self.play(nodes, duration_s, *plan).trace, duration_s), **misconceptions)

    def reject_first(self, violations: list[Violation], **misconceptions: str) -> None:
        """Reject the answer for the first violation, if any. Unsent heartbeats come first, because they cause others.

        Args:
            violations: The violations of one run, in order of time.
            misconceptions: The misconception to report for each `Violation.kind`. The key `anything` is the default.
        """
        for violation in sorted(violations, key=lambda violation: not violation.kind.startswith("mute")):
            misconception = misconceptions.get(violation.kind, misconceptions.get("anything", ""))
            self.must(
                False,
                misconception=misconception,
                sentence=violation.sentence,
                show=violation.is_evidence,
                about=[violation.monitor, violation.peer, violation.moment],
                requirement=REQUIREMENT_OF[violation.kind],
            )
