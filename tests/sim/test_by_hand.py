"""Test `ByHand`, which lets the user choose each step of a simulation, undo steps and replay recorded runs."""

from __future__ import annotations

import pytest

from labsupport import ByHand, Faults, LearnerError, Node, Property, World, explore, message


@message
class Rap:
    number: int


@message
class WhoIsThere:
    number: int


class Knocker(Node):
    def on_start(self, ctx):
        self.heard = 0
        ctx.send("door", Rap(1))
        ctx.set_timer("again", 0.2)

    def on_timer(self, name, ctx):
        ctx.send("door", Rap(1))

    def on_who_is_there(self, message, sender, ctx):
        self.heard += 1


class Door(Node):
    def on_rap(self, message, sender, ctx):
        ctx.reply(message, WhoIsThere(message.number))


class Asker(Node):
    async def on_start(self, ctx):
        self.got = "nothing"
        try:
            await ctx.rpc("n1", Rap(7), timeout_s=1)
            self.got = "an answer"
        except TimeoutError:
            self.got = "a timeout"
        await ctx.sleep(3)
        self.got += " and sleep"


class Counter(Knocker):
    def on_who_is_there(self, message, sender, ctx):
        super().on_who_is_there(message, sender, ctx)
        ctx.note("heard", times=self.heard)


class HeardOnce(Property):
    hears = ("heard",)

    def heard(self, world, node, what, facts):
        return f"{node} heard {facts['times']}" if facts["times"] > 1 else ""


PAIR = {"knocker": Knocker, "door": Door}


def words(hand: ByHand) -> list[str]:
    return [choice.words for choice in hand.choices]


def test_every_possible_step_is_offered_and_only_the_chosen_step_runs():
    hand = ByHand(PAIR)
    assert words(hand) == [
        "deliver rap(number=1) from knocker to door",
        "timer 'again' of knocker fires",
        "lose rap(number=1) from knocker to door",
        "crash knocker",
        "crash door",
    ]
    hand.take(1)
    assert words(hand)[0] == "deliver who_is_there(number=1) from door to knocker"
    assert hand["knocker"].heard == 0
    hand.take("deliver who")
    assert hand["knocker"].heard == 1
    assert words(hand)[:1] == ["timer 'again' of knocker fires"]
    assert [event.kind for event in hand.trace] == ["start", "send", "start", "deliver", "send", "deliver"]


def test_a_dropped_message_is_never_delivered_and_a_duplicate_is_delivered_twice():
    hand = ByHand(PAIR).take("lose rap")
    assert not [each for each in words(hand) if "deliver" in each]
    assert str(hand.trace[-1]).endswith("door never receives rap(number=1) from knocker (dropped)")
    hand = (
        ByHand(PAIR).take("deliver").take("deliver").take("deliver who_is_there(number=1) from door to knocker, again")
    )
    assert hand["knocker"].heard == 2


def test_moving_backward_and_forward_restores_the_choices_and_the_trace():
    hand = ByHand(PAIR)
    seen = [(words(hand), hand.trace.digest())]
    for choice in ("timer", "deliver", "crash door", "restart door", "deliver", "deliver who", "lose"):
        hand.take(choice)
        seen.append((words(hand), hand.trace.digest()))
    for place in (3, 0, 7, 6, 1, 99):
        hand.go(place)
        assert (words(hand), hand.trace.digest()) == seen[min(place, 7)]
    assert (hand.back(2).place, hand.last) == (5, 7)
    assert hand.forward().place == 6


def test_after_an_undo_only_a_different_choice_discards_the_later_steps():
    hand = ByHand(PAIR).take("deliver").take("deliver who").back(2)
    assert (hand.take("deliver").place, hand.last) == (1, 2)
    hand.back()
    assert (hand.take("lose").place, hand.last) == (1, 1)


