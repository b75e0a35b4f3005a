"""The check of exercise 10.4: a node with a compacted log behaves like a node with the whole log."""

from __future__ import annotations

import functools
import itertools

from labsupport.checks.run import situation
from labsupport.lessons.l10_raft.checks.model import KEYS, STEP_S, Conversation, state_after
from labsupport.lessons.l10_raft.checks.scripted import (
    CLUSTER_CASE,
    CONVERSATION_CASE,
    RaftTrial,
    ScriptedMessage,
    supporters,
)
from labsupport.lessons.l10_raft.log import Entry
from labsupport.lessons.l10_raft.messages import AppendEntries, InstallSnapshot, Peek, RequestVote
from labsupport.node.faults import Crash, Partition
from labsupport.sim.evidence import Last, LogIndex

# Applied in order, these 30 entries leave x = 30. A node that applies the last two a second time ends with x = 99.
ENTRIES = [Entry(1, ["cas", "x", number - 1 or None, number]) for number in range(1, 29)]
ENTRIES += [Entry(1, ["cas", "x", 30, 99]), Entry(1, ["cas", "x", 28, 30])]
CRASH = Crash("n1", at_s=0.35, restart_after_s=0.01)
MAX_CRASH_POINTS = 10  # These are the moments before and after each of five saves.
COMMIT_ALL = AppendEntries(3, 30, 1, [], 30)
# The leader commits 25 entries and then all 30. The client reads x after each heartbeat.
AFTER_RESTART: list[ScriptedMessage] = [
    (0.4, "n2", AppendEntries(3, 30, 1, [], 25)),
    (0.45, "ann", Peek("x")),
    (0.5, "n2", COMMIT_ALL),
    (0.6, "ann", Peek("x")),
]


def thirty_entries(leader_commit: int = 30) -> list[ScriptedMessage]:
    """Return a script in which n2, the leader of term 3, sends 30 entries from term 1 and then `leader_commit`."""
    return [(0.1, "n2", AppendEntries(3, 0, 0, ENTRIES, 0)), (0.2, "n2", AppendEntries(3, 30, 1, [], leader_commit))]


# These are the relative frequencies of the methods of `Conversation`.
STEPS = {
    "replicate": 8,
    "catch_up": 3,
    "new_leader": 2,
    "snapshot": 3,
    "lead": 1,
    "duplicate": 2,
    "restart": 2,
    "crash_at_save": 3,
}


class SnapshotConversation(Conversation):
    """A conversation that also requires the log on n1's disk to stay short."""

    def check_disk_and_state(self) -> None:
        """Count the applied entries on the disk as well."""
        super().check_disk_and_state()
        applied = len(self.trial.log_on_disk()) - (len(self.log) - self.min_commit)
        self.require(applied <= 20, f"still had {applied} applied entries in the log on its disk", requirement=1)

    def crash_in_later_snapshots(self) -> None:
        """Crash n1 at each save of a snapshot that replaces one from before a restart."""
        self.wait(STEP_S)
        self._append_batch()
        self._commit_all()
        for is_installed in (False, True):
            # Each crash point is tried twice, because a design may alternate between two slots on its disk.
            for point, _ in itertools.product(range(MAX_CRASH_POINTS), range(2)):
                self._append_batch()
                self.world.reboot("n1", downtime_s=0.001)
                self.wait(STEP_S)
                self.has_crashed = False
                self.world.crash_at_save("n1", point, downtime_s=0.001)
                end = len(self.log)
                snapshot = InstallSnapshot(1, end, 1, state_after(self.log))
                # `deliver` would repeat the snapshot after the crash, which would repair the state.
                self.world.send("n2", "n1", snapshot if is_installed else AppendEntries(1, end, 1, [], end))
                self.wait(STEP_S)
                self.world.cancel_crashes_at_saves()
                has_crashed = self.has_crashed
                self._commit_all()
                if not has_crashed:
                    break

    def _append_batch(self) -> None:
        """Send enough entries for a snapshot. Applying them a second time leaves a different value at every key."""
        end = len(self.log)
        keys = sorted(set(KEYS))
        entries = [Entry(1, ["cas", key, end + 1, "applied twice"]) for key in keys * 6]
        previous = state_after(self.log).get("x")
        entries += [Entry(1, ["cas", key, previous, end + 1]) for key in keys]
        self.deliver("n2", AppendEntries(1, end, min(end, 1), entries, end))

    def _commit_all(self) -> None:
        self.deliver("n2", AppendEntries(1, len(self.log), 1, [], len(self.log)))


