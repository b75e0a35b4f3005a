"""The check of exercise 10.5: what clients are told, by a leader that may be none any more, and by whole clusters."""

from __future__ import annotations

from labsupport.checks.run import situation
from labsupport.lessons.l10_raft.raft import AppendEntries, CompareAndSet, Entry, ReadKey, WriteKey
from labsupport.lessons.l10_raft.scripted import RaftTrial, loyal
from labsupport.node.faults import Link
from labsupport.node.messages import ERROR_CODES
from labsupport.workloads import Step

BOTH = ("n2", "n3")


class Telling(RaftTrial):
    passed = "no client could tell the nodes from one store, whoever led, died or was cut off"

    @situation("clients write, read and compare")
    def calm(self) -> None:
        steps = [
            (2.0, "n1", Step("write", "x", 1)),
            (3.0, "n2", Step("read", "x")),
            (4.0, "n3", Step("cas", "x", [1, 2])),
            (5.0, "n1", Step("read", "x")),
        ]
        history = self.ask("lin-kv", 3, steps)
        sentence = "x was 1, and then 2, and the two reads were answered otherwise"
        self.wrong([one.result for one in history if one.kind == "read"] != [1, 2], "", sentence)

    @situation("the network is slow")
    def slow(self) -> None:
        steps = [(3.0, "n1", Step("write", "x", 1)), (4.5, "n1", Step("read", "x"))]
        self.ask("lin-kv", 3, steps, link=Link(delay_ms=40.0))

    @situation("many clients ask at a time")
    def at_a_time(self) -> None:
        asked = [Step("read", "x"), Step("read", "x"), Step("write", "y", 1), Step("read", "y")]
        steps = [(3.0, "n1", step) for step in asked * 8]
        self.ask("lin-kv", 3, steps, silent="one_client_only", link=Link(delay_ms=40.0))

    @situation("a leader is alone with a write")
    def write_alone(self) -> None:
        self.among([(2.0, "ann", WriteKey("x", 1))], answers=loyal(*BOTH), for_s=4.0)
        copies = [entry.command for entry in self.on_disk()].count(["write", "x", 1])  # beside an entry of its own
        self.wrong(copies > 1, "does_it_twice", f"ann asked for one write, and n1 has put {copies} into its log")
        codes = [event.fields["code"] for event in self.said("error", "ann")]
        sure = any(ERROR_CODES.get(code, ("", False))[1] for code in codes)
        sentence = "n1 has told ann that her write will not happen; it is still in its log"
        self.wrong(sure, "refuses_what_may_happen", sentence)
        sentence = "nobody but n1 has the write, and ann was told that it is done"
        self.wrong(self.told("write_ok"), "answers_too_early", sentence)

    @situation("a leader is cut off, and is asked")
    def read_alone(self) -> None:
        """What it has seems to answer not only a read, but also a write and a comparison that would change nothing."""
        for question in (ReadKey("x"), WriteKey("x", 1), CompareAndSet("x", 5, 6)):
            lines = [(2.0, "ann", WriteKey("x", 1)), (2.5, "ann", question)]
            self.among(lines, answers=loyal(*BOTH, keeps=BOTH, until_s=2.3), for_s=4.0)
            self.wrong(not self.told("write_ok"), "", "all three nodes have the write, and ann was told nothing")
            told = [event for kind in ("read_ok", "write_ok", "error") for event in self.said(kind, "ann", after_s=2.4)]
            sure = [event.label for event in told if event.fields.get("code") in (None, 22)]
            sentence = "nobody has answered n1 for a while: there may be a new leader, and a new x; and it answered ann"
            self.wrong(sure, "believes_it_leads", sentence, "silence", sure)

    @situation("a leader was replaced, and is asked before it knows")
    def read_twice(self) -> None:
        """n3 has the first question in its log. When the second one is asked, x is 2."""
        log = [Entry(1, ["read", "x"]), Entry(90, ["write", "x", 2])]
        lines = [(2.0, "ann", ReadKey("x")), (2.1, "ann", ReadKey("x")), (2.2, "n3", AppendEntries(90, 0, 0, log, 2))]
        self.among(lines, answers=loyal(*BOTH), for_s=2.4)
        told = [event.fields["value"] for event in self.said("read_ok", "ann")]
        sentence = "both reads were answered by the entry of the first, and that is the past"
        self.wrong(len(told) > 1, "", sentence, "one answer", told)
        leads = any(event.fields["term"] == 90 for event in self.said("append_entries"))
        self.wrong(leads, "", "n3 leads term 90, and n1 sends the others entries in that term, as if it led")

    @situation("a new leader is asked before it has committed anything")
    def read_early(self) -> None:
        """Its log has an entry that was acknowledged by the leader before, and it does not know that."""
        lines = [(0.1, "n2", AppendEntries(1, 0, 0, [Entry(1, ["write", "x", 1])], 0)), (2.0, "ann", ReadKey("x"))]
        self.among(lines, answers=loyal(*BOTH, keeps=BOTH), for_s=2.6)
        silent = not self.said("read_ok", "ann")
        self.wrong(silent, "", "n1 leads, all others have what it has, and ann's read was not answered")
        sentence = "n1 had 1 for x in its log, and read x before that was carried out"
        self.wrong(self.told() != 1, "reads_too_early", sentence, 1, self.told())

    @situation("another entry takes a write's place")
    def replaced(self) -> None:
        """n3 leads a later term, and has written something else; n1 carries it out at once, or when it leads again."""
        for commit in (1, 0):
            lines = [
                (2.0, "ann", WriteKey("x", 1)),
                (2.2, "n3", AppendEntries(90, 0, 0, [Entry(90, ["write", "x", 2])], commit)),
                (3.5, "ann", ReadKey("x")),
            ]
            self.among(lines, answers=loyal(*BOTH, keeps=BOTH, from_s=2.2), for_s=4.5)
            sentence = "n3's entry took the place of ann's, and ann was told that hers is done"
            self.wrong(self.told("write_ok"), "answers_for_another", sentence)
            sentence = "n1 leads again after n3, and ann's read was not answered within a second"
            self.wrong(self.told() != 2, "", sentence, 2, self.told())

    @situation("clients ask, and everything goes wrong")
    def whatever(self) -> None:
        for _ in range(2):
            self.serve(loss=0.02, crashes_per_s=1.0, partitions_per_s=1.0, aim=0.8)
