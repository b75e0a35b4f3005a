"""A learner loses an order with the dual write by clicking, and keeps selling with the outbox."""

import pytest
from playwright.sync_api import expect

from tests.support.waiting import until
from tests.view.in_jupyterlab.playing import play_fixture  # noqa: F401

pytestmark = pytest.mark.long
NEEDS = "setup tell save-then-tell play-shop"


def test_a_slow_database_lets_a_click_land_between_the_two_writes(play):
    player = play("14", needs=NEEDS)
    expect(player.box("packer")).to_contain_text("packed")
    player.turn("Delay", 1500)
    expect(player.box("customers")).to_contain_text("waits")
    expect(player.box("customers")).not_to_contain_text("waits")
    until(lambda: player.real("panel.readings.get('paid', 0) > panel.readings.get('packed', 0)"), "a payment")
    player.do("Kill", "api")
    player.expect_met(1)
    player.do("Restart", "api")
    expect(player.box("customers")).to_contain_text("confirmed")
    expect(player.reading("lost orders")).to_have_text("1")


def test_the_outbox_keeps_selling_without_the_broker(play):
    later = ("x-14-1", "check-14-1", "live-outbox")
    player = play("14", *later, needs=NEEDS)
    player.run(*later)
    player.do("Kill", "RabbitMQ")
    until(lambda: player.real("len(paid_counts)") > 3, "several payments")
    player.expect_met(0)
    player.do("Restart", "RabbitMQ")
    player.expect_met(1)
    expect(player.reading("lost orders")).to_have_text("0")
