"""A reader meets each challenge of the tour by clicking, and the view agrees with the real processes and servers."""

import re

import psutil
import pytest
from playwright.sync_api import expect

from tests.support.waiting import until
from tests.view.in_jupyterlab.playing import Player, play_fixture  # noqa: F401


def test_more_workers_empty_the_list_and_the_keyboard_controls_them(play):
    player = play(1, "cleanup")
    player.do("Kill", "worker-1")
    player.page.keyboard.press("Shift+Enter")  # This moves on, without resetting the experiment.
    expect(player.page.locator(".jp-Cell.jp-mod-active")).to_contain_text("clean_up")
    player.page.keyboard.press("Shift+Enter")
    expect(player.view).to_have_count(0)
    [live] = [cell for cell in player.notebook.saved().cells if "panel.play" in cell.source]
    assert any("✗ killed" in output.data.get("text/html", "") for output in live.outputs)

    player.run("live")
    for name in ("worker-2", "worker-3"):
        player.button("Add a worker").click()
        expect(player.box(name)).to_contain_text("printed a card")
    player.expect_met(1)
    expect(player.page.get_by_text("Process worker")).to_have_count(0)

    second = psutil.Process(player.real("workers[1].pid"))
    player.button("Pause worker-2").press("Enter")
    until(lambda: second.status() == psutil.STATUS_STOPPED, "the pause")
    expect(player.button("Resume worker-2")).to_be_focused()
    player.page.keyboard.press("Shift+Tab")
    player.page.keyboard.press("Space")
    expect(player.box("worker-2")).to_contain_text("killed")
    assert not second.is_running()

    player.do("Kill", "worker-1")
    player.do("Pause", "worker-3")
    expect(player.reading("waiting")).to_have_text(re.compile(r"^([3-9]|\d\d+)$"))
    player.turn("Orders per second", 0)
    until(lambda: player.reading("waiting").text_content() == player.real("str(store.llen('orders'))"), "the length")


@pytest.mark.long
def test_the_chart_stays_in_view_as_workers_are_added(play, screenshot):
    player = play(1, "cleanup")
    for number in range(2, 7):
        player.button("Add a worker").click()
        expect(player.box(f"worker-{number}")).to_be_visible()
        expect(player.view).to_be_in_viewport(ratio=0.99)
        screenshot(player.page, f"workers-{number}")


@pytest.mark.long
def test_a_slow_network_makes_the_server_greet_a_customer_twice(play):
    player = play(2)
    expect(player.box("client")).to_contain_text("Hello, customer")
    player.do("Kill", "server")
    expect(player.box("client")).to_contain_text("UNAVAILABLE")
    player.do("Restart", "server")
    expect(player.box("client")).to_contain_text("Hello, customer")
    player.turn("Delay", 1)
    player.expect_met(1)
    expect(player.box("client")).to_contain_text("DEADLINE_EXCEEDED")
    assert re.search(r"(greeting customer \d+\n)(.*\n)*\1", player.real("shop.output"))


@pytest.mark.long
def test_a_killed_subscriber_skips_a_card_and_a_paused_one_does_not(play):
    player = play(3)
    auditor = "auditor"

    def publish(number):
        player.button("Publish").click()
        expect(player.box("manager")).to_contain_text(f"{number}]")

    expect(player.box(auditor)).to_contain_text("got [1]")
    player.view.get_by_label("Subject").fill("cards.lima.ordered")
    player.do("Pause", auditor)
    publish(2)
    player.do("Resume", auditor)
    player.expect_met(1)
    player.do("Kill", auditor)
    publish(3)
    player.do("Restart", auditor)
    until(lambda: player.real("staff[2].last_line").startswith("subscribed"), "the subscription")
    publish(4)
    player.expect_met(2)
    assert player.real("cards_of(staff[2])") == {1, 2, 4}
    expect(player.box(auditor)).to_contain_text("got [1, 2, 4]")


@pytest.mark.long
def test_a_reader_that_switches_to_an_isolated_replica_goes_back_in_time(play):
    player = play(4)
    expect(player.box("redis-2")).to_contain_text(re.compile(r"version \d"))
    player.button("Cut redis-0 – redis-2").click()
    expect(player.button("Heal redis-0 – redis-2")).to_be_visible()
    stale = "int(connect(nodes['redis-2']).get('Ada'))"
    until(lambda: player.real(f"max(reads, default=0) - {stale}") >= 3, "newer versions")
    player.view.locator(".widget-toggle-button", has_text="redis-2").click()
    player.expect_met(1)
    expect(player.box("redis-2")).to_contain_text(f"has version {player.real(stale)}")
    expect(player.reading("last version read")).to_have_text(str(player.real(stale)))


@pytest.mark.long
def test_a_lease_that_is_shorter_than_a_report_gives_two_leaders(play):
    player = play(5)
    leader = until(lambda: player.real("store.get('leader') or ''"), "a leader")
    [other] = {"ann", "bob"} - {leader}
    player.do("Kill", leader)
    expect(player.box("Redis")).to_contain_text(f"{other} has the lease")
    assert player.real("store.get('leader')") == other
    player.do("Restart", leader)
    expect(player.box(leader)).to_contain_text("waiting")
    player.expect_met(0)
    player.turn("Lease", 0.6)
    player.expect_met(1)
    until(lambda: "lost the lease" in player.real(f"reporters['{other}'].output"), "the leader to notice")


