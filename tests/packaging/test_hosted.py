"""One line gives a hosted notebook the tour, and keeps every package that the host has installed.

The host is a virtual environment with Google Colab's published versions. Colab's own page and launcher are not tested.
"""

import contextlib
import json
import os
import re
import sys
from pathlib import Path

import psutil
import pytest
from jupyter_client import BlockingKernelClient
from packaging.requirements import Requirement

from labsupport import Redis, watch_messages
from labsupport.environment import requirements
from labsupport.lessons import catalogue
from tests.lessons.kernel import opened
from tests.lessons.shown import text_of
from tests.lessons.test_tour import assert_as_described, cells_of, every_stop
from tests.packaging.test_installed import ROOT, Installation, repository, scratch, uv, versions_in  # noqa: F401
from tests.support.kernels import started_kernel
from tests.support.waiting import LIMIT_S, until

COLAB = Path(__file__).with_name("colab.txt")
# Without the constraints, pip takes the newest grpcio-tools, and replaces the host's grpcio and protobuf to suit it.
INSTALL = "%pip install git+URL -c <(pip list --format=freeze)"
CLICK = {"method": "custom", "content": {"event": "click"}}
# For each stop, a box to kill. If it has one, also a knob, a message to that knob, and what the panel then shows.
PLAYS = {
    "T.1": ("worker-1", ("Add a worker", CLICK, "worker-2")),
    "T.2": ("server", ("Delay each way (s)", {"method": "update", "state": {"value": 2}}, "DEADLINE_EXCEEDED")),
    "T.3": ("manager", ("Publish", CLICK, "ordered #2")),
    "T.4": ("redis-0", None),
    "T.5": ("ann", None),
    "T.6": ("printer", ("Acknowledge", {"method": "update", "state": {"index": 1}}, "not yet acknowledged")),
    "T.7": ("worker", ("Add a worker", CLICK, "worker-2")),
}


def test_the_ranges_admit_colabs_versions():
    installed = {entry.name: entry.version for entry in requirements.read_lock(COLAB)}
    wanted = [each for each in map(Requirement, requirements.dependencies()) if each.name in installed]
    assert {"ipykernel", "ipywidgets", "psutil", "protobuf"} <= {each.name for each in wanted}
    assert [str(each) for each in wanted if installed[each.name] not in each.specifier] == []


def test_the_manual_gives_the_line_that_is_tested():
    assert INSTALL in (ROOT / "docs/install.md").read_text("utf-8")


def test_a_diagram_is_drawn_with_the_method_names_of_psutil_5(monkeypatch):
    import redis

    monkeypatch.setattr(psutil.Process, "connections", psutil.Process.net_connections, raising=False)
    monkeypatch.delattr(psutil.Process, "net_connections")
    with Redis() as server, watch_messages() as watch, redis.Redis.from_url(server.url) as store:
        store.incr("visits")
    assert watch.messages


def test_no_module_calls_the_method_that_psutil_5_lacks():
    call = re.compile(r"(?<!psutil)\.net_connections\(")
    assert [path.name for path in (ROOT / "labsupport").rglob("*.py") if call.search(path.read_text("utf-8"))] == []


# ------------------------------------------------------------------------------------------------ Colab's versions


def variables_of(host: Installation) -> dict[str, str]:
    """Return a hosted kernel's environment variables. Colab runs `%pip` in Bash."""
    return host.variables | {"PATH": f"{host.path / 'bin'}{os.pathsep}{os.environ['PATH']}", "SHELL": "bash"}


@pytest.fixture(scope="module")
def host(scratch, repository):  # noqa: F811
    """Return the host after a kernel has run the line, and then the tour's first diagram without a restart."""
    if not (3, 11) <= sys.version_info[:2] <= (3, 13):
        pytest.skip("Colab's versions have wheels only for Python 3.11 to 3.13")
    host = Installation(scratch / "host")
    uv("venv", "--python", sys.executable, host.path, cwd=scratch)
    uv("pip", "install", "--python", host.path, "-r", COLAB, cwd=scratch)
    before = versions_in(host)
    sources = {cell.id: cell.source for cell in cells_of(catalogue.TOUR[0]) if cell.cell_type == "code"}
    with started_kernel(scratch, variables_of(host) | {"PIP_COMPILE": "0"}, host.path / "bin/python") as kernel:
        printed = kernel.run(INSTALL.replace("URL", repository.as_uri())).stdout
        assert "Successfully installed" in printed, printed
        assert before.items() <= versions_in(host).items()
        for name in list(sources)[: list(sources).index("first-order") + 1]:
            assert kernel.run(sources[name]).error == "", name
    return host