class SnapshotCheck(RaftTrial):
    """Test how a node takes snapshots, restarts from them, and installs those that a leader sends."""

    passed = "the logs stayed short, and no node lost an entry or a snapshot that it had acknowledged"

    @situation("a node applies 30 entries", formerly="thirty entries are carried out", requirement=1)
    def log_outgrows_threshold(self) -> None:
        self.run_script([*thirty_entries(), (0.3, "ann", Peek("x"))])
        self.expect_value(30, sentence="n1's state is wrong after 30 committed entries, the last of which sets x to 30")
        length = len(self.log_on_disk())
        self.reject_if(
            length > 20,
            misconception="never_cuts",
            sentence=f"n1 has applied all 30 entries, but {length} of them are still in the log on its disk",
            expected="at most 20 entries",
            got=f"{length} entries",
            about=Last("deliver", "n1", "append_entries"),
        )

    @situation(
        "the consistency check refers to the snapshot's last entry",
        formerly="the leader asks what stands before the next entry",
        requirement=1,
    )
    def consistency_check_at_snapshot_boundary(self) -> None:
        self.run_script([*thirty_entries(), (0.3, "n2", AppendEntries(3, 30, 1, [ENTRIES[0]], 30))])
        self.reject_if(
            self.match_index("n2") != 31,
            misconception="forgets_the_last_term",
            sentence=(
                "n1 did not accept entry 31, although its snapshot ends with the preceding entry: index 30, term 1"
            ),
            about=[Last("deliver", "n1", "append_entries"), LogIndex(30)],
        )

    @situation(
        "a node takes a snapshot while some entries are uncommitted",
        formerly="some entries are not committed yet",
        requirement=1,
    )
    def snapshot_with_uncommitted_entries(self) -> None:
        self.run_script([*thirty_entries(25), (0.3, "n2", COMMIT_ALL), (0.4, "ann", Peek("x"))])
        self.reject_if(
            self.match_index("n2") != 30,
            misconception="cuts_too_much",
            sentence="n1 had acknowledged 30 entries, but after its snapshot at index 25 it no longer had entry 30",
            about=[Last("deliver", "n1", "append_entries"), LogIndex(30)],
        )
        self.expect_value(
            30, sentence="n1 took a snapshot at index 25, and its state is wrong after entries 26 to 30 committed"
        )

    @situation("a node restarts from its snapshot", formerly="a node starts again", requirement=3)
    def restart_from_snapshot(self) -> None:
        self.run_script([*thirty_entries(), *AFTER_RESTART], CRASH)
        self.expect_value(
            30,
            sentence="n1 had applied 30 entries before it crashed, but it did not restore the resulting state",
            misconception="" if self.reply() else "forgets_the_state",
        )
        self.reject_if(
            self.match_index("n2", after_s=0.5) != 30,
            misconception="forgets_the_last_term",
            sentence=(
                "after its restart, n1 rejected a heartbeat that matches its snapshot's last entry: index 30, term 1"
            ),
            about=[Last("deliver", "n1", "append_entries"), LogIndex(30)],
        )

    @situation(
        "a node restarts with uncommitted entries after its snapshot",
        formerly="a node starts again, and not all is committed",
        requirement=3,
    )
    def restart_with_uncommitted_entries(self) -> None:
        self.run_script([*thirty_entries(25), *AFTER_RESTART], CRASH)
        values = [event.fields["value"] for event in self.sent("read_ok", "ann")]
        self.reject_if(
            values != [25, 30],
            sentence=(
                "n1 restarted with 25 of its 30 entries committed, and its state did not follow the "
                "leader's commit index, which was 25 and then 30"
            ),
            expected="reads of x return [25, 30]",
            got=f"reads of x return {values}",
            about=self.sent("read_ok", "ann")[: 2 if values[:1] == [25] else 1],
        )

    @situation("a lagging follower receives InstallSnapshot", formerly="a snapshot comes", requirement=5)
    def lagging_follower_installs_snapshot(self) -> None:
        script = [
            (0.1, "n2", AppendEntries(1, 0, 0, ENTRIES[:5], 0)),
            (0.2, "n3", InstallSnapshot(2, 40, 2, {"x": 40})),
            (0.3, "ann", Peek("x")),
            (0.4, "n3", AppendEntries(2, 40, 2, [], 40)),
            (0.5, "ann", Peek("x")),
        ]
        self.run_script(script)
        self.expect_value(40, sentence="n1's state differs from the snapshot that it received from the leader")
        self.reject_if(
            self.match_index("n3") != 40,
            misconception="forgets_the_last_term",
            sentence="n1 rejected a heartbeat that matches the last entry of the installed snapshot: index 40, term 2",
            about=[Last("deliver", "n1", "append_entries"), LogIndex(40)],
        )
        self.expect_vote_to_outlast_snapshot()
        self.run_script(script, Crash("n1", at_s=0.25, restart_after_s=0.01))
        self.reject_if(
            self.match_index("n3") != 40 or self.reply() != 40,
            misconception="snapshot_in_memory",
            sentence="n1 acknowledged the leader's snapshot, but it no longer had that snapshot after a crash",
            about=Last("restart", "n1"),
        )
        self.expect_log(
            [],
            sentence="the installed snapshot replaces n1's five entries, but the log on n1's disk is not empty",
            requirement=6,
        )

    @situation(
        "a delayed InstallSnapshot is older than the node's state", formerly="a snapshot comes late", requirement=4
    )
    def delayed_old_snapshot(self) -> None:
        old_snapshot = InstallSnapshot(3, 10, 1, {"x": 10})
        self.run_script([*thirty_entries(25), (0.3, "n2", old_snapshot), (0.4, "ann", Peek("x"))])
        self.expect_value(
            25,
            sentence="n1 had applied 25 entries, but a delayed snapshot that ends at index 10 changed its state",
            misconception="goes_back",
        )

    @situation(
        "InstallSnapshot covers only a prefix of the follower's log",
        formerly="a snapshot comes that is older than the log's end",
        requirement=5,
    )
    def snapshot_covers_log_prefix(self) -> None:
        entries = (0.1, "n2", AppendEntries(1, 0, 0, ENTRIES, 0))
        script: list[ScriptedMessage] = [entries, (0.2, "n2", InstallSnapshot(1, 20, 1, {"x": 20}))]
        self.run_script([*script, (0.3, "n2", AppendEntries(1, 30, 1, [], 30)), (0.4, "ann", Peek("x"))])
        self.reject_if(
            self.match_index("n2") != 30,
            misconception="drops_what_it_has",
            sentence="n1 had acknowledged 30 entries, but it lost entry 30 when it installed a snapshot up to index 20",
            about=[Last("deliver", "n1", "install_snapshot"), LogIndex(20)],
        )
        script = [entries, (0.2, "n3", InstallSnapshot(2, 20, 2, {"x": 20}))]
        self.run_script([*script, (0.3, "ann", Peek("x"))], for_s=1.2)
        self.expect_value(
            20, sentence="n1 did not install a snapshot up to index 20, although it had applied no entries yet"
        )
        requests = self.sent("request_vote", "n3")
        sentence = (
            "n1 kept the entries after index 20, although its entry 20 is from term 1 and conflicts with the "
            "snapshot's last_included_term=2"
        )
        kept_entries = requests and requests[-1].fields["last_log_index"] > 20
        self.reject_if(
            kept_entries,
            misconception="keeps_what_does_not_follow",
            sentence=sentence,
            about=[Last("deliver", "n1", "install_snapshot"), LogIndex(20)],
        )

    @situation(
        "a node crashes while saving its own snapshot or the leader's",
        formerly="a node crashes while it saves a snapshot, its own or the leader's",
        requirement=2,
    )
    def crash_while_saving_snapshot(self) -> None:
        later = [(0.5, "n2", COMMIT_ALL), (0.55, "n2", COMMIT_ALL), (0.6, "ann", Peek("x"))]
        for script in (thirty_entries(25), [*thirty_entries(0), (0.3, "n2", InstallSnapshot(3, 20, 1, {"x": 20}))]):
            for _ in self.whenever_it_dies(functools.partial(self.run_script, [*script, *later])):
                responses = self.sent("append_entries_response", "n2")
                acknowledged = any(event.fields["match_index"] == 30 for event in responses)
                recovered = self.match_index("n2", after_s=0.5) == 30 and self.reply() == 30
                self.reject_if(
                    acknowledged and not recovered,
                    misconception="saves_one_by_one",
                    sentence="n1 crashed between two saves and restarted with a log that does not match its snapshot",
                    about=Last("restart", "n1"),
                )
        SnapshotConversation(self, 3).crash_in_later_snapshots()

    @situation(
        "a follower catches up after a long partition while nodes crash",
        formerly="a node is away for long, and nodes crash",
        requirement=2,
    )
    def random_faults(self) -> None:
        for _ in range(2):
            self.run_clients(Partition([["n2"]], 0.5, 2.5), crashes_per_s=1.0, crash_at_save=0.01, aim=0.5, rate=40.0)

    @situation("a node crashes immediately before or after saving a snapshot that extends its log", requirement=6)
    def crash_around_saving_installed_snapshot(self) -> None:
        script = [(0.1, "n3", InstallSnapshot(2, 40, 2, {"x": 40})), (0.3, "n3", AppendEntries(2, 40, 2, [], 40))]
        for _ in self.whenever_it_dies(functools.partial(self.run_script, script)):
            responses = self.sent("append_entries_response", "n3")
            acknowledged = any(event.fields["match_index"] == 40 for event in responses if event.at_s < 0.3)
            lost = acknowledged and self.match_index("n3", after_s=0.3) != 40
            self.reject_if(
                lost,
                misconception="snapshot_in_memory",
                sentence="n1 acknowledged the leader's snapshot, crashed before the snapshot was saved, and lost it",
                about=Last("restart", "n1"),
            )

    @situation("a delayed InstallSnapshot is newer than the node's snapshot but older than its state", requirement=4)
    def snapshot_between_own_snapshot_and_state(self) -> None:
        applied = self.random.randint(5, 19)
        snapshot = InstallSnapshot(3, applied - 1, 1, {"x": applied - 1})
        self.run_script([*thirty_entries(applied), (0.3, "n2", snapshot), (0.4, "ann", Peek("x"))])
        self.expect_value(
            applied,
            sentence=f"n1 had applied {applied} entries, but a snapshot of {applied - 1} entries changed its state",
            misconception="goes_back",
        )

    @situation("a snapshot ends at an index where the node has an entry of an earlier or a later term", requirement=5)
    def snapshot_conflicts_in_either_direction(self) -> None:
        # As in figure 8, the entries that get committed may be older than those that they replace.
        entries = [Entry(2, ["write", "x", value]) for value in range(10)]
        for term in (1, 3):
            index = self.random.randrange(1, len(entries))
            snapshot = InstallSnapshot(4, index, term, {"x": "committed"})
            self.run_script([(0.1, "n2", AppendEntries(2, 0, 0, entries, 0)), (0.2, "n3", snapshot)])
            self.reject_if(
                self.log_on_disk(),
                sentence=f"n1 received a snapshot that ends at index {index} in term {term}, where its own entry was "
                "from term 2, but entries remained in the log on its disk",
                about=[Last("deliver", "n1", "install_snapshot"), LogIndex(index)],
            )

    @situation("a node becomes leader right after it has installed or loaded a snapshot", requirement=3)
    def commit_index_of_snapshot(self) -> None:
        for plan in ([], [CRASH]):
            script = [(0.1, "n3", InstallSnapshot(2, 40, 2, {"x": 40}))]
            self.run_script(script, *plan, peers=supporters("n2"), for_s=1.2)
            indexes = {event.fields["leader_commit"] for event in self.sent("append_entries")}
            self.reject_if(
                indexes != {40},
                sentence="n1's snapshot ends at index 40, but its heartbeats did not have leader_commit=40",
                about=[self.sent("append_entries")[:1], LogIndex(40)],
                requirement=3 if plan else 5,
            )

    @situation(CONVERSATION_CASE, requirement=1)
    def random_conversation(self) -> None:
        SnapshotConversation(self, 3, burst=self.random.choice([4, 12, 25])).run(STEPS)

    @situation(CLUSTER_CASE, requirement=2)
    def random_cluster(self) -> None:
        self.run_swarm()

    def expect_vote_to_outlast_snapshot(self) -> None:
        """Let n1 vote for n3 and install its snapshot. A rival's delayed request must fail, also after a restart."""
        request = RequestVote(2, 1, 40)
        script = [(0.1, "n3", request), (0.2, "n3", InstallSnapshot(2, 40, 1, {"x": 40})), (0.4, "n2", request)]
        for plan in ([], [CRASH]):
            # Taking a seed from `self.random` would change the case's later simulations, which learners may have saved.
            self.run_script(script, *plan, seed=self.seed)
            self.reject_if(
                self.votes("n2"),
                sentence="n1 voted for n3 in term 2, installed n3's snapshot, and then voted for n2 in the same term",
                expected="the snapshot leaves the term and the vote unchanged, in memory and on disk",
                about=[self.votes("n3"), self.votes("n2")],
                requirement="four attributes",
            )
