"""`check` and `hint` show their result exactly once, wherever the call is and whatever the terminal can encode."""

from __future__ import annotations

import os
import re
import subprocess
import sys

import nbformat
from nbclient import NotebookClient

from tests.support.judging import answer_files, misconception

# The verdict does not matter here, so no child process is started for it.
SETUP = """
import copy
from labsupport import Outcome, Verdict, check, hint
from labsupport.notebook import cells
cells._judge = lambda attempt, *_: Verdict(attempt.exercise.id, Outcome.FAIL, "wrong")
"""
CALLS = ('check("00.1", print)', 'hint("00.1")')
# Each cell is mapped to the order of its outputs, in which R is a result and P is the word that the cell prints.
CELLS = {
    "CALL": "R",
    "CALL;": "R",
    "CALL\nprint('WORD')": "RP",
    "CALL\nCALL": "RR",
    "for _ in range(2):\n    print('WORD')\n    CALL": "PRPR",
    "kept = CALL": "R",
    "kept": "R",
    "del kept": "",
    "result = CALL\nresult": "R",
    "for _ in range(3):\n    result = CALL": "RRR",
    "print(CALL)": "R",
    "display(CALL)": "R",
    "[CALL for _ in range(2)]": "RR",
    "def attempt():\n    return CALL\nattempt()\nprint('WORD')\nattempt()": "RPR",
    "if CALL:\n    pass": "R",
    "result = CALL\n1 / 0": "R",
    "result = copy.copy(CALL)\ndel result": "R",
    "%time CALL": "R",
}


def order_in(text: str) -> str:
    return "".join("P" if word == "WORD" else "R" for word in re.findall(r"WORD|FAIL 00\.1|Hints for", text))


def test_every_kind_of_cell_shows_each_result_once(monkeypatch, tmp_path):
    monkeypatch.setenv("LAB_PROGRESS_FILE", str(tmp_path / "progress.jsonl"))
    expected = [(source.replace("CALL", call), order) for call in CALLS for source, order in CELLS.items()]
    cells = [nbformat.v4.new_code_cell(source) for source, _ in [(SETUP, ""), *expected]]
    notebook = nbformat.v4.new_notebook(cells=cells)
    NotebookClient(notebook, timeout=120, kernel_name="python3", allow_errors=True).execute()
    shown = []
    for cell in notebook.cells[1:]:
        texts = [output.get("text") or output.get("data", {}).get("text/plain", "") for output in cell.outputs]
        shown.append((cell.source, order_in("".join(texts))))
    assert shown == expected


def python(tmp_path, *arguments, encoding="utf-8"):
    variables = os.environ | {"LAB_PROGRESS_FILE": str(tmp_path / "progress.jsonl"), "PYTHONIOENCODING": encoding}
    done = subprocess.run([sys.executable, *arguments], env=variables, capture_output=True, encoding=encoding)
    assert done.returncode == 0, done.stdout + done.stderr
    return done


def test_a_script_shows_the_results_that_it_does_not_print_on_standard_error(tmp_path):
    done = python(tmp_path, "-c", SETUP + "CALL\nprint(CALL)\nkept = CALL".replace("CALL", CALLS[0]))
    assert (order_in(done.stdout), order_in(done.stderr)) == ("R", "RR")


def test_a_terminal_without_unicode_gets_plain_symbols(tmp_path):
    right = next(path for path in answer_files("00.1") if misconception(path) is None)
    done = python(tmp_path, "-m", "labsupport", "check", "00.1", right, encoding="latin-1")
    assert (done.stdout + done.stderr).count("PASS 00.1") == 1
    assert "+ 00.1  o 00.2" in python(tmp_path, "-m", "labsupport", "progress", encoding="ascii").stdout
