"""Exercise 11.1, Paxos: clients propose values at several nodes, and all have to be told the same one.

Each scene is a short way to two chosen values that is open to one mistake only. The network decides in it what a
network may decide: who hears what, and when. The algorithm: L. Lamport, *Paxos Made Simple*, ACM SIGACT News 32, 2001.
Whether accepting is also a promise is left open there; what comes of it if not: M. Brooker, *The Bug in Paxos Made
Simple*, 2021.
"""

from __future__ import annotations

from labsupport.checks.run import situation
from labsupport.lessons.l11_paxos_zab.directed import DirectedTrial, scene

ANSWER_S = 5.0  # as the exercise says
VALUES = ("red", "blue", "green", "white", "black", "grey", "pink", "gold", "brown", "lilac", "olive", "beige")

# Ann's value has the promises of n1 and n2, and is on its way to be accepted.
WAITING = "begin 3; alone n3; hold accept:*:*; offer n1 0; until_held accept n1; hold accept:n1:*; "
# Meanwhile n2 accepts bob's, and has never heard that n3 asked for promises; then ann's comes to it.
UNASKED = f"{WAITING} alone; hold accept:n1:* prepare:n3:n2 accept:n3:n1; offer n3 0.1; "
OLDER = "alone n3; hold prepare:n3:n2 accept:n3:n1; wait ann 5; "
ALONE = "alone n1; offer n1 20; propose n3; agree counts_messages; alone; wait ann 20; answered ann asks_only_once; "