def test_request_timeouts_and_wake_ups_can_be_chosen_as_steps():
    hand = ByHand({"n1": Door}, clients={"c1": Asker})
    hand.take("c1 times out waiting for n1 to respond to rap")
    assert hand["c1"].got == "a timeout"
    hand.take("c1 has slept for 3 s")
    assert hand["c1"].got == "a timeout and sleep" and hand.world.now_s > 3
    assert hand.go(0)["c1"].got == "nothing"


def test_no_step_is_offered_after_a_violation_until_it_is_undone():
    hand = ByHand({"knocker": Counter, "door": Door}, properties=[HeardOnce]).take("timer")
    for _ in range(4):
        hand.take("deliver")
    assert hand.world.violation.sentence == "knocker heard 2" and hand.choices == []
    with pytest.raises(LearnerError, match="go back first"):
        hand.take(1)
    assert hand.back().world.violation is None and "deliver who_is_there" in repr(hand)


def test_an_exception_in_a_handler_is_reported_and_can_be_undone():
    class Clumsy(Door):
        def on_rap(self, message, sender, ctx):
            raise ValueError("the door is stuck")

    hand = ByHand({"knocker": Knocker, "door": Clumsy}).take("deliver")
    assert "the door is stuck" in hand.world.violation.sentence and hand.trace[-1].kind == "error"
    assert hand.back().world.violation is None


def test_the_trace_of_a_world_can_be_replayed_and_rewound():
    world = World(PAIR, seed=5, faults=Faults(loss=0.3))
    world.run(until_s=5)
    hand = ByHand(PAIR, seed=5, after=world.trace)
    assert hand["knocker"].heard == world["knocker"].heard
    assert hand.go(0)["knocker"].heard == 0 and hand.last > 0
    with pytest.raises(LearnerError, match="cannot be replayed"):
        ByHand({"a": Door}, after=world.trace)


def test_a_counterexample_can_be_rewound_and_continued_with_another_step(raft, scenario):
    wrong = raft("wrong/ack_of_the_wrong_peer")
    kind = next(each for each in vars(wrong).values() if isinstance(each, type) and each.__module__ == wrong.__name__)
    found = explore(kind, **scenario).finding
    given = {name: scenario[name] for name in ("clients", "properties")} if "c1" in found.world.hosts else {}
    hand = ByHand(kind, nodes=found.nodes, seed=found.seed, after=found.steps, **given)
    whole = hand.trace.digest()
    assert hand.world.violation.name == found.broken and hand.last == len(found.steps)
    assert hand.back(3).world.violation is None
    assert hand.forward(3).trace.digest() == whole
    hand.back(2).take(1)
    assert hand.go(0).forward(99).place == hand.last


def test_an_impossible_step_is_rejected():
    with pytest.raises(LearnerError, match="'deliver nothing' cannot happen now"):
        ByHand(PAIR).take("deliver nothing")
    with pytest.raises(LearnerError, match="0 cannot happen now"):
        ByHand(PAIR).take(0)
    hand = ByHand(PAIR)
    before = hand.choices[0]
    with pytest.raises(LearnerError, match="deliver rap"):
        hand.take(before).take(before)


def test_a_raft_election_can_be_run_step_by_step(raft):
    right = raft("right")
    hand = ByHand(right.Raft, nodes=3)
    hand.take("timer 'election' of n1")
    while hand["n1"].role == "candidate":
        hand.take("deliver")
    assert hand.go(0)["n1"].role != "leader"
    assert hand.forward(99)["n1"].role == "leader"


def test_one_choice_delivers_or_drops_all_messages_in_flight_to_a_node():
    class Eager(Knocker):
        def on_start(self, ctx):
            super().on_start(ctx)
            ctx.send("door", Rap(2))

    hand = ByHand({"knocker": Eager, "door": Door}).take("all messages to door arrive")
    assert hand.place == 2 and [event.fields["number"] for event in hand.trace.of_kind("deliver")] == [1, 2]
    hand.take("all messages to knocker are lost")
    assert hand.last == 4 and hand["knocker"].heard == 0 and not any(word.startswith("all") for word in words(hand))
    assert hand.back(4).take("all messages to door arrive").last == 4  # The undone steps are still stored.
