"""The check of exercise 10.2: what of a leader's log a follower takes, whom it lets lead, and when a leader commits."""

from __future__ import annotations

from labsupport.checks.run import situation
from labsupport.lessons.l10_raft.raft import Appended, AppendEntries, Entry, Peek, RequestVote, WriteKey
from labsupport.lessons.l10_raft.scripted import RaftTrial, loyal


def entry(term: int, value: str) -> Entry:
    """A client has written this value."""
    return Entry(term, ["write", "x", value])


A, B, C = entry(1, "a"), entry(1, "b"), entry(1, "c")  # of the leader of term 1, n2
D, E = entry(2, "d"), entry(3, "e")  # of later ones


class Logs10(RaftTrial):
    passed = "all nodes carried out the same entries, and nothing was committed too early, or never"

    @situation("two entries come, and are committed")
    def calm(self) -> None:
        lines = [(0.1, "n2", AppendEntries(1, 0, 0, [A, B], 0)), (0.2, "n2", AppendEntries(1, 2, 1, [], 2))]
        self.among([*lines, (0.3, "ann", Peek("x"))])
        told = [event.fields["match"] for event in self.said("appended", "n2")]
        self.wrong(set(told) != {2}, "", "n1 has both entries of the leader's", "match=2", f"match={told}")
        sentence = "both entries are committed, and n1 has not carried them out"
        self.wrong(self.told() != "b", "", sentence, "b", self.told())

    @situation("committed entries come, some of them new")
    def at_once(self) -> None:
        lines = [(0.1, "n2", AppendEntries(1, 0, 0, [A], 0)), (0.2, "n2", AppendEntries(1, 0, 0, [A, B], 2))]
        self.among([*lines, (0.3, "ann", Peek("x"))])
        log = self.on_disk()
        self.wrong(log != [A, B], "", "the second of two entries was new to n1, and is not in its log", [A, B], log)
        self.wrong(self.told() != "b", "", "two entries are committed, and n1 waits for something", "b", self.told())

    @situation("who asks for votes has a longer log, and an older one")
    def older(self) -> None:
        self.asked_by(RequestVote(3, 1, 5), [D], "longer_is_newer", may=False)

    @situation("who asks for votes lacks an entry")
    def shorter(self) -> None:
        self.asked_by(RequestVote(3, 1, 1), [A, B], "only_terms_count", may=False)

    @situation("an entry that may not be committed yet counts as well")
    def open_entries(self) -> None:
        self.asked_by(RequestVote(3, 1, 1), [A, B], "", may=False, committed=1)

    @situation("who asks for votes has a log that is as new, or newer")
    def newer(self) -> None:
        for request in (RequestVote(3, 1, 2), RequestVote(3, 1, 3), RequestVote(3, 2, 1)):
            self.asked_by(request, [A, B], "", may=True)

    @situation("entries come that do not follow")
    def gap(self) -> None:
        lines = [(0.1, "n2", AppendEntries(1, 0, 0, [A], 0)), (0.2, "n2", AppendEntries(1, 2, 1, [C], 0))]
        self.among(lines)
        sentence = "n1 lacks the second entry, and took the third"
        self.wrong(self.matched("n2") is not None, "does_not_look_back", sentence)
        lines = [(0.1, "n2", AppendEntries(1, 0, 0, [A, B], 0)), (0.2, "n3", AppendEntries(2, 2, 2, [D], 0))]
        self.among(lines)
        sentence = "n3 sent what follows an entry of term 2; n1 has one of term 1 there, and took it"
        self.wrong(self.matched("n3") is not None, "does_not_look_back", sentence)

    @situation("a heartbeat comes that does not fit")
    def heartbeat(self) -> None:
        self.among([(0.1, "n2", AppendEntries(1, 0, 0, [A, B], 0)), (0.2, "n3", AppendEntries(2, 2, 2, [], 2))])
        sentence = "n1's second entry is of term 1 and the leader's of term 2, and n1 says that they are the same"
        self.wrong(self.matched("n3") is not None, "trusts_heartbeats", sentence)

    @situation("the follower has more than the leader")
    def more(self) -> None:
        lines = [(0.1, "n2", AppendEntries(1, 0, 0, [A, B], 0)), (0.2, "n3", AppendEntries(2, 1, 1, [], 2))]
        self.among([*lines, (0.3, "ann", Peek("x"))])
        self.wrong(not self.matched("n3"), "", "n1 has the leader's first entry, and says that it has not")
        sentence = "n3 has asked about the first entry, and n1 speaks for two"
        self.wrong(self.matched("n3") != 1, "claims_its_own", sentence, 1, self.matched("n3"))
        sentence = "two entries of the leader's are committed; n1 has seen one, and carried out another one of its own"
        self.wrong(self.told() == "b", "commits_unseen", sentence, "a", "b")

    @situation("a new leader has other entries")
    def conflict(self) -> None:
        self.among([(0.1, "n2", AppendEntries(1, 0, 0, [A, B, C], 0)), (0.2, "n3", AppendEntries(2, 1, 1, [D], 0))])
        log = self.on_disk()
        sentence = "n3's second entry replaced n1's, and the third one stayed"
        self.wrong(log[:2] == [A, D] != log, "keeps_the_tail", sentence, [A, D], log)
        self.wrong(log != [A, D], "", "n1's log is not the leader's", [A, D], log)
        again = Entry(2, B.command)  # somebody has written the same once more
        self.among([(0.1, "n2", AppendEntries(1, 0, 0, [A, B], 0)), (0.2, "n3", AppendEntries(2, 1, 1, [again], 0))])
        log = self.on_disk()
        self.wrong(log != [A, again], "", "n1's second entry is still that of term 1", [A, again], log)

    @situation("an old message comes late")
    def late(self) -> None:
        first, then = AppendEntries(2, 0, 0, [A], 0), AppendEntries(2, 1, 1, [D, D], 0)
        self.among([(0.1, "n3", first), (0.2, "n3", then), (0.3, "n3", first)])
        left = len(self.on_disk())
        self.wrong(left < 3, "cuts_always", "n1 had three entries, and a late message took some away", 3, left)
        known = AppendEntries(2, 3, 2, [], 3)
        lines = [(0.1, "n3", first), (0.2, "n3", then), (0.3, "n3", known), (0.4, "n3", first)]
        self.among(lines, answers=loyal("n2", "n3"), for_s=2.0)
        sentence = "n1 knew that three entries are committed; a late message knew of none, and now n1 leads"
        self.wrong(self.committed != 3, "", sentence, "3 committed", self.committed)

    @situation("a leader finds an old entry on most nodes")
    def old_entry(self) -> None:
        """The leader has written something, too, which nobody else has yet."""
        lines = [(0.1, "n2", AppendEntries(1, 0, 0, [A], 0)), (2.0, "ann", WriteKey("x", 1))]
        copies = loyal("n2", "n3", keeps=["n2"], until_s=1.9)
        self.among([*lines, (2.01, "n2", Appended(2, 1, 1))], answers=copies, for_s=2.5)
        self.wrong(not self.said("append_entries"), "", "n1 has all votes, and does not lead")
        sentence = "n1 leads a later term, and has committed an entry of term 1 because n2 has it, too"
        self.wrong(self.committed == 1, "counts_old_entries", sentence)

    @situation("a leader writes, and nobody answers")
    def alone(self) -> None:
        late = Appended(1, 0, 0)  # n2's answer to a heartbeat, from before the write
        lines = [(2.0, "ann", WriteKey("x", 1)), (2.01, "n2", late)]
        self.among(lines, answers=loyal("n2", "n3"), nodes=5, for_s=2.5)
        sentence = "n1 has sent its entry to all, and committed it; nobody has said that it came"
        self.wrong(self.committed, "counts_what_it_sent", sentence)

    @situation("one follower of three, and of four, has the entry")
    def one_follower(self) -> None:
        for nodes in (4, 5):
            writes = [(2.0, "ann", WriteKey("x", 1))]
            self.among(writes, answers=loyal("n2", "n3", keeps=["n2"]), nodes=nodes, for_s=2.5)
            sentence = f"{nodes} nodes, two have the entry, and it is committed"
            self.wrong(self.committed, "two_copies_are_enough", sentence)

    @situation("a majority has three of four entries")
    def majority(self) -> None:
        """The second and the third, which come at once, are of n1's own term; the last is still under way."""
        lines = [(0.1, "n2", AppendEntries(1, 0, 0, [A], 0)), *[(2.0, "ann", WriteKey("x", 1))] * 3]
        lines += [(2.1, name, Appended(2, 3, 3)) for name in ("n2", "n3")]
        self.among(lines, answers=loyal("n2", "n3"), nodes=5, for_s=2.5)
        sentence = "three of five nodes have the first three of n1's entries"
        self.wrong(self.committed != 3, "", sentence, "3 committed", self.committed)

    @situation("clients write, and everything goes wrong")
    def whatever(self) -> None:
        for _ in range(3):
            self.serve(loss=0.05, duplicate=0.05, crashes_per_s=1.0, partitions_per_s=1.0, aim=0.8)

    def asked_by(self, asks: RequestVote, log: list[Entry], misconception: str, may: bool, committed: int = 2) -> None:
        """Let n3 ask n1, which has this log, for its vote."""
        self.among([(0.1, "n2", AppendEntries(log[-1].term, 0, 0, log, committed)), (0.2, "n3", asks)])
        theirs = f"n3 has {asks.length} entries, the last of term {asks.last_term}"
        mine = f"n1 has {len(log)}, the last of term {log[-1].term}"
        what = "did not get n1's vote" if may else "got n1's vote"
        self.wrong(bool(self.votes("n3")) != may, misconception, f"{theirs}, and {what}; {mine}")

    @property
    def committed(self) -> int:
        """How many entries n1 has last told its followers to be committed."""
        return self.said("append_entries")[-1].fields["commit"]
