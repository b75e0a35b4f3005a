"""The lessons and their checks work in the browser edition's Python, which has no threads or processes."""

import nbformat
import pytest

from labsupport.checks.in_process import NEEDS_PROCESSES
from labsupport.lessons import catalogue
from tests.lessons.edited_solution import full_source
from tests.problems.fingerprint import fingerprint
from tests.publish.site.bare_pyodide import bare_pyodide
from tests.support import given
from tests.support.judging import TESTS, answer_files, misconception

pytestmark = pytest.mark.long  # In the second tier, test_lite.py solves lesson 00 in this Python.
EXERCISES = [exercise for lesson in catalogue.lessons() for exercise in lesson.exercises if not exercise.needs_servers]
SEED = 2  # tests/checks/test_answers.py judges the same answers with this seed in CPython.
NODE = "from labsupport import Node\nclass Echoer(Node):\n    def on_start(self, ctx):\n"
VERSIONS = "def write(seen, writer, value):\n    {}\nmerge = write"


@pytest.fixture(scope="module")
def in_browser(chromium, tmp_path_factory):
    folder = tmp_path_factory.mktemp("pyodide")
    with bare_pyodide(chromium, folder / "served", cache=folder) as call:
        yield call


def code_cells(path):
    return [cell for cell in nbformat.read(path, 4).cells if cell.cell_type == "code"]


@pytest.mark.parametrize("lesson", [*catalogue.TOUR, *catalogue.lessons()], ids=lambda lesson: lesson.number)
def test_every_cell_of_an_unsolved_lesson_runs_or_is_replaced(in_browser, lesson):
    cells = code_cells(given.path(f"lessons/{lesson.notebook}.ipynb"))
    result = in_browser("run_cells", [cell.source for cell in cells])
    assert result["errors"] == []
    texts = {cell.source: text for cell, text in zip(cells, result["texts"], strict=True)}
    for exercise in lesson.exercises:
        assert ("Not checked." if exercise.needs_servers else f"NOT STARTED {exercise.id}") in texts[exercise.call]


@pytest.mark.parametrize("number", sorted({exercise.id[:2] for exercise in EXERCISES}))
def test_the_reference_solutions_pass_in_their_notebooks(in_browser, number):
    lesson = catalogue.lesson(number)
    cells = code_cells(catalogue.solved_notebook(lesson))
    result = in_browser("run_cells", [cell.source for cell in cells])
    assert result["errors"] == []
    texts = {cell.source: text for cell, text in zip(cells, result["texts"], strict=True)}
    for exercise in lesson.exercises:
        assert exercise.needs_servers or f"PASS {exercise.id}" in texts[exercise.call], texts[exercise.call]


@pytest.mark.parametrize("exercise", EXERCISES, ids=lambda exercise: exercise.id)
def test_a_wrong_answer_gets_its_diagnosis(in_browser, exercise):
    """This judges one answer, and `bench browser/answers` judges all of them."""
    paths = [path for path in answer_files(exercise.id) if misconception(path)]
    for path in paths:
        verdict = in_browser("judge", exercise.id, full_source(path), SEED)
        # The browser declines to judge nodes that share state, so the next answer takes the place of such an answer.
        if verdict["summary"] != NEEDS_PROCESSES:
            break
    assert (verdict["outcome"], verdict["misconception"]) == ("fail", misconception(path)), path.name


def test_nodes_that_share_state_outside_of_messages_are_not_checked(in_browser):
    path = TESTS / "exercises" / "01.2" / "wrong" / "no_node_id-counts_in_the_message.py"
    verdict = in_browser("judge", "01.2", full_source(path), SEED)
    assert (verdict["outcome"], verdict["summary"]) == ("unknown", NEEDS_PROCESSES)


@pytest.mark.parametrize(
    "path",
    [path for path in answer_files("07.1") if misconception(path) == "hash_of_one_process"],
    ids=lambda p: p.stem,
)
def test_a_ring_that_uses_the_built_in_hash_is_rejected(in_browser, path):
    assert in_browser("judge", "07.1", full_source(path), SEED)["misconception"] == "hash_of_one_process"


