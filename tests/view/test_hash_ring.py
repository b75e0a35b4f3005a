"""The hash ring view assigns each key to the next node clockwise, and shows which keys a membership change moves."""

from __future__ import annotations

import re

from labsupport import HashRing

KEYS = {"a": 0.05, "b": 0.3, "c": 0.6, "<d>": 0.95}


def test_a_key_belongs_to_the_next_node_clockwise_with_wraparound():
    ring = HashRing({"n1": [0.1], "n2": [0.5, 0.7]}, KEYS)
    assert ring.owners == {"a": "n1", "b": "n2", "c": "n2", "<d>": "n1"}
    assert HashRing({"n1": [0.3]}, {"b": 0.3}).owners == {"b": "n1"}
    assert ring.summary == "4 keys: n1 owns 2, n2 owns 2." and ring.moved == []


def test_adding_a_node_moves_only_the_keys_that_it_takes_over():
    ring = HashRing({"n1": [0.1], "n2": [0.5, 0.7], "n3": [0.99]}, KEYS, before={"n1": [0.1], "n2": [0.5, 0.7]})
    assert ring.moved == ["<d>"] and "moved: 1" in ring.summary
    assert ring.table().rows == [("n1", "1", "0", "1"), ("n2", "2", "0", "0"), ("n3", "1", "1", "0")]
    assert "<d>: n1 -> n3" in ring.text()


def test_a_removed_node_still_appears_in_the_table():
    ring = HashRing({"n1": [0.1]}, KEYS, before={"n1": [0.1], "n2": [0.5]})
    assert ring.moved == ["b"] and ring.table().rows[1] == ("n2", "0", "0", "1")


def test_the_picture_draws_every_key_and_describes_the_moves_in_text():
    page = HashRing({"n1": [0.1], "n2": [0.5]}, KEYS, before={"n2": [0.5]}).page()
    assert "<title>&lt;d&gt;: n2 -&gt; n1</title>" in page and "<d>" not in page
    assert len(re.findall(r"<circle[^>]* r=\"3\"", page)) == len(KEYS)
    assert 'role="img"' in page and "moved: 3" in page and "a key that moved" in page