class Page:
    """The widgets as a browser knows them, from the messages of a running kernel."""

    def __init__(self, client: BlockingKernelClient) -> None:
        self.client = client
        self.states = {}
        self.captured = []  # An output widget has a request's ID only while that request's callback runs.

    def find(self, name: str, text: str) -> str:
        """Wait for an open widget that has the text in one of its attributes, and return the latest one's ID."""

        def matches():
            self.receive()
            return [key for key, state in self.states.items() if text in str(state.get(name))]

        return until(matches, f"a widget with {text!r} in its {name}")[-1]

    def receive(self) -> None:
        while self.client.iopub_channel.msg_ready():
            message = self.client.get_iopub_msg()
            content = message["content"]
            assert message["msg_type"] != "error", content
            if message["msg_type"] in ("comm_open", "comm_msg"):
                state = content["data"].get("state", {})
                self.states.setdefault(content["comm_id"], {}).update(state)
                self.captured += filter(None, [state.get("msg_id")])
            elif message["msg_type"] == "comm_close":
                self.states.pop(content["comm_id"], None)

    def send(self, widget: str, data: dict) -> None:
        self.client.shell_channel.send(self.client.session.msg("comm_msg", {"comm_id": widget, "data": data}))

    def click(self, view: str, action: str, value: str | None = None) -> None:
        self.send(view, {"method": "custom", "content": {"do": action, "value": value}})


@contextlib.contextmanager
def page_of(manager):
    client = BlockingKernelClient()
    client.load_connection_info(manager.get_connection_info())
    client.start_channels()
    try:
        client.wait_for_ready(LIMIT_S)
        yield Page(client)
    finally:
        client.stop_channels()


def play(page: Page, box: str, turn) -> None:
    panel = page.find("page", "lab-challenge")
    if turn:
        description, message, effect = turn
        page.send(page.find("description", description), message)
        assert page.find("page", effect) == panel
    for action in ("kill", "restart"):  # A box offers each of these buttons only after the other one's effect.
        assert page.find("page", f'data-do="{action}|{box}"') == panel
        page.click(panel, f"{action}|{box}")
    assert page.find("page", f'data-do="kill|{box}"') == panel


@pytest.mark.long
@every_stop
def test_a_hosted_notebook_of_the_tour_passes_and_its_live_views_respond(host, stop, tmp_path, monkeypatch):
    """The page acts only between cells, because ipykernel 6 handles no message from a widget while a cell runs."""
    monkeypatch.setattr(os, "environ", variables_of(host) | {"JUPYTER_PATH": str(tmp_path / "jupyter")})
    (tmp_path / "jupyter/kernels/python3").mkdir(parents=True)
    argv = [str(host.path / "bin/python"), "-m", "ipykernel_launcher", "-f", "{connection_file}"]
    (tmp_path / "jupyter/kernels/python3/kernel.json").write_text(json.dumps({"argv": argv, "language": "python"}))
    (tmp_path / "content").mkdir()

    with opened(catalogue.solved_notebook(stop), tmp_path / "content") as book, page_of(book.km) as page:
        assert book.value("__import__('labsupport').__file__").startswith(str(host.path))
        code = [cell for cell in book.nb.cells[:-1] if cell.cell_type == "code"]
        for cell in code:
            book.execute_cell(book.nb.cells.index(cell))
            if cell.id == "live":
                play(page, *PLAYS[stop.exercises[0].id])
            elif re.search(r"^predict\(", cell.source, re.M):
                question = page.find("page", "What do you expect?")
                page.click(question, "choose", "0")
                assert page.find("page", " checked>") == question
    assert_as_described(code, stop, "pass")
    assert f"{stop.title} (you are here)" in text_of(code[-1])


@pytest.mark.long
def test_a_callbacks_output_is_captured_with_ipywidgets_7(host, tmp_path):
    cell = "import labsupport, ipywidgets; button = ipywidgets.Button(description='Go')"
    with (
        started_kernel(tmp_path, variables_of(host), host.path / "bin/python") as kernel,
        page_of(kernel.manager) as page,
    ):
        kernel.run(cell, cell_id="a")
        page.send(page.find("description", "Go"), CLICK)
        [request] = until(lambda: page.receive() or page.captured, "an output widget to capture the click")
        assert request.startswith(page.client.session.session)


@pytest.mark.long
def test_doctor_finds_no_fault_with_the_hosts_packages(host, tmp_path):
    program = "from labsupport.environment import diagnosis; print(diagnosis.package_problems())"
    assert host.run("python", "-c", program, cwd=tmp_path) == "[]\n"
