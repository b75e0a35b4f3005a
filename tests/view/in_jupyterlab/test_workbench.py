"""A learner runs, repairs, watches and crashes a worker in JupyterLab."""

from playwright.sync_api import expect

from tests.view.walk import Learner

LAPTOP = {"width": 1366, "height": 768}
SETUP = """import redis
from labsupport import Redis, crash_at_every_message, spawn, watch_messages

server = Redis.shared().start(external=False)
store = redis.Redis.from_url(server.url)

def enqueue():
    store.delete("total", "jobs")
    store.rpush("jobs", 5)"""
RUN = """def worker(url):
    client = redis.Redis.from_url(url)
    if job := client.lpop("jobs"):
        print("received", job)
        client.incrby("total", jb)

enqueue()
process = spawn(worker, server.url)"""
WATCH = """watch_messages()
producer = redis.Redis.from_url(server.url)
producer.rpush("jobs", 7)
spawn(worker, server.url).wait();"""
CRASH = """def total():
    return int(store.get("total") or 0)

crashes = crash_at_every_message(worker, server.url, setup=enqueue, result=total)"""


def test_a_learner_runs_watches_and_crashes_a_worker(open_notebook):
    page = open_notebook(SETUP, RUN, WATCH, CRASH, "").page
    page.set_viewport_size(LAPTOP)
    learner = Learner(page, "workbench")
    learner.wait_for_kernel()
    cells = page.locator(".jp-Cell")
    output, diagram, table = (cells.nth(index).locator(".jp-OutputArea") for index in (1, 2, 3))
    cells.first.locator(".cm-content").click()
    learner.run()
    learner.run()
    learner.sees("exception", output.get_by_text("NameError").last, output.get_by_text("received b'5'"))
    expect(output).to_contain_text("line 5")

    cells.nth(1).locator(".cm-line", has_text="jb").click()
    for key in ("End", "ArrowLeft", "ArrowLeft", "o"):
        page.keyboard.press(key)
    learner.run()
    learner.sees("repaired", output.get_by_text("finished"), output.get_by_text("received b'5'"))
    expect(output).not_to_contain_text("NameError")

    learner.run()
    expect(diagram.locator(".lab-lanes b")).to_have_text(["producer", "Redis", "worker"])
    learner.sees("watch", diagram.locator(".lab-lanes"), diagram.locator(".lab-arrow", has_text="INCRBY total 7"))

    learner.run()
    row = table.locator("summary.lab-crash", has_text="before INCRBY total 5 reaches Redis")
    learner.sees("crashes", row, table.get_by_text("changed the result"))
    expect(row).to_contain_text("0 ✗ differs")
    row.click()
    current, line = table.locator(".row.current"), table.locator(".wrote")
    learner.sees("run", table.locator(".frame"), row, current, line)
    expect(current).to_contain_text("kill")
    expect(line).to_contain_text('client.incrby("total", job)')
    page.keyboard.press("ArrowLeft")
    expect(current).not_to_contain_text("kill")

    table.get_by_role("button", name="Fill window").click()
    page.keyboard.type("dd")  # In the notebook, this deletes the cell.
    page.keyboard.press("ArrowRight")
    learner.sees("whole-window", current, line)
    assert table.locator(".frame").bounding_box() == {"x": 0, "y": 0, **LAPTOP}
    expect(current).to_contain_text("kill")
    page.keyboard.press("Escape")
    learner.sees("back", table.get_by_role("button", name="Fill window"), current, line)
    page.keyboard.press("ArrowLeft")
    expect(current).not_to_contain_text("kill")
    expect(cells).to_have_count(5)
