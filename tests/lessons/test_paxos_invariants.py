"""The Paxos observer's search for two choosable values skips superseded proposals, and misses no conflict."""

import itertools
import random
from types import SimpleNamespace
from unittest import mock

from labsupport.lessons.l11_paxos_zab.checks.invariants import PaxosInvariants
from labsupport.sim.scripted import BrokenInvariant

WORLD = SimpleNamespace(servers=["n1", "n2", "n3"])


class FullScan(PaxosInvariants):
    def _require_one_candidate(self, changed, step):
        for (ballot, value), (other_ballot, other) in itertools.pairwise(filter(self._is_candidate, self._reached)):
            if value != other:
                both = f"{value!r} under {list(ballot)} and {other!r} under {list(other_ballot)}"
                raise BrokenInvariant(f"after {step}, two values could be chosen: {both}")


def transmit(observer, kind, sender, receiver, **fields):
    packet = SimpleNamespace(type=kind, sender=sender, receiver=receiver, fields=fields)
    observer.sent(packet)
    observer.delivered(packet)


def propose(observer, number, value, acceptor):
    for node in WORLD.servers:
        transmit(observer, "prepare", "n1", node, ballot=[number, "n1"])
    transmit(observer, "accept", "n1", acceptor, ballot=[number, "n1"], value=value)
    transmit(observer, "accepted", acceptor, "n1", ballot=[number, "n1"], value=value)


def first_conflict(observer, seed):
    generator = random.Random(seed)
    try:
        for _ in range(8):
            number = generator.randrange(6)
            propose(observer, number, ["red", "blue"][number % 2], generator.choice(WORLD.servers))
    except BrokenInvariant as broken:
        return broken.sentence
    return None


def test_late_acceptances_give_the_same_conflict_as_a_full_scan():
    expected = [first_conflict(FullScan(WORLD), seed) for seed in range(300)]
    assert any(expected) and not all(expected)
    assert [first_conflict(PaxosInvariants(WORLD), seed) for seed in range(300)] == expected


def test_each_round_of_a_duel_examines_only_a_few_proposals():
    observer = PaxosInvariants(WORLD)
    with mock.patch.object(observer, "_is_candidate", wraps=observer._is_candidate) as examined:
        for number in range(200):
            propose(observer, number, f"value {number}", "n2")
    assert 200 <= examined.call_count <= 3 * 200
