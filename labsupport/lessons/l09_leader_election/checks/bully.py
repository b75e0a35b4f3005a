"""Check exercise 09.1: five nodes must agree on a leader despite crashes, pauses and partitions.

The algorithm is from H. Garcia-Molina, *Elections in a Distributed Computing System*, IEEE Transactions on Computers
C-31, 1982.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from types import MappingProxyType

from labsupport.checks.run import Cited, situation
from labsupport.checks.trial import FAULTS, Trial, asking, names_of
from labsupport.node.faults import Crash, Link, Partition, Pause, Planned
from labsupport.node.trace import Event

NODES = names_of(5)
HIGHEST = NODES[-1]
ELECTION_LIMIT_S = 2.05  # The exercise allows two seconds for an election.
FOLLOW_UP_DELAY_S = 10.0  # After this long, even a slow election has finished.
REPLY_TIMEOUT_S = 0.02  # A node must reply to WhoLeads immediately.
NO_REPLY = "no reply"
FAULTS_SHOWN = 10  # The evidence begins with at most this many faults and recoveries.
MAX_MESSAGES_PER_S = 50  # The nodes may send this many messages per second.
STABLE_PERIOD_S = 4.0  # The check observes a cluster without faults for this long.
STABLE_FROM_S = 7 + ELECTION_LIMIT_S  # The election that follows the leader's pause has finished by then.
STABLE_UNTIL_S = STABLE_FROM_S + STABLE_PERIOD_S
# This misconception applies when a node still reports the lower leader after all faults have ended.
KEEPS_LOWER_LEADER = "stays_with_the_lower"
ANY_LEADER = "a node ID or None"  # Any reply is acceptable during an election.

# A query consists of a time, the nodes to ask, and the leader that they must report.
Query = tuple[float, Sequence[str], str]


class ElectionCheck(Trial):
    """Ask every node for the current leader after each fault or recovery."""

    passed = "all nodes agreed on the highest running node after every crash, pause, restart and partition"
    link = Link(delay_ms=9.9)  # The longest delay is then 20 ms.
    storm = "storms"
    storm_requirement = "flood"

    @situation("five nodes start at the same time", formerly="five nodes start", requirement=2)
    def simultaneous_start(self) -> None:
        self.must_report_leader([(0.0, NODES, ANY_LEADER), (ELECTION_LIMIT_S, NODES, HIGHEST)])

    @situation(
        "the leader stays the same while there are no faults", formerly="nothing happens for a while", requirement=4
    )
    def stable_without_faults(self) -> None:
        """Query often, because a timeout that is too short drops the leader for only a few milliseconds."""
        self.must_report_leader(
            [
                (self.random.uniform(ELECTION_LIMIT_S, ELECTION_LIMIT_S + STABLE_PERIOD_S), NODES, HIGHEST)
                for _ in range(300)
            ]
        )

    @situation("n5 is unreachable from the start", formerly="nobody has ever heard n5", requirement=2)
    def highest_node_unreachable(self) -> None:
        self.must_report_leader(
            [(ELECTION_LIMIT_S, NODES[:4], "n4")],
            Partition([[HIGHEST]], 0.0, None),
            misconceptions={HIGHEST: "highest_that_there_is"},
        )

    @situation("the leader crashes", formerly="the leader dies", requirement=2)
    def leader_crashes(self) -> None:
        during_election = [(self.random.uniform(3, 4), NODES[:4], ANY_LEADER) for _ in range(20)]
        self.must_report_leader(
            [*during_election, (3 + ELECTION_LIMIT_S, NODES[:4], "n4")],
            Crash(HIGHEST, 3.0, None),
            misconceptions={HIGHEST: "names_the_dead"},
        )

    @situation(
        "all nodes crash, and all except n5 restart", formerly="all die, and n5 does not come back", requirement=2
    )
    def all_but_highest_restart(self) -> None:
        crashes = [Crash(name, 3.0, None if name == HIGHEST else 1.0) for name in NODES]
        self.must_report_leader(
            [(4 + ELECTION_LIMIT_S, NODES[:4], "n4")], *crashes, misconceptions={HIGHEST: "names_the_dead"}
        )

    @situation(
        "the leader crashes, and its successor crashes during the election",
        formerly="it dies, and its heir dies during the election",
        requirement=3,
    )
    def successor_crashes_during_election(self) -> None:
        """Crash n4 immediately after each of the first messages that it sends during the election."""
        seed = self.random.randrange(10**6)
        leader_crash = Crash(HIGHEST, 3.0, None)
        trace = self.play(NODES, 3 + ELECTION_LIMIT_S, leader_crash, seed=seed).trace
        sent = [event for event in trace.of_kind("send") if event.node == "n4"]
        send_times = sorted({event.at_s for event in sent if event.at_s > 3.0})
        # If n4 also sends heartbeats, its first messages may precede the election, so new kinds of message count too.
        routine = {(event.label, event.peer) for event in sent if ELECTION_LIMIT_S < event.at_s <= 3.0}
        new_times = sorted({one.at_s for one in sent if one.at_s > 3.0 and (one.label, one.peer) not in routine})
        # If n4 sends nothing, it crashes while the other nodes can still be waiting for it.
        crash_times = dict.fromkeys([*send_times[:6], *new_times[:3]]) or [3.1, 3.5, 4.0]
        misconceptions: dict[object, str] = dict.fromkeys([None, "n4"], "waits_for_a_word")
        for at_s in crash_times:
            plan = [leader_crash, Crash("n4", at_s + 1e-6, None)]
            self.must_report_leader(
                [(at_s + ELECTION_LIMIT_S, NODES[:3], "n3")], *plan, seed=seed, misconceptions=misconceptions
            )

    @situation("the leader crashes and restarts", formerly="the leader starts again", requirement=2)
    def leader_restarts(self) -> None:
        """Query repeatedly, because a node that receives heartbeats from two leaders alternates between them."""
        queries = [(6 + ELECTION_LIMIT_S + self.random.uniform(0, 1), NODES, HIGHEST) for _ in range(10)]
        self.must_report_leader(queries, Crash(HIGHEST, 3.0, 3.0), misconceptions={"n4": KEEPS_LOWER_LEADER})

    @situation("the leader is paused and later resumes", formerly="the leader sleeps for a while", requirement=2)
    def leader_paused(self) -> None:
        """Pause the leader for four seconds, and query again once the cluster is stable."""
        queries = [
            (3 + ELECTION_LIMIT_S, NODES[:4], "n4"),
            (STABLE_FROM_S, NODES, HIGHEST),
            (STABLE_UNTIL_S, NODES, HIGHEST),
        ]
        self.must_report_leader(queries, Pause(HIGHEST, 3.0, 4.0), misconceptions={"n4": KEEPS_LOWER_LEADER})

    @situation(
        "the network is partitioned and then heals", formerly="the network is cut in two, and heals", requirement=2
    )
    def partition_heals(self) -> None:
        for size in (2, 2, 1):
            minority = sorted(self.random.sample(NODES[:4], size))
            majority = [name for name in NODES if name not in minority]
            queries = [
                (3 + ELECTION_LIMIT_S, minority, minority[-1]),
                (3 + ELECTION_LIMIT_S, majority, HIGHEST),
                (6 + ELECTION_LIMIT_S, NODES, HIGHEST),
            ]
            self.must_report_leader(
                queries, Partition([minority], 3.0, 3.0), misconceptions={minority[-1]: KEEPS_LOWER_LEADER}
            )

    @situation("random crashes, pauses and partitions", formerly="whatever goes wrong", requirement=2)
    def random_faults(self) -> None:
        for _ in range(2):
            rng = self.random
            plan: list[Planned] = [Crash(rng.choice(NODES), rng.uniform(1, 6), rng.uniform(0.05, 2)) for _ in range(5)]
            plan += [Pause(rng.choice(NODES), rng.uniform(1, 6), rng.uniform(0.05, 2)) for _ in range(2)]
            plan.append(Partition([rng.sample(NODES, 2)], rng.uniform(1, 6), 2.0))
            self.must_report_leader([(8 + ELECTION_LIMIT_S, NODES, HIGHEST)], *plan)

    @situation("the leader crashes and restarts eight times", requirement=2)
    def leader_crashes_repeatedly(self) -> None:
        """The last failover must be as fast as the first, so timeouts must not grow without a limit."""
        down_s = ELECTION_LIMIT_S + 0.15
        crash_times = [3.0 + 2 * down_s * index for index in range(8)]
        queries = [(at_s + ELECTION_LIMIT_S, NODES[:4], "n4") for at_s in crash_times]
        self.must_report_leader(queries, *(Crash(HIGHEST, at_s, down_s) for at_s in crash_times))

    @situation("the nodes send few messages once the cluster is stable again", requirement=6)
    def message_budget(self) -> None:
        self.leader_paused()
        trace = self.world.trace  # Building the trace is expensive, so it is done once.
        sent = [event for event in trace.of_kind("send") if STABLE_FROM_S < event.at_s < STABLE_UNTIL_S]
        sent = [event for event in sent if event.node in NODES and event.peer in NODES]
        # These links carried a message that was not a response to another one, such as a heartbeat.
        unsolicited_links = {(event.node, event.peer) for event in sent if trace[event.cause].kind != "deliver"}
        self.must(
            len(sent) <= MAX_MESSAGES_PER_S * STABLE_PERIOD_S,
            misconception={"all_talk": len(unsolicited_links) == len(NODES) * (len(NODES) - 1)},
            sentence=(
                f"the nodes sent {len(sent) / STABLE_PERIOD_S:.0f} messages per second without "
                f"any fault; the limit is {MAX_MESSAGES_PER_S}"
            ),
            expected=f"at most {MAX_MESSAGES_PER_S} messages per second",
            show=self.events_of(HIGHEST, STABLE_FROM_S, STABLE_UNTIL_S),
            about=sent[int(MAX_MESSAGES_PER_S * STABLE_PERIOD_S) :][:1],
        )

    # Helpers

    def must_report_leader(
        self,
        queries: Sequence[Query],
        *plan: Planned,
        misconceptions: Mapping[object, str] = MappingProxyType({}),
        seed: int | None = None,
    ) -> None:
        """Ask nodes for the current leader, and reject the answer if any reply is wrong.

        Args:
            queries: When to ask which nodes, and the leader that they must report.
            plan, seed: See `play`.
            misconceptions: Maps a wrong leader to the misconception that is proved if it is still reported much later.
        """
        last_query_s = max(at_s for at_s, *_ in queries)
        follow_up_s = last_query_s + FOLLOW_UP_DELAY_S
        clients = {}
        for node in NODES:
            schedule = [(at_s, node) for at_s, nodes, _ in queries if node in nodes]
            schedule.append((follow_up_s, node))
            clients[f"asks-{node}"] = asking("who_leads", "node", schedule, REPLY_TIMEOUT_S)
        self.play(NODES, last_query_s + 0.5, *plan, clients=clients, seed=seed)
        reported = self.reported_leaders()
        for at_s, nodes, leader in queries:
            replies = {node: reported.get((node, at_s), NO_REPLY) for node in nodes}
            for node, reply in replies.items():
                is_acceptable = reply == leader or (leader == ANY_LEADER and reply != NO_REPLY)
                if not is_acceptable:
                    misconception = self.diagnose(node, replies, follow_up_s, misconceptions)
                    self.reject_reply(node, replies, at_s=at_s, leader=leader, misconception=misconception)

    def diagnose(
        self, node: str, replies: Mapping[str, object], follow_up_s: float, misconceptions: Mapping[object, str]
    ) -> str:
        """Run until the follow-up query, and return the misconception that explains `node`'s wrong reply, if any.

        Only a reply that is unchanged by then proves a misconception. Otherwise, the election was merely slow.
        """
        self.go_on(follow_up_s + 0.5)
        reported = self.reported_leaders()
        unchanged = [name for name, reply in replies.items() if reported.get((name, follow_up_s)) == reply]
        self_declared_leaders = [name for name in unchanged if replies[name] == name]
        if KEEPS_LOWER_LEADER in misconceptions.values() and len(self_declared_leaders) > 1:
            return "two_leaders"
        for wrong_leader, misconception in misconceptions.items():
            # If the wrong leader was queried too, it must have reported itself.
            is_confirmed = replies.get(str(wrong_leader), wrong_leader) == wrong_leader
            if replies[node] == wrong_leader and is_confirmed and node in unchanged:
                return misconception
        return ""

    def reject_reply(
        self, node: str, replies: Mapping[str, object], *, at_s: float, leader: str, misconception: str
    ) -> None:
        """Reject the answer because `node` did not report `leader` in its reply to the query at `at_s`."""
        faults = [event for event in self.world.trace.of_kind(*FAULTS) if event.at_s < at_s]
        last_fault_s = max((event.at_s for event in faults), default=0.0)
        when = f"{at_s - last_fault_s:.1f} s after {'the last fault or recovery' if faults else 'startup'}"
        queries = [event for event in self.world.trace.of_kind("deliver") if event.label == "who_leads"]
        reply = replies[node]
        # To the others, a node that is unreachable from the start is merely down.
        changes = [event for event in self.world.trace.of_kind("partition", "heal") if 0 < event.at_s < at_s]
        requirement: Cited = 5 if changes and changes[-1].kind == "partition" else ""
        if reply == NO_REPLY:
            requirement = 1
            sentence = f"{node} did not reply immediately to a WhoLeads request sent {when}"
        else:
            reported = f"{reply} as the leader" if reply else "no leader"
            sentence = f"{node} reported {reported} {when}, but the leader should be {leader}"
        recent_faults = {event.index for event in faults[-FAULTS_SHOWN:]}
        involves_node = self.events_of(node, last_fault_s, at_s)

        def is_shown(event: Event) -> bool:
            is_earlier_query = event.label in ("who_leads", "leads") and event.at_s < at_s - 1e-6
            return event.index in recent_faults or (involves_node(event) and not is_earlier_query)

        self.must(
            False,
            misconception=misconception,
            sentence=sentence,
            expected=leader,
            got=replies,
            show=is_shown,
            about=[event for event in queries if event.node == node and event.at_s >= at_s][:1],
            requirement=requirement,
        )

    def reported_leaders(self) -> dict[tuple[str, float], object]:
        """Return the leader that was reported for each node and query time."""
        return {(note["who"], note["at"]): note["said"] for note in self.world.trace.notes("told")}

    @staticmethod
    def events_of(node: str, from_s: float, until_s: float) -> Callable[[Event], bool]:
        """Return a filter for the events that involve a node between the last fault and its reply."""
        return lambda event: from_s <= event.at_s < until_s + 0.1 and node in (event.node, event.peer)
