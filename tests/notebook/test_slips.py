"""A Python slip is explained as one. It never changes an outcome, and a guess never displaces a diagnosis."""

import ast
import dataclasses
import functools
import json
import re
import runpy
import subprocess
import sys
from pathlib import Path

import pytest

from labsupport.checks.answer import Answer
from labsupport.checks.run import run_check
from labsupport.lessons import catalogue
from labsupport.node.verdict import Outcome, Verdict
from labsupport.notebook import cells, slips
from labsupport.notebook.slips.code import Code, parse
from tests.lessons.edited_solution import full_source
from tests.notebook.test_recorded_slips import EXERCISE, HEADER
from tests.support.judging import answer_files, exercises_of, misconception

SLIPS = [
    pytest.param(*line.lstrip("*").split(" | "), marks=() if line[0] == "*" else pytest.mark.long)
    for line in Path(__file__).with_name("slips.txt").read_text("utf-8").splitlines()
    if line[0] != "#"
]


@pytest.fixture(autouse=True)
def own_progress(monkeypatch, tmp_path):
    monkeypatch.setenv("LAB_PROGRESS_FILE", str(tmp_path / "progress.jsonl"))


def preamble(exercise_id):
    """Return the imports and the message classes that the notebook would have defined."""
    notebook = json.loads(catalogue.solved_notebook(catalogue.lesson(exercise_id[:2])).read_text("utf-8"))
    solution = catalogue.solution_of(catalogue.find(exercise_id))
    needed = {node.id for node in ast.walk(parse(solution)) if isinstance(node, ast.Name)} | {"message"}
    kept = []
    for cell in reversed(notebook["cells"]):
        if cell["cell_type"] == "code" and "exercise" not in cell["metadata"].get("tags", []):
            for node in reversed(parse("".join(cell["source"])).body):
                text = ast.unparse(node)
                names = {getattr(node, "name", ""), *(alias.name for alias in getattr(node, "names", ()))}
                if names & needed or (text.startswith("@message") and "ctx" in needed):
                    kept.insert(0, text)
                    needed.update(re.findall(r"\w+", text))
    return "\n".join(kept) + "\n"


@pytest.mark.parametrize(("exercise", "old", "new", "pattern"), SLIPS)
def test_a_slip_in_a_reference_solution_is_explained(exercise, old, new, pattern, tmp_path):
    solution = ast.unparse(ast.parse(catalogue.solution_of(catalogue.find(exercise))))
    assert old in solution
    (tmp_path / "mine.py").write_text(preamble(exercise) + solution.replace(old, new))
    verdict = cells.check_file(exercise, tmp_path / "mine.py").verdict
    explanation = f"{verdict.summary}\n{verdict.got}"
    assert not verdict and re.search(pattern, explanation), explanation


@pytest.mark.long
def test_no_diagnosed_answer_has_a_certain_slip_and_no_line_of_the_solution_is_blamed():
    solution_of = functools.cache(lambda name: catalogue.solution_of(catalogue.find(name)))
    blamed = []
    for path in answer_files():
        if misconception(path) is not None:
            exercise = exercises_of(path)[0]
            for slip in slips.in_source(exercise, Code({path.name: full_source(path)})):
                is_right_line = slip.source in solution_of(exercise.id).splitlines()
                if is_right_line or (slip.is_certain and misconception(path)):
                    blamed.append(f"{exercise.id}: {slip}")
    assert not blamed, "\n".join(blamed)


@pytest.mark.parametrize("outcome", Outcome)
@pytest.mark.parametrize("body", ["x == 1", "unused = 1", "(", "x" + " + x" * 400])
def test_only_the_explanation_changes(outcome, body):
    verdict = Verdict("00.1", outcome, "observed", "drops_fields", evidence=("event",))
    answer = Answer((), "source", f"def f(x):\n    {body}".encode())
    explained = slips.explain(catalogue.find("00.1"), verdict, answer)
    assert (explained.outcome, explained.evidence) == (outcome, verdict.evidence)
    assert "observed" in explained.summary.lower()
    assert explained.misconception == verdict.misconception


