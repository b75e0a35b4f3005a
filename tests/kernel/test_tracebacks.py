"""A traceback's arrow is on the line that failed, and a recursion is folded."""

import re

import pytest

from tests.support.kernels import lab_variables, started_kernel

FINALLY = "try:\n    1 / 0\nfinally:\n    closed = True"
FAILURES = {
    "finally": (FINALLY, ["1 / 0"]),
    "library": ("import json\ntry:\n    json.loads('{')\nfinally:\n    closed = True", ["json.loads('{')"]),
    "except": ("try:\n    1 / 0\nexcept KeyError:\n    pass", ["1 / 0"]),
    "chained": ("try:\n    1 / 0\nexcept Exception:\n    raise KeyError", ["1 / 0", "raise KeyError"]),
    "with": ("import threading\nwith threading.Lock():\n    1 / 0", ["1 / 0"]),
    "await": (
        "import asyncio\ntry:\n    1 / await asyncio.sleep(0, 0)\nfinally:\n    pass",
        ["1 / await asyncio.sleep(0, 0)"],
    ),
    "lambda after a string": ('max("""a\nb""", key=lambda _: 1 / 0)', ['max("""a', 'b""", key=lambda _: 1 / 0)']),
}


@pytest.fixture(scope="module")
def kernel(tmp_path_factory):
    folder = tmp_path_factory.mktemp("tracebacks")
    with started_kernel(folder, lab_variables(folder)) as kernel:
        yield kernel


def arrows(text):
    return re.findall(r"^-*> *\d+ +(.*)", text, re.MULTILINE)


@pytest.mark.parametrize("name", FAILURES)
def test_the_arrow_is_on_the_line_that_failed(kernel, name):
    cell, lines = FAILURES[name]
    assert arrows(kernel.run(cell).traceback) == lines


@pytest.mark.parametrize("callee", ["ping", "pong"])
def test_a_recursion_is_folded(kernel, callee):
    shown = kernel.run(f"def ping():\n    {callee}()\ndef pong():\n    ping()\nping()").traceback
    assert "RecursionError" in shown and len(shown.splitlines()) < 100


def test_the_arrow_is_right_in_a_widgets_callback(kernel):
    body = FINALLY.replace("\n", "\n    ")
    cell = (
        f"import ipywidgets\nbutton = ipywidgets.Button()\n@button.on_click\ndef fail(_):\n    {body}\nbutton.click()"
    )
    assert arrows(kernel.run(cell).traceback)[-1] == "1 / 0"


@pytest.mark.parametrize("mode", ["Minimal", "Plain", "Verbose", "Context"])
def test_each_mode_and_tb_show_the_line_that_failed(kernel, mode):
    kernel.run(f"%xmode {mode}")
    outputs = [kernel.run(FINALLY).traceback, kernel.run("%tb").traceback]
    kernel.run("%xmode Context")
    for shown in outputs:
        assert "ZeroDivisionError" in shown and ("1 / 0" in shown) == (mode != "Minimal")
        assert arrows(shown) == (["1 / 0"] if mode in ("Verbose", "Context") else [])


def test_code_without_a_source_is_still_shown(kernel):
    shown = kernel.run("exec(compile('1 / 0', 'missing.py', 'exec'))").traceback
    assert "missing.py" in shown and "ZeroDivisionError" in shown


def test_the_guard_is_added_once_and_only_where_ipython_has_the_function(kernel):
    cell = """import importlib, unittest.mock
from IPython.core import ultratb
from labsupport.kernel import tracebacks
before = dict(vars(ultratb))
importlib.reload(tracebacks)._point_at_failing_lines()
assert vars(ultratb) == before
with unittest.mock.patch.dict(vars(ultratb)):
    vars(ultratb).pop("get_line_number_of_frame", None)
    tracebacks._point_at_failing_lines()
    assert not hasattr(ultratb, "get_line_number_of_frame")"""
    assert kernel.run(cell).traceback == ""