@pytest.mark.parametrize(
    "loop",
    [
        "while True: pass",
        "while True:\n            try: print('again'); sorted(range(50), key=lambda x: -x)\n            except: pass",
    ],
    ids=["plain", "with a bare except"],
)
def test_an_endless_handler_is_stopped(in_browser, loop):
    verdict = in_browser("judge", "00.1", f"{NODE}        {loop}", SEED)
    assert verdict["outcome"] == "fail"
    assert "did not return" in verdict["summary"]


def test_an_endless_function_is_stopped(in_browser):
    verdict = in_browser("judge", "07.3", VERSIONS.format("while True: pass"), SEED)
    assert verdict["outcome"] == "fail"
    assert "made no progress" in verdict["summary"]


def test_an_answer_that_exits_does_not_end_the_kernel(in_browser):
    verdict = in_browser("judge", "07.3", VERSIONS.format("raise SystemExit(3)"), SEED)
    assert (verdict["outcome"], verdict["got"]) == ("fail", "SystemExit: 3")


def test_an_exercise_with_servers_is_not_checked(in_browser):
    verdict = in_browser("judge", "12.1", "def worker(): pass", SEED)
    assert verdict["outcome"] == "unknown"
    assert verdict["summary"].startswith("not checked")


def test_a_check_leaves_the_learners_class_as_it_was(in_browser):
    cells = [
        "from labsupport import Node, check",
        "def limit(): return 1",
        "class Echoer(Node):\n    def ask(self): return limit()",
        'check("00.1", Echoer);',
        "def limit(): return 2",
        "print(Echoer().ask())",
    ]
    assert in_browser("run_cells", cells)["texts"][-1] == "2\n"


def test_the_standard_library_is_not_compiled_twice(in_browser):
    cell = "import zipimport\nuses = zipimport._compile_source.cache_info()\nprint(uses.hits > 0.9 * uses.misses > 0)"
    assert in_browser("run_cells", [cell])["texts"] == ["True\n"]


def test_the_learners_own_mistakes_still_raise(in_browser):
    result = in_browser("run_cells", ["import colections", "undefined_name", "from labsupport import Etcd\nEtcd()"])
    assert ["ModuleNotFoundError" in result["errors"][0], "NameError" in result["errors"][1]] == [True, True]
    assert result["texts"][2].startswith("Not run.")


def test_a_project_file_can_be_checked(in_browser):
    write = "%%writefile echo.py\n" + answer_files("00.1")[0].read_text("utf-8")
    result = in_browser("run_cells", [write, 'from labsupport import check_file\ncheck_file("00.1", "echo.py")'])
    assert "PASS 00.1" in result["texts"][1]


def test_an_edit_to_an_imported_module_changes_the_verdict(in_browser):
    right, *_, wrong = (full_source(path) for path in answer_files("00.1"))
    call = 'from labsupport import check_file\ncheck_file("00.1", "main.py")'
    cells = ["%%writefile main.py\nfrom impl import Echoer", f"%%writefile impl.py\n{right}", call]
    texts = in_browser("run_cells", [*cells, f"%%writefile impl.py\n{wrong}", call])["texts"]
    assert "PASS 00.1" in texts[2]
    assert "FAIL 00.1" in texts[4]


def test_an_edit_to_a_module_in_an_imported_package_changes_the_verdict(in_browser):
    right, *_, wrong = (full_source(path) for path in answer_files("00.1"))
    call = 'from labsupport import check_file\ncheck_file("00.1", "entry.py")'
    cells = ["import os\nos.makedirs('parts', exist_ok=True)", "%%writefile entry.py\nfrom parts.echo import Echoer"]
    cells += [f"%%writefile parts/echo.py\n{right}", call, f"%%writefile parts/echo.py\n{wrong}", call]
    texts = in_browser("run_cells", cells)["texts"]
    assert "PASS 00.1" in texts[3]
    assert "FAIL 00.1" in texts[5] and "LearnerError" not in texts[5]


def test_practice_problems_and_their_marking_are_the_same_as_in_cpython(in_browser):
    program = (TESTS / "problems" / "fingerprint.py").read_text("utf-8")
    cell = 'from labsupport import practice\npractice("paxos", seed=1).answer(value="blue", possible="blue")'
    result = in_browser("run_cells", [program, cell])
    assert result["errors"] == []
    assert result["texts"][0].strip() == fingerprint()
    assert "✓ Correct." in result["texts"][1] and "omits yellow" in result["texts"][1]
