"""A click takes no output from a background thread, and a callback that fails beside a cell says where it ran."""

import collections

import pytest

from labsupport.processes.widget_callbacks import THREAD_NOTE
from tests.support.kernels import lab_variables, started_kernel
from tests.support.waiting import LIMIT_S

SETUP = """
import concurrent.futures, sys, threading, ipykernel, ipywidgets
from labsupport import Panel
background = concurrent.futures.ThreadPoolExecutor(1)
button = ipywidgets.Button()
button.on_click(lambda _: callback())
Panel([lambda: None]).play(button, keep_running=True)
"""
WAITS = "print('waiting', flush=True); clicked.wait()"


class Notebook:
    """A front end that keeps each request's output. Like JupyterLab, it sends clicks to a subshell if it can."""

    def __init__(self, kernel):
        self.client = kernel.client
        assert not kernel.run(SETUP, "live").error
        self.comm, major = kernel.run("print(button.model_id, ipykernel.version_info[0])", "0123abcd").stdout.split()
        self.subshell = None
        if int(major) >= 7:
            self.client.control_channel.send(self.client.session.msg("create_subshell_request", {}))
            self.subshell = self.client.get_control_msg(timeout=LIMIT_S)["content"]["subshell_id"]
        self.shown = collections.defaultdict(str)
        self.finished = set()

    def send(self, kind, content, subshell=None, **metadata):
        request = self.client.session.msg(kind, content, metadata=metadata)
        request["header"]["subshell_id"] = subshell
        self.client.shell_channel.send(request)
        return request["header"]["msg_id"]

    def read_until(self, condition):
        while not condition():
            message = self.client.get_iopub_msg(timeout=LIMIT_S)
            request, content = message["parent_header"].get("msg_id"), message["content"]
            if message["msg_type"] == "error":
                self.shown[request] += f"{content['ename']}: {content['evalue']}\n"
            self.shown[request] += content.get("text", "")
            if content.get("execution_state") == "idle":
                self.finished.add(request)

    def finish(self, request):
        self.read_until(lambda: request in self.finished)
        return request

    def begin(self, code):
        return self.send("execute_request", {"code": code, "silent": False, "stop_on_error": False}, cellId="0123abcd")

    def run(self, code):
        return self.finish(self.begin(code))

    def begin_waiting(self, code=""):
        if self.subshell is None:
            pytest.skip("Without subshells, a click waits for the cell.")
        cell = self.begin(f"clicked = threading.Event()\n{WAITS}\n{code}")
        self.read_until(lambda: "waiting\n" in self.shown[cell])
        return cell

    def click(self):
        data = {"method": "custom", "content": {"event": "click"}}
        return self.send("comm_msg", {"comm_id": self.comm, "data": data}, self.subshell)


@pytest.fixture(scope="module")
def notebook(tmp_path_factory):
    folder = tmp_path_factory.mktemp("clicks")
    with started_kernel(folder, lab_variables(folder)) as kernel:
        yield Notebook(kernel)


@pytest.mark.parametrize("block", ["if True", "with ipywidgets.Output()"])
def test_a_thread_prints_to_its_cell_after_a_click(notebook, tmp_path, block):
    gate = tmp_path / "gate"
    cell = notebook.run(f"""import os, time
def callback():
    {block}:
        print("own")
def late():
    while not os.path.exists({str(gate)!r}):
        time.sleep(0.02)
    print("late", flush=True)
threading.Thread(target=late).start()""")
    clicks = [notebook.finish(notebook.click()) for _ in range(2)]
    gate.touch()
    notebook.read_until(lambda: any("late\n" in notebook.shown[each] for each in (cell, *clicks)))
    assert [notebook.shown[each] for each in (cell, *clicks)] == ["late\n", "own\n", "own\n"]


def test_a_thread_prints_to_its_cell_during_a_callback(notebook):
    if notebook.subshell is None:
        pytest.skip("Only ipykernel 7 gives each thread a parent of its own.")
    cell = notebook.run("""background.submit(int).result()
def callback():
    background.submit(print, "tick", flush=True).result()
    print("own")""")
    click = notebook.finish(notebook.click())
    assert (notebook.shown[cell], notebook.shown[click]) == ("tick\n", "own\n")


def test_only_a_failure_during_a_cell_gets_the_note(notebook):
    notebook.run("def callback():\n    raise KeyError('mine')")
    assert notebook.shown[notebook.finish(notebook.click())] == "KeyError: 'mine'\n"

    notebook.run("def callback():\n    clicked.set()\n    raise KeyError('mine')")
    cell = notebook.begin_waiting("print('own'); background.submit(print, 'thread').result()")
    assert notebook.shown[notebook.finish(notebook.click())] == f"KeyError: 'mine'\n{THREAD_NOTE}\n"
    assert notebook.shown[notebook.finish(cell)] == "waiting\nown\nthread\n"

    notebook.run("def callback():\n    clicked.set()")
    cell = notebook.begin_waiting()
    assert notebook.shown[notebook.finish(notebook.click())] == ""
    notebook.finish(cell)


def test_the_failure_of_the_cell_is_not_blamed_on_a_callback(notebook):
    notebook.run("may_return = threading.Event()\ndef callback():\n    clicked.set()\n    may_return.wait()")
    cell = notebook.begin_waiting("1 / 0")
    click = notebook.click()
    notebook.finish(cell)
    notebook.run("may_return.set()")
    assert notebook.shown[notebook.finish(click)] == ""
    assert notebook.shown[cell] == "waiting\nZeroDivisionError: division by zero\n"
