"""The check of exercise 10.3: what a node has promised it still knows, at whatever moment it has crashed."""

from __future__ import annotations

from labsupport.checks.run import situation
from labsupport.lessons.l10_raft.raft import AppendEntries, InstallSnapshot, Peek, RequestVote, WriteKey
from labsupport.lessons.l10_raft.replication import A, B, D, E
from labsupport.lessons.l10_raft.scripted import RaftTrial, loyal
from labsupport.node.faults import Crash

DIES = [Crash("n1", at_s, restart_after_s=0.01) for at_s in (0.25, 0.27)]  # a start must not spoil the disk


class Remembering(RaftTrial):
    passed = "whenever a node crashed, it kept its vote, its term and its entries"

    @situation("a leader's entries come")
    def calm(self) -> None:
        lines = [(0.1, "n2", AppendEntries(1, 0, 0, [A, B], 0)), (0.2, "n2", AppendEntries(1, 2, 1, [], 2))]
        self.among([*lines, (0.3, "ann", Peek("x"))])
        sentence = "two entries are committed, and n1 has not carried them out"
        self.wrong(self.told() != "b", "", sentence, "b", self.told())

    @situation("a node that knew a later term has crashed")
    def term(self) -> None:
        lines = [(0.1, "n2", AppendEntries(5, 0, 0, [], 0)), (0.3, "n3", AppendEntries(4, 0, 0, [], 0))]
        self.among(lines, *DIES)
        sentence = "n1 followed the leader of term 5; after a crash it follows that of term 4, who is none any more"
        self.wrong(self.matched("n3") is not None, "forgets_its_term", sentence)

    @situation("a node that has voted has crashed")
    def vote(self) -> None:
        self.among([(0.1, "n2", RequestVote(5, 0, 0)), (0.3, "n3", RequestVote(5, 0, 0))], *DIES)
        self.wrong(not self.votes("n2"), "", "n2 asked first, and did not get n1's vote")
        self.wrong(self.votes("n3"), "forgets_its_vote", "n1 voted for n2 and, after a crash, for n3 in the same term")
        self.among([(0.9, "n3", RequestVote(1, 0, 0))], Crash("n1", at_s=0.85, restart_after_s=0.01))
        sentence = "n1 was a candidate in term 1, had voted for itself and, after a crash, voted for n3"
        self.wrong(self.votes("n3", 1), "forgets_its_vote", sentence)

    @situation("a node has thrown an entry away")
    def shorter(self) -> None:
        self.among([(0.1, "n2", AppendEntries(1, 0, 0, [A, B], 0)), (0.2, "n3", AppendEntries(2, 2, 2, [], 0))], *DIES)
        log = self.on_disk()
        self.wrong(B in log, "", "n1's second entry was not the leader's, and is on the disk still", [A], log)

    @situation("a node that has taken entries has crashed")
    def log(self) -> None:
        lines = [(0.1, "n2", AppendEntries(1, 0, 0, [A, B], 0)), (0.2, "n3", AppendEntries(2, 1, 1, [D], 0))]
        self.among([*lines, (0.3, "n3", AppendEntries(2, 2, 2, [], 2)), (0.4, "ann", Peek("x"))], *DIES)
        sentence = "n1 had told the leader that it has two entries; after a crash it has not"
        self.wrong(self.matched("n3", after_s=0.3) != 2, "forgets_its_log", sentence)
        self.wrong(self.told() != "d", "", "two entries are committed, and n1 does not say what the second wrote", "d")
        log = self.on_disk()
        self.wrong(log != [A, D], "", "n1 has two entries, and they are not under `log` on the disk", [A, D], log)

    @situation("the log begins behind a snapshot")
    def behind(self) -> None:
        lines = [(0.1, "n3", InstallSnapshot(2, 40, 2, {})), (0.2, "n3", AppendEntries(2, 40, 2, [D], 0))]
        self.among([*lines, (0.25, "n2", AppendEntries(3, 40, 2, [E], 0))])
        log = self.on_disk()
        sentence = "the 41st entry was replaced, and the disk does not have what the log has behind its snapshot"
        self.wrong(log != [E], "", sentence, [E], log)

    @situation("a leader writes")
    def leads(self) -> None:
        self.among([(2.0, "ann", WriteKey("x", 1))], answers=loyal("n2", "n3", keeps=["n2"]), for_s=2.5)
        lost = self.told("write_ok") and not self.on_disk()
        sentence = "ann was told that her write is done; n1 is one of two that have it, in memory"
        self.wrong(lost, "forgets_its_log", sentence)

    @situation("a node crashes before it saves")
    def too_late(self) -> None:
        lines = [(0.1, "n2", AppendEntries(1, 0, 0, [A, B], 0)), (0.2, "n2", AppendEntries(1, 2, 1, [], 0))]
        for _ in self.whenever_it_dies(lambda: self.among(lines)):
            promised = any(event.fields["match"] == 2 for event in self.said("appended", "n2") if event.at_s < 0.2)
            lost = promised and self.matched("n2", after_s=0.2) != 2
            self.wrong(lost, "saves_too_late", "n1 told the leader that it has two entries, crashed, and has not")

    @situation("a node crashes while it saves")
    def torn(self) -> None:
        lines = [
            (0.1, "n2", RequestVote(5, 0, 0)),
            (0.2, "n2", RequestVote(6, 0, 0)),
            (0.3, "n3", RequestVote(5, 0, 0)),
        ]
        for _ in self.whenever_it_dies(lambda: self.among(lines)):
            twice = self.votes("n2", 5) and self.votes("n3", 5)
            self.wrong(twice, "saves_one_by_one", "n1 crashed between two saves, and has voted for n2 and n3 in term 5")

    @situation("clients write, and nodes crash all the time")
    def whatever(self) -> None:
        for _ in range(3):
            self.serve(crash_at_save=0.02, crashes_per_s=2.0, partitions_per_s=0.5, aim=0.8, down_ms=(5.0, 60.0))