class Choosing(DirectedTrial):
    """First those scenes that fewest ways of thinking fail."""

    no_news = ("propose", "prepare", "promise", "accept", "accepted")
    passed = "every client was told the same value, whoever died, and whichever messages came late"

    calm = scene(
        "one client proposes, and then others",
        "begin; propose n1; propose n3; propose n1; agree ignores_what_was_accepted",
    )
    slow = scene("messages take 20 ms", "begin 3 slow; propose n1 asks_again_too_soon")
    two_clients = scene(
        "two clients ask one node",
        "begin; offer n1 0; offer n1 0; answered ann answers_one_client; answered bob answers_one_client; agree -",
    )
    one_is_dead = scene("one node is dead", "begin; crash n2; propose n1 waits_for_all")
    cut_off = scene("n1 is cut off, and is asked", f"begin; {ALONE} agree ignores_what_was_accepted")
    doubled = scene(
        "n1 is cut off, and is asked, and each message comes twice",
        f"begin 3 doubled; {ALONE} agree counts_messages",
    )
    adopted = scene(
        "a value is chosen, and its proposer dies before the third node has heard of it",
        "begin; alone n3; propose n1; alone n1; propose n3; agree ignores_what_was_accepted",
    )
    too_soon = scene(
        "a proposer dies before anybody else has accepted its value",
        "begin; hold accept:n1:n2 accept:n1:n3; offer n1 0.05; hold accept:*:*; offer n1 0.01; crash n1; "
        "hold accept:n1:*; propose n3; agree tells_too_soon",
    )
    two_of_five = scene(
        "two of five nodes are cut off together",
        "begin 5; alone n3 n4 n5; offer n1 0.5; alone n1 n2; propose n5; agree two_are_a_majority",
    )
    counted_again = scene(
        "a proposer without a majority asks again and again, or a vote comes twice",
        "begin; hold accept:n1:n2 accept:n1:n3; offer n1 4; crash n1; propose n3; agree counts_messages; "
        "begin 5 doubled; hold accept:n1:n3 accept:n1:n4 accept:n1:n5; offer n1 0.02; alone n1 n2; propose n5; "
        "agree counts_messages",
    )
    voters_die = scene(
        "those who have chosen a value die, and start again",
        "begin; alone n3; hold accept:n1:n2; offer n1 0; until_held accept n1; reboot n2:before; hold chosen:*:n2; "
        "answered ann; reboot n1 n2; alone n1; propose n3; agree forgets_at_restart",
    )
    two_values = scene(  # the older one is on two nodes, and the newer one is chosen by the other three
        "a proposer hears of two values",
        "begin 5; hold accept:n1:n3 accept:n1:n4 accept:n1:n5; offer n1 0.02; "
        "alone n1 n2; propose n5; hold; wait ann 0.01; alone n4 n5; propose n2; agree not_the_highest_ballot",
    )
    late_accept = scene(
        "a value comes late to a node that has promised a higher ballot",
        f"{WAITING} alone n1; hold accept:*:*; offer n3 0; until_held accept n3; "
        "alone n3; hold accept:n3:*; wait ann 0.05; alone n1; hold; answered bob; agree accepts_lower_ballots",
    )
    late_accept_after_a_crash = scene(
        "the same, and a node has died since it promised",
        f"{WAITING} alone n1; hold accept:*:*; reboot n2:before; offer n3 0; until_held accept n3; reboot n2; "
        "alone n3; hold accept:n3:*; wait ann 0.05; alone n1; hold; answered bob; agree forgets_its_promise",
    )
    accepts_unasked = scene(
        "a node accepts what it has never been asked to promise, and then something older",
        f"{UNASKED} {OLDER} agree accepting_is_no_promise; {UNASKED} reboot n2; {OLDER} agree forgets_its_promise",
    )
    late_promise = scene(  # in the two seconds n3 tries higher ballots
        "a promise comes late, when its node has accepted something",
        "begin; alone n1; hold promise:n2:n3; offer n3 0; until_held promise n2; alone n3; propose n1; wait ann 2; "
        "alone n1; hold prepare:n3:n2; wait ann 1; hold; answered ann; agree counts_old_promises",
    )
    one_promise_more = scene(
        "a promise comes late, and tells of another value",
        "begin; hold accept:n1:n2 accept:n1:n3; offer n1 0.01; hold accept:*:* promise:n1:n3; offer n3 0; "
        "until_held accept n3; hold accept:*:*; wait bob 0.01; hold accept:n1:*; answered bob; "
        "propose n2; agree proposes_twice",
    )
    duel = scene(
        "five nodes are asked at once",
        "begin 5 uneven; offer n1 0; offer n2 0; offer n3 0; offer n4 0; offer n5 0; answered ann duels_for_ever; "
        "answered bob duels_for_ever; answered cleo duels_for_ever",
    )
    votes_of_two_ballots = scene(  # n1 and n2 accept red, then n5 blue, then n1 and n3 red: for n2 and n5 blue is newer
        "a value has votes under two ballots, and a majority under none",
        "begin 5; hold accept:n1:n3 accept:n1:n4 accept:n1:n5; offer n1 0.02; "
        "alone n1 n2; hold accept:n1:* accept:n5:n3 accept:n5:n4; offer n5 0.02; "
        "alone n4 n5; hold accept:n1:n2 accept:n5:n3 accept:n5:n4 accepted:*:n2; wait ann 3; "
        "crash n1; alone n3; hold accept:n1:n2 accepted:*:n2; propose n4; agree counts_messages",
    )
    late_vote = scene(  # n2 has accepted red alone; blue is chosen, and n1 proposes that under its next ballots
        "a vote comes late, when its proposer has another ballot and another value",
        "begin; alone n3; hold accept:n1:n1 accepted:n2:n1; offer n1 0; until_held accepted n2; alone n2; "
        "hold red:*:* accepted:n2:* accept:n1:n3 chosen:*:n1; offer n3 1; wait ann 0.9; alone n3; "
        "hold accept:n1:n2 prepare:n1:n2 chosen:*:n1; wait ann 0.01; alone; hold; answered ann; agree counts_messages",
    )
    earlier_promise = scene(  # nobody promises a ballot twice, but the promises for red come once more
        "a proposer whose value is chosen starts again, and old promises come again",
        "begin 3 doubled; hold again:*:n1 prepare:n1:n1 accept:n1:n1; offer n1 0; answered ann; reboot n1; "
        "offer n1 0.002; hold prepare:n1:n1 accept:n1:n1; answered bob; wait nobody 0.01; alone n1; "
        "propose n3; agree ballot_used_again",
    )
    earlier_life = scene(  # red has two votes, n2's and n3's; then blue has those of n3, n4 and n5
        "a proposer dies before it has a majority, and starts again",
        "begin 5; hold prepare:n1:n1 accept:n1:*; offer n1 0; until_held accept n1; "
        "alone n4 n5; hold prepare:n1:n1 accept:n1:n1; wait nobody 0.005; reboot n1; alone; "
        "hold prepare:n1:* accept:n1:n1; offer n1 0.01; "
        "hold prepare:n1:n2 prepare:n1:n3 accept:n1:n1 accept:n1:n2; wait bob 0.05; "
        "crash n1; reboot n2; propose n2; agree ballot_used_again",  # n2 may have counted those votes itself
    )
    at_once = scene("n1 and n3 ask n2 at once", "begin; hold *:n1:n3 *:n3:n1; offer n1 0; offer n3 1; agree -")
    behind = scene("n2's ballots are far behind", "begin; alone n1; offer n1 20; alone; wait ann 20; propose n2")

    @situation("whatever goes wrong")
    def anything(self) -> None:
        for _ in range(4):
            nodes = self.random.choice("35")
            self.begin(nodes, "bad", crashes_per_s=3.0, partitions_per_s=2.0, crash_at_save=0.03, until_s=3.0)
            for turn in range(1, 9):
                self.offer(self.random.choice(self.nodes), "0")
                self.go_on(0.4 * turn)
            self.propose(self.random.choice(self.nodes))
            self.agree()

    # -------------------------------------------------------------------------------------------- steps of a scene

    def offer(self, node: str, for_s: str) -> str:
        """Let the next client propose a value of her own, and give the nodes some time; her name."""
        person = self.asks(node, "propose", value=VALUES[len(self.asked)])
        self.wait(person, for_s)
        return person

    def propose(self, node: str, misconception: str = "") -> None:
        """The same as `offer`; and she must be told something in time."""
        self.answered(self.offer(node, "0"), misconception)

    def answered(self, person: str, misconception: str = "") -> None:
        """A client must be told something in time."""
        if not self.told(ANSWER_S, person):
            self.must(False, misconception, f"{person} had no answer within {ANSWER_S:g} s", show=self.wait_of(person))

    def agree(self, misconception: str = "") -> None:
        """All that were told something must have been told the same."""
        told: dict[str, str] = {}
        for person, value in self.world.answers.items():
            told.setdefault(str(value), person)
        strange = told.keys() - set(self.asked.values())
        self.must(not strange, "", f"nobody has proposed {', '.join(strange)}", show=self.tells)
        if len(told) > 1:
            (one, first), (other, second), *_ = told.items()
            sentence, name = f"{first} was told {one} and {second} was told {other}", self.same_ballot()
            self.must(False, name or misconception, sentence, "one value for all", show=self.way_to(first, second))

    def same_ballot(self) -> str:
        """The name of what has happened if two nodes have used one ballot for two values."""
        known: dict[str, tuple[str, str]] = {}
        for event in self.world.trace.of_kind("send"):
            if event.label == "accept":
                use = event.node, str(event.fields.get("value"))
                before = known.setdefault(str(event.fields.get("ballot")), use)
                if before[1] != use[1] and before[0] != use[0]:
                    return "two_nodes_one_ballot"
        return ""
