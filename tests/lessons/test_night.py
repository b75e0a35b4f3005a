"""The picture of a night of lesson 14: it says what broke, and which lesson has the cure."""

from __future__ import annotations

import types
from concurrent.futures import Future

import pytest

from labsupport.lessons.l14_order_system.night import Fate, Night, _through
from labsupport.lessons.l14_order_system.shop import PACKED, RULES
from labsupport.services import Etcd

LOST = Fate("order-1", "the front dies", 1.0, [], "charged 1 ×, packed 0 ×", PACKED)
DONE = Fate("order-2", "the packer dies", 2.0, [3.5], "charged 1 ×, packed 1 ×")


def test_a_broken_rule_is_counted_and_has_its_cure_beside_it():
    night = Night([LOST, DONE], 1.5)
    assert night.broken == {rule.sentence: int(rule == PACKED) for rule in RULES}
    (line,) = [line for line in night.text().splitlines() if PACKED.sentence in line]
    assert line.startswith("✗ 1 ×") and line.endswith(PACKED.cure)
    assert f"see {PACKED.cure}" in night.html()


def test_where_all_rules_are_kept_no_cure_is_named():
    night = Night([DONE], 1.5)
    assert not any(night.broken.values())
    assert not any(rule.cure in night.html() + night.text() for rule in RULES)


def test_a_night_that_somebody_stops_leaves_no_node_of_the_store_dead():
    def stopped(*_):
        assert [node.state for node in store.nodes].count("stopped") == 1
        raise KeyboardInterrupt

    shop = types.SimpleNamespace(store="", new_order=str, pays=Future, until=stopped)
    with Etcd(nodes=3) as store:
        with pytest.raises(KeyboardInterrupt):
            _through(shop, None, store, (), orders=0)
        assert [node.state for node in store.nodes] == ["running"] * 3
