"""The check of exercise 10.4: a log is cut short, and nobody can tell it from a whole one."""

from __future__ import annotations

import functools

from labsupport.checks.run import situation
from labsupport.lessons.l10_raft.raft import AppendEntries, Entry, InstallSnapshot, Peek
from labsupport.lessons.l10_raft.scripted import Line, RaftTrial
from labsupport.node.faults import Crash, Partition

MANY = [Entry(1, ["cas", "x", number - 1 or None, number]) for number in range(1, 31)]  # more than a log may keep
MANY[28:] = [Entry(1, ["cas", "x", *change]) for change in ((30, 99), (28, 30))]  # whoever does them twice has 99
DIES = Crash("n1", at_s=0.35, restart_after_s=0.01)
# n2 says that 25 entries are committed, then that all are; after each ann asks n1 for x.
HEARTBEATS = [(0.4, "n2", AppendEntries(3, 30, 1, [], 25)), (0.5, "n2", AppendEntries(3, 30, 1, [], 30))]
LATER = [*HEARTBEATS, (0.45, "ann", Peek("x")), (0.6, "ann", Peek("x"))]


def thirty(commit: int = 30) -> list[Line]:
    """n2 leads term 3, and n1 learns of thirty entries of term 1; so many are committed."""
    return [(0.1, "n2", AppendEntries(3, 0, 0, MANY, 0)), (0.2, "n2", AppendEntries(3, 30, 1, [], commit))]


class Compacting(RaftTrial):
    passed = "logs stayed short, and no node forgot or lost what it had said that it has"

    @situation("thirty entries are carried out")
    def long(self) -> None:
        self.among([*thirty(), (0.3, "ann", Peek("x"))])
        self.wrong(self.told() != 30, "", "the last of thirty entries has made x 30", 30, self.told())
        left = len(self.on_disk())
        sentence = f"all thirty entries have been carried out, and {left} of them are on the disk"
        self.wrong(left > 20, "never_cuts", sentence)

    @situation("the leader asks what stands before the next entry")
    def last_term(self) -> None:
        self.among([*thirty(), (0.3, "n2", AppendEntries(3, 30, 1, [MANY[0]], 30))])
        sentence = "n1 has thirty entries of term 1 in its snapshot, and says that the next one does not follow them"
        self.wrong(self.matched("n2") != 31, "forgets_the_last_term", sentence)

    @situation("some entries are not committed yet")
    def some_left(self) -> None:
        self.among([*thirty(25), (0.3, "n2", AppendEntries(3, 30, 1, [], 30)), (0.4, "ann", Peek("x"))])
        sentence = "n1 had told the leader of thirty entries; since its snapshot of the first 25 it has fewer"
        self.wrong(self.matched("n2") != 30, "cuts_too_much", sentence)
        self.wrong(self.told() != 30, "", "the last of thirty entries has made x 30", 30, self.told())

    @situation("a node starts again")
    def restart(self) -> None:
        self.among([*thirty(), *LATER], DIES)
        sentence = "thirty entries were carried out, and after a crash x is not what they have made of it"
        self.wrong(self.told() != 30, "" if self.told() else "forgets_the_state", sentence, 30, self.told())
        sentence = "after a crash n1 does not know any more which term its snapshot ends with"
        self.wrong(self.matched("n2", after_s=0.5) != 30, "forgets_the_last_term", sentence)

    @situation("a node starts again, and not all is committed")
    def restart_early(self) -> None:
        """Only the leader can say whether the last five are."""
        self.among([*thirty(25), *LATER], DIES)
        told = [event.fields["value"] for event in self.said("read_ok", "ann")]
        what = "25 of 30 entries were committed when n1 crashed; after a while the leader says that all are"
        self.wrong(told != [25, 30], "", what, "x is 25, then 30", f"x is {told}")

    @situation("a snapshot comes")
    def comes(self) -> None:
        lines = [(0.1, "n2", AppendEntries(1, 0, 0, MANY[:5], 0)), (0.2, "n3", InstallSnapshot(2, 40, 2, {"x": 40}))]
        lines += [(0.3, "ann", Peek("x")), (0.4, "n3", AppendEntries(2, 40, 2, [], 40)), (0.5, "ann", Peek("x"))]
        self.among(lines)
        self.wrong(self.told() != 40, "", "the leader's snapshot says that x is 40", 40, self.told())
        sentence = "n1 has the leader's snapshot, and does not know which term it ends with"
        self.wrong(self.matched("n3") != 40, "forgets_the_last_term", sentence)
        self.among(lines, Crash("n1", at_s=0.25, restart_after_s=0.01))
        sentence = "n1 has told the leader that it has its snapshot; after a crash it has not"
        self.wrong(self.matched("n3") != 40 or self.told() != 40, "snapshot_in_memory", sentence)
        log = self.on_disk()
        self.wrong(log, "", "the snapshot has n1's five entries, and after a crash they stand behind it", [], log)

    @situation("a snapshot comes late")
    def late(self) -> None:
        self.among([*thirty(25), (0.3, "n2", InstallSnapshot(3, 10, 1, {"x": 10})), (0.4, "ann", Peek("x"))])
        sentence = "n1 had carried out 25 entries; then came an old snapshot"
        self.wrong(self.told() != 25, "goes_back", sentence, 25, self.told())

    @situation("a snapshot comes that is older than the log's end")
    def within(self) -> None:
        lines = [(0.1, "n2", AppendEntries(1, 0, 0, MANY, 0)), (0.2, "n2", InstallSnapshot(1, 20, 1, {"x": 20}))]
        self.among([*lines, (0.3, "n2", AppendEntries(1, 30, 1, [], 30)), (0.4, "ann", Peek("x"))])
        sentence = "n1 had told the leader of thirty entries; the snapshot holds twenty, and the other ten are gone"
        self.wrong(self.matched("n2") != 30, "drops_what_it_has", sentence)
        lines = [(0.1, "n2", AppendEntries(1, 0, 0, MANY, 0)), (0.2, "n3", InstallSnapshot(2, 20, 2, {"x": 20}))]
        self.among([*lines, (0.3, "ann", Peek("x"))], for_s=1.2)
        self.wrong(self.told() != 20, "", "n1 had carried out nothing, and did not take the snapshot", 20, self.told())
        asked = self.said("request_vote", "n3")
        sentence = "the snapshot's last entry is of term 2, and n1's twentieth was not; it kept those that followed it"
        self.wrong(asked and asked[-1].fields["length"] > 20, "keeps_what_does_not_follow", sentence)

    @situation("a node crashes while it saves a snapshot, its own or the leader's")
    def torn(self) -> None:
        later = [*((at_s, *HEARTBEATS[1][1:]) for at_s in (0.5, 0.55)), (0.6, "ann", Peek("x"))]
        for lines in (thirty(25), [*thirty(0), (0.3, "n2", InstallSnapshot(3, 20, 1, {"x": 20}))]):
            for _ in self.whenever_it_dies(functools.partial(self.among, [*lines, *later])):
                promised = any(event.fields["match"] == 30 for event in self.said("appended", "n2"))
                kept = self.matched("n2", after_s=0.5) == 30 and self.told() == 30
                sentence = "n1 crashed between two saves, and its snapshot and its log do not belong together"
                self.wrong(promised and not kept, "saves_one_by_one", sentence)

    @situation("a node is away for long, and nodes crash")
    def whatever(self) -> None:
        for _ in range(2):
            self.serve(Partition([["n2"]], 0.5, 2.5), crashes_per_s=1.0, crash_at_save=0.01, aim=0.5, rate=40.0)
