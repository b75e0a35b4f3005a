"""The check of exercise 10.2: the election restriction, the follower's side of `AppendEntries`, and the commit rule."""

from __future__ import annotations

from labsupport.checks.run import situation
from labsupport.lessons.l10_raft.checks.model import Conversation
from labsupport.lessons.l10_raft.checks.scripted import (
    CLUSTER_CASE,
    CONVERSATION_CASE,
    RaftTrial,
    ScriptedMessage,
    acknowledgement,
    describe,
    supporters,
)
from labsupport.lessons.l10_raft.log import Entry
from labsupport.lessons.l10_raft.messages import AppendEntries, Peek, RequestVote, WriteKey
from labsupport.node.trace import Event
from labsupport.sim.evidence import Deadline, Last, LogIndex


def entry(term: int, value: str) -> Entry:
    """Return an entry that writes `value` to x."""
    return Entry(term, ["write", "x", value])


A = entry(1, "a")
B = entry(1, "b")
C = entry(1, "c")
D = entry(2, "d")
E = entry(3, "e")

# These are the relative frequencies of the methods of `Conversation`.
STEPS = {"replicate": 8, "catch_up": 3, "new_leader": 3, "candidate": 4, "lead": 3, "duplicate": 3, "restart": 1}


class ReplicationCheck(RaftTrial):
    """Test a node as a voter, as a follower that receives entries, and as a leader that commits them."""

    passed = "all nodes applied the same entries, and each entry was committed as soon as that was safe"

    @situation(
        "a follower receives two entries and then the commit index",
        formerly="two entries come, and are committed",
        requirement=5,
    )
    def entries_then_commit_index(self) -> None:
        script = [(0.1, "n2", AppendEntries(1, 0, 0, [A, B], 0)), (0.2, "n2", AppendEntries(1, 2, 1, [], 2))]
        self.run_script([*script, (0.3, "ann", Peek("x"))])
        indexes = [event.fields["match_index"] for event in self.sent("append_entries_response", "n2")]
        self.reject_if(
            set(indexes) != {2},
            sentence="n1 received the leader's entries 1 and 2, but it did not report match index 2 in both responses",
            expected="match indexes [2, 2]",
            got=f"match indexes {indexes}",
            about=[Last("deliver", "n1", "append_entries"), LogIndex(2)],
            requirement=4,
        )
        self.expect_value("b", sentence="n1 did not apply entry 2, although the leader's heartbeat had leader_commit=2")

    @situation(
        "a request repeats one entry and adds another",
        formerly="committed entries come, some of them new",
        requirement=3,
    )
    def overlapping_entries(self) -> None:
        script = [(0.1, "n2", AppendEntries(1, 0, 0, [A], 0)), (0.2, "n2", AppendEntries(1, 0, 0, [A, B], 2))]
        self.run_script([*script, (0.3, "ann", Peek("x"))])
        self.expect_log(
            [A, B], sentence="n1 already had entry 1 and received entries 1 and 2, but its log differs from them"
        )
        self.expect_value(
            "b",
            sentence="n1 did not apply entry 2, although the request that carried it had leader_commit=2",
            requirement=5,
        )

    @situation(
        "a candidate's log is longer but ends in an earlier term",
        formerly="who asks for votes has a longer log, and an older one",
        requirement=1,
    )
    def candidate_log_longer_but_older(self) -> None:
        self.expect_vote_decision(RequestVote(3, 1, 5), [D], misconception="longer_is_newer", should_grant=False)

    @situation(
        "a candidate's log ends in the same term but is shorter",
        formerly="who asks for votes lacks an entry",
        requirement=1,
    )
    def candidate_log_shorter(self) -> None:
        self.expect_vote_decision(RequestVote(3, 1, 1), [A, B], misconception="only_terms_count", should_grant=False)

    @situation(
        "a candidate lacks an entry that the voter does not know to be committed",
        formerly="an entry that may not be committed yet counts as well",
        requirement=1,
    )
    def candidate_lacks_uncommitted_entry(self) -> None:
        self.expect_vote_decision(RequestVote(3, 1, 1), [A, B], should_grant=False, leader_commit=1)

    @situation(
        "a candidate's log is at least as up to date as the voter's",
        formerly="who asks for votes has a log that is as new, or newer",
        requirement=1,
    )
    def candidate_log_up_to_date(self) -> None:
        for request in (RequestVote(3, 1, 2), RequestVote(3, 1, 3), RequestVote(3, 2, 1)):
            self.expect_vote_decision(request, [A, B], should_grant=True)

    @situation("AppendEntries fails the consistency check", formerly="entries come that do not follow", requirement=2)
    def entries_fail_consistency_check(self) -> None:
        self.run_script([(0.1, "n2", AppendEntries(1, 0, 0, [A], 0)), (0.2, "n2", AppendEntries(1, 2, 1, [C], 0))])
        self.reject_if(
            self.match_index("n2") is not None,
            misconception="does_not_look_back",
            sentence="n1 accepted AppendEntries with prev_log_index=2, although its log ends at index 1",
            about=[Last("deliver", "n1", "append_entries"), LogIndex(2)],
        )
        self.run_script([(0.1, "n2", AppendEntries(1, 0, 0, [A, B], 0)), (0.2, "n3", AppendEntries(2, 2, 2, [D], 0))])
        self.reject_if(
            self.match_index("n3") is not None,
            misconception="does_not_look_back",
            sentence=(
                "n1 accepted AppendEntries with prev_log_index=2 and prev_log_term=2, but its entry 2 is from term 1"
            ),
            about=[Last("deliver", "n1", "append_entries"), LogIndex(2)],
        )

    @situation("a heartbeat fails the consistency check", formerly="a heartbeat comes that does not fit", requirement=2)
    def heartbeat_fails_consistency_check(self) -> None:
        self.run_script([(0.1, "n2", AppendEntries(1, 0, 0, [A, B], 0)), (0.2, "n3", AppendEntries(2, 2, 2, [], 2))])
        self.reject_if(
            self.match_index("n3") is not None,
            misconception="trusts_heartbeats",
            sentence=(
                "n1 accepted a heartbeat with prev_log_index=2 and prev_log_term=2, but its entry 2 is from term 1"
            ),
            about=[Last("deliver", "n1", "append_entries"), LogIndex(2)],
        )

    @situation(
        "the follower's log extends beyond the request", formerly="the follower has more than the leader", requirement=4
    )
    def follower_log_longer_than_request(self) -> None:
        script = [(0.1, "n2", AppendEntries(1, 0, 0, [A, B], 0)), (0.2, "n3", AppendEntries(2, 1, 1, [], 2))]
        self.run_script([*script, (0.3, "ann", Peek("x"))])
        match_index = self.match_index("n3")
        self.reject_if(
            not match_index,
            sentence="n1 did not confirm entry 1, although it matches the heartbeat's prev_log_index and prev_log_term",
            expected="match index 1",
            got=f"match index {match_index}",
            about=[Last("deliver", "n1", "append_entries"), LogIndex(1)],
        )
        self.reject_if(
            match_index != 1,
            misconception="claims_its_own",
            sentence=f"n1 reported match index {match_index}, but the heartbeat verified its log only up to index 1",
            expected="match index 1",
            got=f"match index {match_index}",
            about=[Last("deliver", "n1", "append_entries"), LogIndex(1)],
        )
        self.reject_if(
            self.reply() == "b",
            misconception="commits_unseen",
            sentence=(
                "n1 applied its entry 2, which came from an earlier leader: the heartbeat had leader_commit=2, but it "
                "verified n1's log only up to index 1"
            ),
            expected="x = 'a' after applying entry 1",
            got="x = 'b' after applying entry 2",
            about=[Last("deliver", "n1", "append_entries"), LogIndex(2)],
        )

    @situation(
        "a new leader's entry conflicts with the follower's log",
        formerly="a new leader has other entries",
        requirement="log",
    )
    def conflicting_entry(self) -> None:
        script = [(0.1, "n2", AppendEntries(1, 0, 0, [A, B, C], 0)), (0.2, "n3", AppendEntries(2, 1, 1, [D], 0))]
        self.run_script(script)
        log = self.log_on_disk()
        sentence = "n1 replaced its conflicting entry 2, but it kept the old leader's entry after it"
        kept_old_entry = log[:2] == [A, D] and len(log) > 2
        self.reject_if(
            kept_old_entry,
            misconception="keeps_the_tail",
            sentence=sentence,
            expected=describe([A, D]),
            got=describe(log),
            about=[Last("deliver", "n1", "append_entries"), LogIndex(2)],
        )
        self.expect_log([A, D], sentence="n1's log does not match the new leader's after a conflict at index 2")
        same_command = Entry(2, B.command)
        script = [
            (0.1, "n2", AppendEntries(1, 0, 0, [A, B], 0)),
            (0.2, "n3", AppendEntries(2, 1, 1, [same_command], 0)),
        ]
        self.run_script(script)
        self.expect_log(
            [A, same_command],
            sentence=(
                "n1 did not replace entry 2 with the leader's entry, which has the same command but a different term"
            ),
        )

    @situation(
        "a delayed AppendEntries arrives after newer ones", formerly="an old message comes late", requirement="log"
    )
    def delayed_append_entries(self) -> None:
        first = AppendEntries(2, 0, 0, [A], 0)
        second = AppendEntries(2, 1, 1, [D, D], 0)
        self.run_script([(0.1, "n3", first), (0.2, "n3", second), (0.3, "n3", first)])
        length = len(self.log_on_disk())
        self.reject_if(
            length < 3,
            misconception="cuts_always",
            sentence="a delayed AppendEntries made n1 truncate its log, although none of its entries conflicted",
            expected="last log index 3",
            got=f"last log index {length}",
            about=Last("deliver", "n1", "append_entries"),
        )
        commit = AppendEntries(2, 3, 2, [], 3)
        script = [(0.1, "n3", first), (0.2, "n3", second), (0.3, "n3", commit), (0.4, "n3", first)]
        self.run_script(script, peers=supporters("n2", "n3"), for_s=2.0)
        self.expect_commit_index(
            3,
            sentence=(
                "n1 received leader_commit=3 and then a delayed request with leader_commit=0; when n1 became leader, "
                "its commit index was not 3"
            ),
            requirement=7,
        )

    @situation(
        "a majority stores an entry from an earlier term (figure 8)",
        formerly="a leader finds an old entry on most nodes",
        requirement=6,
    )
    def majority_stores_entry_from_earlier_term(self) -> None:
        # The leader also has an entry from its own term, which no follower stores yet.
        script = [(0.1, "n2", AppendEntries(1, 0, 0, [A], 0)), (2.0, "ann", WriteKey("x", 1))]
        peers = supporters("n2", "n3", storing=["n2"], until_s=1.9)
        self.run_script([*script, (2.01, "n2", acknowledgement(2, 1))], peers=peers, for_s=2.5)
        self.reject_if(
            not self.sent("append_entries"),
            sentence="n1 did not become leader, although all nodes voted for it",
            about=["n1", Deadline()],
        )
        self.reject_if(
            self.commit_index == 1,
            misconception="counts_old_entries",
            sentence=(
                "n1 committed entry 1, which is from term 1, before a majority stored any entry from n1's own term"
            ),
            about=[self.commits()[:1], LogIndex(1, is_commit=True)],
        )

    @situation(
        "no follower acknowledges the leader's entry", formerly="a leader writes, and nobody answers", requirement=6
    )
    def no_acknowledgements(self) -> None:
        heartbeat_response = acknowledgement(1, 0)
        script = [(2.0, "ann", WriteKey("x", 1)), (2.01, "n2", heartbeat_response)]
        self.run_script(script, peers=supporters("n2", "n3"), nodes=5, for_s=2.5)
        self.reject_if(
            self.commit_index,
            misconception="counts_what_it_sent",
            sentence="n1 committed entry 1, which it had sent to all followers but which none of them had acknowledged",
            about=[self.commits()[:1], LogIndex(1, is_commit=True)],
        )

    @situation(
        "two of four or five nodes store an entry",
        formerly="one follower of three, and of four, has the entry",
        requirement=6,
    )
    def minority_stores_entry(self) -> None:
        for nodes in (4, 5):
            script = [(2.0, "ann", WriteKey("x", 1))]
            self.run_script(script, peers=supporters("n2", "n3", storing=["n2"]), nodes=nodes, for_s=2.5)
            self.reject_if(
                self.commit_index,
                misconception="two_copies_are_enough",
                sentence=f"n1 committed an entry that only 2 of {nodes} nodes store",
                about=[self.commits()[:1], LogIndex(1, is_commit=True)],
            )

    @situation(
        "a majority stores three of the leader's four entries",
        formerly="a majority has three of four entries",
        requirement=6,
    )
    def majority_stores_prefix(self) -> None:
        # Entries 2 to 4 are from n1's own term. One response acknowledges entries 2 and 3 together.
        script: list[ScriptedMessage] = [
            (0.1, "n2", AppendEntries(1, 0, 0, [A], 0)),
            *[(2.0, "ann", WriteKey("x", 1))] * 3,
        ]
        script += [(2.1, name, acknowledgement(2, 3)) for name in ("n2", "n3")]
        self.run_script(script, peers=supporters("n2", "n3"), nodes=5, for_s=2.5)
        self.expect_commit_index(
            3,
            sentence=(
                "three of five nodes, including the leader n1, store its log up to entry 3, which is from the current "
                "term, but n1's commit index is not 3"
            ),
        )

    @situation(
        "clients send requests during crashes, partitions, message loss and duplication",
        formerly="clients write, and everything goes wrong",
        requirement=6,
    )
    def random_faults(self) -> None:
        for _ in range(3):
            self.run_clients(loss=0.05, duplicate=0.05, crashes_per_s=1.0, partitions_per_s=1.0, aim=0.8)

    @situation(CONVERSATION_CASE, requirement=6)
    def random_conversation(self) -> None:
        Conversation(self, self.random.randint(3, 5)).run(STEPS)

    @situation(CLUSTER_CASE, requirement=6)
    def random_cluster(self) -> None:
        self.run_swarm()

    @situation("the example: an empty follower receives two entries", requirement=3)
    def example(self) -> None:
        self.run_script([(0.1, "n2", AppendEntries(2, 0, 0, [A, D], 0))])
        self.expect_log([A, D], sentence="n1 received the leader's entries 1 and 2, but its log differs from them")
        self.reject_if(
            self.match_index("n2") != 2,
            sentence="n1 stored the leader's entries 1 and 2, but `handle_append_entries` did not return 2",
            expected="match index 2",
            got=f"match index {self.match_index('n2')}",
            about=[Last("deliver", "n1", "append_entries"), LogIndex(2)],
            requirement=4,
        )

    def expect_vote_decision(
        self,
        request: RequestVote,
        log: list[Entry],
        *,
        should_grant: bool,
        misconception: str = "",
        leader_commit: int = 2,
    ) -> None:
        """Replicate `log` to n1, send it n3's vote request, and require its decision to match `should_grant`."""
        self.run_script([(0.1, "n2", AppendEntries(log[-1].term, 0, 0, log, leader_commit)), (0.2, "n3", request)])
        decision = "did not vote for" if should_grant else "voted for"
        self.reject_if(
            bool(self.votes("n3")) != should_grant,
            misconception=misconception,
            sentence=(
                f"n1 {decision} n3, although n3's log ends at index {request.last_log_index} in term "
                f"{request.last_log_term} and n1's log ends at index {len(log)} in term {log[-1].term}"
            ),
            about=Last("deliver", "n1", "request_vote", peer="n3"),
        )

    def commits(self) -> list[Event]:
        """Return the messages in which n1 announced a commit index above 0."""
        return [event for event in self.sent("append_entries") if event.fields["leader_commit"]]

    def expect_commit_index(self, index: int, *, sentence: str, requirement: int = 6) -> None:
        """Reject the answer unless the leader n1 has committed exactly the entries up to `index`."""
        got = self.commit_index
        self.reject_if(
            got != index,
            sentence=sentence,
            expected=f"commit index {index}",
            got=f"commit index {got}",
            about=[Last("send", "n1", "append_entries"), LogIndex(index)],
            requirement=requirement,
        )

    @property
    def commit_index(self) -> int:
        """Return n1's commit index, as it appears in the last `AppendEntries` that n1 sent."""
        return self.sent("append_entries")[-1].fields["leader_commit"]