@pytest.mark.long
def test_the_moment_of_the_acknowledgement_decides_between_a_loss_and_a_duplicate(play):
    player = play(6)
    latest_line = player.box("printer").locator(".lab-box-output div").last

    def crash_at(step, harm):
        """Return whether the crash has done the harm. On a busy machine, a click can miss its moment."""
        until(lambda: step in latest_line.inner_text(), f"the step {step}")
        player.do("Kill", "printer")
        player.do("Restart", "printer")
        expect(latest_line).to_contain_text("stored")
        return player.real(f"outcome()['{harm}']")

    until(lambda: crash_at("printing", "lost"), "a loss")
    player.expect_met(1)
    player.view.locator(".widget-toggle-button", has_text="last").click()
    expect(player.box("printer")).to_contain_text("not yet acknowledged")
    until(lambda: crash_at("stored", "duplicates"), "a duplicate")
    player.expect_met(2)
    cards = player.real("[int(card) for card in store.lrange('printed', 0, -1)]")
    expect(player.reading("lost")).to_have_text(str(len(set(range(1, max(cards))) - set(cards))))
    expect(player.reading("duplicates")).to_have_text(str(len(cards) - len(set(cards))))


def test_a_crash_duplicates_a_card_until_the_readers_answer_is_in_the_shop(play, screenshot):
    player = play(7, "x-T-7", "check-T-7", "finale")

    def crash_worker():
        expect(player.box("worker")).to_contain_text("saved")
        player.do("Kill", "worker")
        player.do("Restart", "worker")
        expect(player.box("worker")).to_contain_text("saved")

    until(lambda: crash_worker() or player.real("audit()['duplicates']"), "a duplicate")
    player.expect_met(1)
    cards = player.real("store.lrange('cards', 0, -1)")
    expect(player.reading("duplicates")).to_have_text(str(len(cards) - len(set(cards))))
    player.do("Kill", "Redis")
    expect(player.box("worker")).to_contain_text("ConnectionError")
    expect(player.reading("lost")).to_have_text("?")
    screenshot(player.page, "challenge-7-outage")

    player.run("x-T-7", "check-T-7", "finale")
    player.expect_met(0)
    until(lambda: crash_worker() or player.real("'redelivered' in worker.output"), "a redelivery")
    player.button("Add a worker").click()
    expect(player.box("worker-2")).to_contain_text("saved")
    player.expect_met(1)
    expect(player.reading("duplicates")).to_have_text("0")
    assert player.real("store.exists('cards'), store.hget('cards-by-order', 'order-1')") == (0, "Hello, customer 1")


def test_a_callback_shows_its_process_its_messages_and_its_error_below_its_cell(open_notebook, screenshot):
    notebook = open_notebook("""
import time, ipywidgets as widgets, redis
from labsupport import LiveChart, Panel, Redis, Table, spawn, watch_messages
server = Redis().start()
word = widgets.Text("first", description="Word")
def echo():
    while word.value != "end":
        time.sleep(0.1)
    print("the knob", "has turned")
def visit(button):
    watch_messages()
    redis.Redis.from_url(server.url).incr("visits")
buttons = [widgets.Button(description=name) for name in ("Spawn", "Watch", "Fail")]
for button, callback in zip(buttons, (lambda _: spawn(echo), visit, lambda _: 1 / 0)):
    button.on_click(callback)
views = [Panel(server), LiveChart(lambda: {"answer": 42}), Table("Prices", ["card"], [["3 euros"]])]
widgets.VBox([widgets.HBox([word, *buttons]), *(view.widget for view in views)])""")
    assert notebook.run_all()
    output = notebook.page.locator(".jp-Cell-outputArea").first
    for text in ("redis-0", "answer42", "3 euros"):
        expect(output).to_contain_text(text)
    output.get_by_role("button", name="Fail").click()
    expect(output).to_contain_text("ZeroDivisionError")
    output.get_by_role("button", name="Watch").click()
    expect(output).to_contain_text("INCRBY visits 1")
    expect(output).not_to_contain_text("ZeroDivisionError")
    output.get_by_role("button", name="Spawn").click()
    expect(output).to_contain_text("Process echo: running")
    output.get_by_label("Word").fill("end")
    expect(output).to_contain_text("the knob has turned")
    screenshot(notebook.page, "callbacks")


@pytest.mark.long
def test_an_experiment_survives_a_reload_and_shows_its_last_state_on_the_next_day(open_notebook, screenshot):
    player = Player(open_notebook, 1)
    player.notebook.saved()
    player.page.reload()
    player.notebook.ready()
    player.button("Add a worker").click()
    player.do("Kill", "worker-2")
    player.notebook.saved()
    player.notebook.close()
    player.page.reload()
    player.notebook.ready()
    expect(player.box("worker-2")).to_contain_text("killed")
    expect(player.view.get_by_text("no longer live")).to_be_visible()
    player.center()
    screenshot(player.page, "next-day")
