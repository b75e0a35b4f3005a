"""A reader meets the challenges of the lessons on real servers by clicking."""

import re

import pytest
from playwright.sync_api import expect

from tests.lessons.test_live_servers import NEEDS
from tests.support.waiting import until
from tests.view.in_jupyterlab.playing import play_fixture  # noqa: F401

pytestmark = pytest.mark.long


def test_a_moderate_prefetch_count_beats_fair_dispatch(play):
    player = play("12", needs=NEEDS["12"])
    expect(player.box("slow")).to_contain_text("busy")
    expect(player.box("fast")).to_contain_text("idle")
    assert player.view.locator(".lab-message").all_text_contents() == ["", ""]  # Text would cover the network's box.
    expect(player.view).to_contain_text(re.compile(r"prefetch 1: \d"))
    player.expect_met(0)
    player.turn("Prefetch count", 4)
    player.button("Run a batch").click()
    player.expect_met(1)
    player.turn("Prefetch count", 20)
    player.button("Run a batch").click()
    player.expect_met(2)


def test_a_backend_that_knows_the_deadline_wastes_no_work(play):
    player = play("02", needs=NEEDS["02"])
    expect(player.reading("wasted steps")).to_have_text("10")
    player.view.get_by_label("Propagate the deadline").check()
    player.view.get_by_label("Backend checks").check()
    player.expect_met(1)
    player.turn("Refuse below", 1)
    player.expect_met(2)


def test_a_pause_defeats_the_leaders_check_but_not_etcds(play):
    player = play("09", needs=NEEDS["09"])
    pauses = [("the leader", "planning"), ("the leader", "about to write"), ("etcd", "about to write")]
    for count, (checker, moment) in enumerate(pauses, start=1):
        player.button(checker).click()
        # `expect` looks only once a second, which would use up much of the moment.
        until(player.box("ann").inner_text, holds=lambda shown: "elected" in shown)
        until(player.box("ann").inner_text, holds=lambda shown, moment=moment: moment in shown)
        player.do("Pause", "ann")
        assert player.real("ann.last_line") == moment, "the click came too late"
        token = player.real("int(ann.output.rpartition('elected with token')[2].split()[0])")
        until(lambda token=token: player.real("max(tokens, default=0)") > token, "Bob's schedule")
        player.do("Resume", "ann")
        player.expect_met(count)


def test_a_group_needs_enough_consumers_and_enough_keys(play):
    player = play("05", needs=NEEDS["05"])
    for number in (2, 3, 4):
        player.button("Add a consumer").click()
        expect(player.box(f"consumer {number}")).to_contain_text("events/s")
    expect(player.view).to_contain_text(re.compile(r"partitions \[2\]\s*0.0 events/s"))
    expect(player.view).to_contain_text("partitions []")
    player.expect_met(0)
    player.turn("Customers", 12)
    player.expect_met(1)
