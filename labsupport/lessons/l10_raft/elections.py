"""The check of exercise 10.1: who leads. One node is asked for votes and given some, then whole clusters elect."""

from __future__ import annotations

from labsupport.checks.run import situation
from labsupport.lessons.l10_raft.raft import Appended, AppendEntries, RequestVote, Vote
from labsupport.lessons.l10_raft.replication import D
from labsupport.lessons.l10_raft.scripted import Line, RaftTrial, loyal, when_asked
from labsupport.node.faults import Crash, Partition


class Voting(RaftTrial):
    passed = "no term had two leaders, and a majority never was without one for long"

    @situation("three nodes that are well")
    def three(self) -> None:
        self.elect(3, 4.0)

    @situation("a node is asked for its vote by two")
    def two_ask(self) -> None:
        """Early, so that n1 is no candidate itself."""
        self.among([(0.1, "n2", RequestVote(5, 0, 0)), (0.2, "n3", RequestVote(5, 0, 0))])
        self.wrong(not self.votes("n2"), "", "n2 was the first to ask n1 in term 5, and did not get its vote")
        self.wrong(self.votes("n3"), "votes_twice", "n1 voted for n2 and for n3, both in term 5")

    @situation("a candidate is asked for its vote")
    def candidate_is_asked(self) -> None:
        self.among([], answers=when_asked(lambda name, asked: RequestVote(asked.term, 0, 0)), for_s=1.0)
        self.wrong(self.votes("n2"), "votes_twice", "n1 is a candidate, and votes for n2 in the same term")

    @situation("a new term begins")
    def new_term(self) -> None:
        self.among([(0.1, "n2", RequestVote(5, 0, 0)), (0.2, "n3", RequestVote(6, 0, 0))])
        self.wrong(not self.votes("n3"), "one_vote_for_ever", "n1 voted in term 5, and has no vote in term 6")

    @situation("a candidate of the past asks")
    def past(self) -> None:
        self.among([(0.1, "n2", AppendEntries(5, 0, 0, [], 0)), (0.2, "n3", RequestVote(4, 0, 0))])
        self.wrong(self.votes("n3"), "votes_in_the_past", "n1 was in term 5, and then voted in term 4")
        told = [event.fields["term"] for event in self.said("vote", "n3")]
        self.wrong(4 in told, "", "n1 is in term 5, and its answer does not say so", "term=5", "term=4")

    @situation("a node crashes when it has voted")
    def crashed(self) -> None:
        lines = [(0.1, "n2", RequestVote(5, 0, 0)), (0.2, "n3", RequestVote(5, 0, 0))]
        told = "n1 crashed after it had voted for n2 in term 5, and then voted for n3"
        for _ in self.whenever_it_dies(lambda: self.among(lines)):
            self.wrong(self.votes("n2") and self.votes("n3"), "tells_before_it_saves", told)
        self.among(lines, Crash("n1", 0.15, 0.01))
        self.wrong(self.votes("n2") and self.votes("n3"), "tells_before_it_saves", told)
        self.among([(0.9, "n3", RequestVote(1, 0, 0))], Crash("n1", 0.85, 0.01))
        told = "n1 asked for votes in term 1 and, after a crash, voted for n3 in the same term"
        self.wrong(self.votes("n3", 1), "tells_before_it_saves", told)

    @situation("a candidate's log is old")
    def old_log(self) -> None:
        self.among([(0.1, "n2", AppendEntries(2, 0, 0, [D], 0)), (0.2, "n3", RequestVote(3, 1, 1))])
        self.wrong(self.votes("n3"), "any_log_will_do", "n1 has an entry of term 2, and voted for n3, which has none")

    @situation("one vote of four, and of five")
    def one_vote(self) -> None:
        for nodes in (4, 5):
            self.among([], answers=loyal("n2"), nodes=nodes, for_s=2.0)
            sentence = f"n1 leads {nodes} nodes with its own vote and n2's"
            self.wrong(self.said("append_entries"), "two_are_enough", sentence)

    @situation("all others refuse")
    def refusals(self) -> None:
        self.among([], answers=when_asked(lambda name, asked: Vote(asked.term, False)), for_s=2.0)
        self.wrong(self.said("append_entries"), "counts_refusals", "n2 and n3 have refused, and n1 leads")

    @situation("two nodes of five are dead")
    def two_dead(self) -> None:
        self.among([], answers=loyal("n2", "n3", "n4"), nodes=5, for_s=2.0)
        name = "" if self.said("append_entries") else "waits_for_all"
        self.among([], answers=loyal("n2", "n3"), nodes=5, for_s=2.0)
        self.wrong(not self.said("append_entries"), name, "n1, n2 and n3 are for n1, and it does not lead")

    @situation("the same vote comes again")
    def same_vote(self) -> None:
        self.among([], answers=loyal("n2"), nodes=5, for_s=2.0, duplicate=1.0)
        self.wrong(self.said("append_entries"), "counts_a_vote_twice", "n1 leads five nodes with the vote of n2 alone")

    @situation("each campaign has its term")
    def campaigns(self) -> None:
        self.among([], for_s=3.0)
        terms = [event.fields["term"] for event in self.said("request_vote", "n2")]
        self.wrong(len(terms) < 2, "asks_once", "n1 asked for votes in vain, and not again")
        sentence = "n1 asked in vain, and began no new term"
        self.wrong(len(set(terms)) < len(terms), "same_term_again", sentence)

    @situation("a vote comes late")
    def late_vote(self) -> None:
        turns = {("n2", 1), ("n3", 2)}
        in_turns = when_asked(lambda name, asked: Vote(asked.term, (name, asked.term) in turns))
        late = when_asked(lambda name, asked: Vote(1, True) if (name, asked.term) == ("n2", 2) else None)
        self.among([], answers=in_turns, nodes=5, for_s=1.7)
        told = "n2 voted for n1 in one term and n3 in the next; with its own vote that makes two of five, and n1 leads"
        self.wrong(self.said("append_entries"), "counts_old_votes", told)
        self.among([], answers=late, for_s=2.0)
        sentence = "n1 leads with a vote that n2 gave in an earlier term"
        self.wrong(self.said("append_entries"), "counts_old_votes", sentence)

    @situation("a candidate is refused from a later term")
    def refused(self) -> None:
        self.among([], answers=when_asked(lambda name, asked: Vote(max(asked.term, 50), False)), for_s=2.0)
        terms = [event.fields["term"] for event in self.said("request_vote", "n2")]
        behind = len(terms) > 1 and terms[1] <= 50
        sentence = "n1 was told of term 50, and asked for votes in an earlier one"
        self.wrong(behind, "ignores_later_terms", sentence)

    @situation("a leader hears of a later term")
    def later_term(self) -> None:
        for said in (Appended(50, None, 0), RequestVote(50, 0, 0)):  # also from a candidate whose log is too old
            lines = [(0.1, "n2", AppendEntries(2, 0, 0, [D], 0)), (2.0, "n3", said)]
            self.among(lines, answers=when_asked(lambda name, asked: Vote(asked.term, name == "n3")), for_s=3.0)
            self.wrong(not self.said("append_entries"), "", "n1 has the votes of two of three, and does not lead")
            after = [event.fields["term"] for event in self.said("append_entries", after_s=2.01)]
            told = "n1 led, heard of term 50, and went on to lead"
            self.wrong(after and min(after) <= 50, "ignores_later_terms", told)

    @situation("somebody gets a vote, and needs a while")
    def patient(self) -> None:
        self.among([(0.3 * turn, "n2", RequestVote(5 + turn, 0, 0)) for turn in range(1, 11)])
        told = "n1 voted for n2 every 0.3 s, and asked for votes itself without waiting for a leader"
        self.wrong(self.said("request_vote"), "", told)

    @situation("somebody asks again and again in vain")
    def again_and_again(self) -> None:
        lines: list[Line] = [(0.1, "n2", RequestVote(5, 0, 0))]
        lines += [(0.3 + 0.1 * turn, "n3", RequestVote(5 - turn % 2, 0, 0)) for turn in range(30)]
        told = "for 3 s n1 heard of no leader, only of n3, which it refused; and it did not ask for votes"
        self.among(lines)
        self.wrong(not self.said("request_vote"), "any_message_calms_it", told)
        lines = [(0.1, "n2", AppendEntries(2, 0, 0, [D], 0))]
        lines += [(0.3 * turn, "n3", RequestVote(2 + turn, 0, 0)) for turn in range(1, 11)]  # its log is too old
        self.among(lines)
        self.wrong(not self.said("request_vote"), "any_message_calms_it", told)

    @situation("leaders die, and the network is cut")
    def whatever(self) -> None:
        for nodes in (3, 5):
            self.elect(nodes, 9.0, until_s=6.0, loss=0.05, crashes_per_s=1.0, partitions_per_s=0.5, aim=0.8)
        self.among([(0.9, "n2", Vote(1, True))], Crash("n1", 0.85, 0.01))  # it had asked for this vote

    @situation("two of five are dead, or cut off")
    def minority(self) -> None:
        self.elect(5, 5.0, Crash("n1", 0.0, None), Partition([["n2"]], 0.0, None))
