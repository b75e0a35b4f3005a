"""A fault-injection report names the violated invariants and their remedies."""

from __future__ import annotations

import types
from concurrent.futures import Future

import pytest

from labsupport.lessons.l14_order_system.fault_injection import FaultReport, OrderOutcome, _inject_and_audit
from labsupport.lessons.l14_order_system.shop import INVARIANTS, PACKED
from labsupport.services import Etcd

LOST = OrderOutcome("order-1", "the API service crashes", 1.0, [], "charges: 1, parcels: 0", PACKED)
DONE = OrderOutcome("order-2", "the packer crashes", 2.0, [3.5], "charges: 1, parcels: 1")


def test_a_violated_invariant_is_counted_and_shown_with_its_remedy():
    report = FaultReport([LOST, DONE], 1.5)
    assert report.violations == {invariant.sentence: int(invariant == PACKED) for invariant in INVARIANTS}
    (line,) = [line for line in report.text().splitlines() if PACKED.sentence in line]
    assert line.startswith("✗ violated (1)") and line.endswith(PACKED.cure)
    assert f"see {PACKED.cure}" in report.html()


def test_no_remedy_is_shown_when_all_invariants_hold():
    report = FaultReport([DONE], 1.5)
    assert not any(report.violations.values())
    assert not any(invariant.cure in report.html() + report.text() for invariant in INVARIANTS)


def test_an_interrupted_run_restarts_the_etcd_node_that_it_killed():
    def interrupt(*_):
        assert [node.state for node in store.nodes].count("stopped") == 1
        raise KeyboardInterrupt

    fake_shop = types.SimpleNamespace(store="", new_order=str, request_payment=Future, until=interrupt)
    with Etcd(nodes=3) as store:
        with pytest.raises(KeyboardInterrupt):
            _inject_and_audit(fake_shop, None, store, (), orders=0)
        assert [node.state for node in store.nodes] == ["running"] * 3
