"""A learner reaches a notebook's broker from a terminal and from its card, and its password stays out of sight."""

from __future__ import annotations

import json
import re

import pytest
from playwright.sync_api import expect

from tests.support.waiting import until
from tests.view.in_jupyterlab.computer import Computer
from tests.view.in_jupyterlab.conftest import LAB_SETTINGS

pytestmark = pytest.mark.long

START = """import pathlib, pika
from labsupport import RabbitMQ
broker = RabbitMQ.shared().start(external=False)
pathlib.Path("password").write_text(broker.password)
channel = pika.BlockingConnection(pika.URLParameters(broker.url + "?heartbeat=0")).channel()
channel.queue_declare("invoices", durable=True)
channel.basic_publish("", "invoices", "order 17")
broker"""
SERVERS = {
    "lab": ["labsupport", "lab"],
    "plain": ["jupyterlab", "--allow-root", "--notebook-dir=lessons", "--ServerApp.base_url=/user/ann/"],
}


@pytest.fixture(params=SERVERS)
def lab(request, tmp_path):
    computer = Computer(tmp_path, LAB_SETTINGS)
    with computer.serve(*SERVERS[request.param]) as address:
        url, token = re.match(r"(.*?/)lab\b.*token=(\w+)", address).groups()
        yield {"url": url, "token": token, "course": computer.course}


def test_the_management_page_and_the_tools_reach_the_notebooks_broker(lab, open_notebook, new_context, screenshot):
    lessons = lab["course"] / "lessons"
    notebook = open_notebook(START, "!rabbitmqctl list_queues name messages | grep invoices")
    assert notebook.run_all()
    saved = notebook.saved()
    assert "invoices\t1" in "".join(output.text for output in saved.cells[1].outputs)
    screenshot(notebook.page, "broker-card")

    with notebook.page.context.expect_page() as opened:
        notebook.page.get_by_role("link", name="Management page").click()
    page = opened.value
    expect(page.get_by_role("heading", name="Overview")).to_be_visible()
    expect(page.locator("#main")).to_contain_text("Connections: 1")
    expect(page.get_by_text("feature flags must be enabled")).to_have_count(0)
    screenshot(page, "management-overview")
    page.locator("#tabs").get_by_role("link", name="Queues").click()
    page.get_by_role("link", name="invoices").click()
    page.get_by_role("heading", name="Get messages").click()
    page.get_by_role("button", name="Get Message(s)").click()
    expect(page.locator(".msg-payload")).to_have_text("order 17")
    screenshot(page, "management-queue")
    assert (lessons / "password").read_text() not in json.dumps([saved, page.content(), page.context.storage_state()])

    address = page.url.partition("#")[0]
    page.close()
    with new_context() as logged_out:
        assert "/login" in logged_out.request.get(f"{address}api/overview").url
    assert notebook.page.request.delete(f"{address}api/queues/%2F/invoices").status == 403  # It has no XSRF token.
    assert "no longer running" in notebook.page.request.get(f"{lab['url']}rabbitmq/earlier/").text()

    widget = notebook.page.evaluate("() => window.jupyterapp.shell.currentWidget.id")
    notebook.page.evaluate(
        """async port => {
            const terminal = await window.jupyterapp.commands.execute('terminal:create-new');
            const line = `LAB_RABBITMQ_NODE=${port} rabbitmqctl list_queues 2>&1 | tee part; mv part queues\\r`;
            terminal.content.session.send({type: 'stdin', content: [line]});
        }""",
        re.search(r":(\d+)/", saved.cells[0].outputs[-1].data["text/plain"])[1],  # Other tests run brokers too.
    )
    assert "invoices\t1" in until((lessons / "queues").read_text, errors=(FileNotFoundError,))
    screenshot(notebook.page, "terminal")
    notebook.page.evaluate("id => window.jupyterapp.shell.activateById(id)", widget)
    notebook.ready()
