"""Test two tasks of the tour with plain testbook. The tests fail until you have solved and saved T.1 and T.5.

    python3 -m labsupport pytest lessons/tour/test_with_testbook.py

To test another notebook, copy this file beside it. `execute` selects cells by their tags, such as an exercise's ID.
"""

from pathlib import Path

import pytest
from testbook import testbook

from labsupport import Redis

NOTEBOOKS = Path(__file__).parent


@testbook(NOTEBOOKS / "1_why_distributed_systems.ipynb", execute=["T.1"])
def test_a_silent_worker_is_suspected(tb):
    live_workers = tb.ref("live_workers")

    assert live_workers({"ann": 99, "bob": 90}, 100, 2) == ["ann"]
    assert live_workers({"ann": 97, "bob": 98}, 100, 2) == ["bob"]


@pytest.fixture
def election():
    """Yield the notebook of T.5, in which `store` is a client of a new, real Redis server."""
    with Redis().start(external=False) as server, testbook(NOTEBOOKS / "5_leader_election.ipynb") as tb:
        tb.inject(f"import redis; store = redis.Redis.from_url({server.url!r}, decode_responses=True)")
        tb.execute_cell("T.5")
        yield tb


def test_only_the_first_candidate_leads(election):
    results = election.value("[bool(campaign(store, name)) for name in ('ann', 'bob', 'ann')]")

    assert results == [True, False, True]


def test_the_lease_expires(election):
    seconds_left = election.value("campaign(store, 'ann'); store.ttl('leader')")

    assert 0 <= seconds_left <= 3
