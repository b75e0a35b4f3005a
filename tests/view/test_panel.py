"""A panel shows the state of a real system's nodes, runs button actions in its own thread, and stops cleanly."""

from __future__ import annotations

import html
import re
import threading
import xml.dom.minidom

import pytest

from labsupport import Cassandra, Etcd, Kafka, LearnerError, Nats, Panel, RabbitMQ, Redis, ZooKeeper
from labsupport.view.panels.cluster_map import Row, drawing
from tests.support.waiting import until
from tests.view.runs import Servers

SAYS = {
    Etcd: r"term \d+, log \d+",
    Nats: r"term \d+, log \d+",
    Kafka: "",
    ZooKeeper: r"follower|epoch \d+, log \d+",
    Redis: r"log \d+",
    RabbitMQ: "",
    Cassandra: "",
}


@pytest.fixture(scope="module")
def etcd():
    with Etcd(nodes=3, partitions=True) as etcd:
        yield etcd


@pytest.fixture
def panel(etcd):
    panel = shown(Panel(etcd))
    yield panel
    panel.close()
    etcd.heal()


def shown(panel: Panel) -> Panel:
    """Display the panel as a notebook would, and return it."""
    assert "application/vnd.jupyter.widget-view+json" in panel._repr_mimebundle_()
    return panel


def page(panel: Panel) -> str:
    """Return the HTML that the browser shows, with its entities unescaped."""
    return html.unescape(panel._widget.page)


def click(panel: Panel, what: str) -> None:
    """Wait until the button exists and is enabled, then send its click message as the browser would."""
    until(lambda: f'data-do="{what}"' in page(panel) and f'data-do="{what}" disabled' not in page(panel), what)
    panel._widget._handle_custom_msg({"do": what}, [])


def press(panel: Panel, deed: str, name: str) -> None:
    if panel.chosen != name:
        click(panel, f"choose|{name}")
    click(panel, f"{deed}|{name}")


def says(panel: Panel, words: str) -> None:
    until(lambda: words in page(panel), words)


@pytest.mark.long
@pytest.mark.parametrize("kind", SAYS, ids=lambda kind: kind.__name__)
def test_every_system_has_a_panel_with_node_status_and_memory_use(kind):
    with kind(nodes=1 if kind in (Cassandra, RabbitMQ) else 3) as service:
        panel = Panel(service)
        details = until(lambda: panel.rows()[0].details, holds=lambda more: re.search(SAYS[kind], more))
        assert re.search(r"\b\d+ MiB$", details)
        assert [row.state for row in panel.rows()] == ["running"] * service.size
    assert panel.rows() == []


def test_html_and_text_both_show_the_nodes():
    bundle = Panel(Servers("leader", "follower"))._repr_mimebundle_()
    for form in ("text/html", "text/plain"):
        assert "● running" in bundle[form] and "term 3, log 7, 12 MiB" in bundle[form] and "Servers" in bundle[form]


def test_a_nodes_buttons_kill_restart_pause_and_resume_it(panel):
    press(panel, "kill", "etcd-1")
    says(panel, "etcd-1: down")
    assert "✗ down</text>" in page(panel)
    assert re.findall(r'<button data-do="([\w ]+)\|etcd-1">', page(panel)) == ["restart", "cut off"]
    press(panel, "restart", "etcd-1")
    says(panel, "restart etcd-1: done")
    press(panel, "pause", "etcd-2")
    says(panel, "‖ paused</text>")
    press(panel, "resume", "etcd-2")
    says(panel, "resume etcd-2: done")
    assert [row.state for row in panel.rows()] == ["running"] * 3


def test_individual_links_can_be_cut_and_healed_and_are_shown_in_html_and_text(panel, etcd):
    click(panel, "link|etcd-0 – etcd-1")
    says(panel, 'aria-label="etcd-0 – etcd-1: cut"')
    assert etcd.cuts == {("etcd-0", "etcd-1"), ("etcd-1", "etcd-0")}
    assert "cut: etcd-0 → etcd-1, etcd-1 → etcd-0" in repr(panel)
    click(panel, "link|etcd-0 – etcd-1")
    until(lambda: not etcd.cuts, "the link to be mended")
    etcd.partition({("etcd-2", "etcd-0")})
    says(panel, 'aria-label="etcd-0 – etcd-2: cut from etcd-2 to etcd-0"')
    click(panel, "heal")
    until(lambda: not etcd.cuts, "all links to be mended")
    assert "cut:" not in repr(panel)


def test_isolating_the_leader_elects_a_new_one(panel, etcd):
    first = etcd.leader().name
    press(panel, "cut off", first)
    until(lambda: len(etcd.cuts) == 4, "four ways to be cut")
    until(lambda: etcd.leader(timeout_s=60).name != first, "another leader")


def test_traffic_indicators_do_not_change_the_number_of_top_level_svg_elements():
    rows, ways = [Row("n1", "running"), Row("n2", "running")], [("n1", "n2"), ("n2", "n1")]
    maps = [xml.dom.minidom.parseString(drawing(rows, (), ways[:count], "", True)) for count in range(3)]
    assert len({len(one.documentElement.childNodes) for one in maps}) == 1


def test_link_controls_are_hidden_for_a_service_without_partition_support():
    panel = shown(Panel(Servers("leader", "follower")))
    click(panel, "choose|n1")
    says(panel, "kill|n1")
    assert "link|" not in page(panel) and "cut off" not in page(panel) and "heal" not in page(panel)


def test_a_failed_action_is_shown_as_escaped_text():
    panel = shown(Panel(Servers("leader")))
    press(panel, "kill", "n1")
    says(panel, "kill n1: <no>")
    assert "&lt;no&gt;" in panel._widget.page and "<no>" not in panel._widget.page


@pytest.mark.own_process
def test_the_panel_stops_with_its_service_and_keeps_the_last_node_states():
    before = set(threading.enumerate())
    servers = Servers("leader")
    panel = shown(Panel(servers))
    # Other panels may be polling their services in new threads too, so the panel's thread is identified by its name.
    [thread] = [thread for thread in set(threading.enumerate()) - before if thread.name == "panel"]
    says(panel, "n1: running")
    servers.nodes = []
    says(panel, "has been stopped")
    assert "● running" in page(panel) and "data-do" not in page(panel)
    until(lambda: not thread.is_alive(), "its thread to end")
    assert "text/plain" in panel._repr_mimebundle_()


def test_a_panel_rejects_an_unsupported_object():
    with pytest.raises(LearnerError, match="cannot show int 3"):
        Panel(3)