@pytest.mark.parametrize(("base", "is_blamed"), [("object", False), ("FirstTry", True), ("helper()", True)])
def test_a_slip_counts_only_in_code_that_the_answer_reaches(base, is_blamed, tmp_path):
    path = tmp_path / "mine.py"
    path.write_text(
        "class FirstTry:\n    def on_echo(self, message, sender, ctx):\n        sender == 1\n"
        "def helper():\n    return FirstTry\n"
        f"class Echoer({base}):\n    def on_start(self, ctx):\n        pass\n"
    )
    answer = Answer.from_file(["Echoer"], path)
    for code in (Code.of_files(answer), Code.of_objects([runpy.run_path(str(path))["Echoer"]])):
        assert any(slip.line == 3 for slip in slips.in_source(catalogue.find("00.1"), code)) == is_blamed


@pytest.mark.parametrize(("line", "is_replaced"), [("jsn.loads(body)", True), ("json.loads('[]').get('id')", False)])
def test_only_an_exception_that_no_input_explains_replaces_the_diagnosis(line, is_replaced, tmp_path):
    (tmp_path / "mine.py").write_text(f"{HEADER}    {line}\n")
    answer = Answer.from_file(EXERCISE.takes, tmp_path / "mine.py")
    verdict = dataclasses.replace(run_check(EXERCISE, answer, seed=1), misconception="dies_of_poison")
    explained = slips.explain(EXERCISE, verdict, answer)
    assert "line 7" in explained.summary and (not explained.misconception) == is_replaced


def test_a_function_that_is_unused_because_of_a_typo_is_suggested():
    code = Code({"mine.py": "def majority():\n  return 2\ndef vote():\n  return majorty()"}, roots=["vote"])
    [slip] = slips.in_source(catalogue.find("00.1"), code)
    assert "You probably meant `majority`" in slip.text


@pytest.mark.parametrize("edit", ["", "# This is my version.\n"])
def test_a_lessons_cell_whose_helper_the_answer_calls_is_blamed_only_after_an_edit(edit):
    notebook = json.loads(catalogue.solved_notebook(catalogue.TOUR[3]).read_bytes())
    [given] = ["".join(cell["source"]) for cell in notebook["cells"] if cell["id"] == "partition-of"]
    code = Code({"given": f"{edit}{given}\n", "own": "def put(stores, key, value):\n    connect(shard_of(key, 3))\n"})
    blamed = {slip.file for slip in slips.in_source(catalogue.find("T.4"), code)}
    assert blamed == ({"own", "given"} if edit else {"own"})


def test_a_misspelled_key_is_blamed_where_it_is_saved_if_the_lesson_loads_it():
    notebook = json.loads(catalogue.solved_notebook(catalogue.lesson("11")).read_bytes())
    sources = ["".join(cell["source"]) for cell in notebook["cells"] if cell["cell_type"] == "code"]
    [given] = [source for source in sources if 'ctx.load("current_epoch"' in source]
    code = Code({"given": given, "own": "def adopt(ctx, epoch):\n    ctx.save(current_epoc=epoch)\n"})
    [slip] = slips.in_source(catalogue.find("11.2"), code)
    assert slip.file == "own" and "saves `current_epoc`" in slip.text


def test_slips_and_stale_cells_in_a_notebook():
    echoer = "class Echoer(Node):\n    def on_echo(self, message, sender, ctx):\n        "
    check = 'print(check("00.1", Echoer), "END")'
    sources = [preamble("00.1"), "from labsupport import check", echoer + "raise NotImplementedError", check]
    sources += [echoer + "ctx.reply", check, check, echoer + "ctx.reply(]", check]
    script = f"import IPython\nfor cell in {sources!r}: IPython.InteractiveShell.instance().run_cell(cell, True)"
    output = subprocess.run([sys.executable, "-c", script], capture_output=True, text=True, check=True).stdout
    stub, edited, unchanged, broken, _ = output.split("END")
    assert "run that cell again" in stub and 'hint("00.1")' in stub
    assert "First fix line 3 of your cell: `ctx.reply`" in edited and "note:" not in edited
    assert "has not changed since the last check" in unchanged
    assert "did not finish" in broken
