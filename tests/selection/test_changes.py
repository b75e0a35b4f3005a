"""`test --changed` selects the tests and stored answers that a change can plausibly affect."""

import json
import subprocess
from pathlib import Path
from unittest import mock

import pytest

from labsupport.errors import LearnerError
from labsupport.lessons import catalogue
from tests.selection import plugin, prose, scripts
from tests.selection.changes import TESTS, Changes, changed_files, edits_since
from tests.selection.tiers import lesson_of
from tests.support import given

ANSWER = "exercises/07.4/wrong/merges_by_sum.py"


@pytest.mark.parametrize(
    ("name", "if_listed", "otherwise"),
    [
        (f"tests/{ANSWER}", True, True),
        ("tests/exercises/07.4/wrong/another.py", False, False),
        ("tests/exercises/07.4/right/merges_by_sum.py", False, False),
        ("tests/exercises/07.4/expected.toml", True, True),
        ("tests/exercises/07.3/expected.toml", False, False),
        ("labsupport/lessons/l07_key_value/lesson.py", True, True),
        ("labsupport/lessons/l03_thrift/lesson.py", False, False),
        ("labsupport/lessons/tour/checks/once.py", False, False),
        ("labsupport/sim/world.py", True, False),
        ("labsupport/instructor/grading/term/ledger.py", False, False),
        ("notes.txt", False, False),
    ],
)
def test_a_change_selects_the_answers_that_depend_on_it(name, if_listed, otherwise):
    changes = Changes.of([name])
    assert [changes.affect_answer(TESTS / ANSWER, listed) for listed in (True, False)] == [if_listed, otherwise]


def test_a_stored_answer_selects_the_answers_that_edit_it():
    answer = TESTS / "exercises/11.1/wrong/accepts_lower_ballots-accepts_any_ballot.py"
    assert Changes.of(["tests/exercises/11.1/right/handlers_and_timer.py"]).affect_answer(answer, is_listed=False)
    assert not Changes.of(["solutions/11_paxos_zab.ipynb"]).affect_answer(answer, is_listed=False)


def test_a_module_that_stored_answers_import_selects_them():
    answer = next(path for path in TESTS.glob("exercises/17*/wrong/*.py") if "raft_reference" in path.read_text())
    assert Changes.of(["tests/lessons/raft_reference.py"]).affect_answer(answer, is_listed=False)


@pytest.mark.parametrize(
    ("name", "test", "is_affected"),
    [
        ("labsupport/instructor/grading/term/ledger.py", "grading/test_term.py", True),
        ("labsupport/instructor/grading/term/ledger.py", "services/test_redis.py", False),
        ("labsupport/instructor/edition/release.py", "grading/test_formats.py", True),
        ("labsupport/lessons/l10_raft/lesson.py", "lessons/test_raft.py", True),
        ("labsupport/lessons/l10_raft/lesson.py", "services/test_redis.py", False),
        ("labsupport/lessons/l04_nats/checks/workers.py", "checks/test_misconceptions.py", True),
        ("labsupport/lessons/l04_nats/checks/workers.py", "grading/test_term.py", False),
        ("labsupport/lessons/primer/checks/threads.py", "lessons/test_primer.py", True),
        ("solutions/05_kafka.ipynb", "lessons/advice/test_kafka.py", True),
        ("labsupport/publish/released_versions.json", "test_records.py", True),
        ("labsupport/publish/released_versions.json", "grading/test_term.py", False),
        ("labsupport/observe/crash_points.py", "workbench/test_crashes.py", True),
        ("labsupport/observe/crash_points.py", "grading/test_term.py", False),
        ("labsupport/services/gearman.py", "testing/test_no_installation.py", True),
        ("labsupport/services/gearman.py", "lessons/test_raft.py", False),
        ("labsupport/notebook/check_command.py", "test_projects.py", True),
        ("solutions/tour/7_one_system.ipynb", "lessons/test_tour.py", True),
        ("solutions/tour/7_one_system.ipynb", "lessons/test_tour_tasks.py", True),
        ("labsupport/lessons/tour/checks/once.py", "lessons/test_tour_tasks.py", True),
        ("labsupport/lessons/tour/checks/once.py", "lessons/test_raft.py", False),
        ("tests/cluster/nodes.py", "cluster/test_run.py", True),
        ("docs/contributing.md", "services/test_guide.py", True),
        ("docs/upgrading.md", "test_manual.py", True),
        ("docs/upgrading.md", "services/test_redis.py", False),
        ("Dockerfile", "packaging/test_container.py", True),
        ("Dockerfile", "services/test_redis.py", False),
        ("tests/view/in_jupyterlab/conftest.py", "view/in_jupyterlab/test_panel.py", True),
    ],
)
def test_a_change_selects_the_tests_that_depend_on_it(name, test, is_affected):
    assert Changes.of([name]).affect(TESTS / test, None) == is_affected


@pytest.mark.second
def test_every_module_selects_a_test_besides_the_linters():
    tests = sorted(set(TESTS.rglob("test_*.py")) - {TESTS / "test_tidy.py", TESTS / "test_records.py", Path(__file__)})

    def selects_a_test(module):
        changes = Changes.of([module.relative_to(TESTS.parent).as_posix()])
        nearest_first = sorted(tests, key=lambda test: test.parts[-2] not in module.parts)
        return any(changes.affect(test, None) for test in nearest_first)

    assert [module for module in TESTS.parent.glob("labsupport/**/*.py") if not selects_a_test(module)] == []


def test_every_script_is_listed_with_tests_that_exist():
    found = {name for name in given.files() if scripts.is_script(name) and not name.startswith("tests/")}
    assert found == {f"labsupport/{name}" for name in scripts.TESTS_OF_SCRIPT}, "update tests/selection/scripts.py"
    for name, patterns in scripts.TESTS_OF_SCRIPT.items():
        assert patterns and all(any(TESTS.glob(pattern)) for pattern in patterns), name


@pytest.mark.parametrize(
    ("test", "marker", "is_selected"),
    [
        ("view/in_jupyterlab/test_saving.py", "long", True),
        ("view/in_jupyterlab/test_saving.py", None, True),
        ("javascript/test_eslint.py", None, True),
        ("view/in_jupyterlab/test_export.py", "long", False),
        ("environment/test_sizes.py", None, False),
    ],
)
def test_a_script_selects_the_linter_and_its_own_tests_including_the_long_ones(test, marker, is_selected):
    changes = Changes.of([f"labsupport/{scripts.EXTENSIONS}-saving/saving.js"])
    item = mock.Mock(
        spec=[], path=TESTS / test, nodeid=f"tests/{test}::t", get_closest_marker=lambda one: one == marker
    )
    item.name = "t"
    assert plugin._is_affected(item, changes) == is_selected


@pytest.mark.parametrize("name", ["expected.toml", "steps/1.py", "wrong/never_acks.py"])
def test_a_file_in_an_exercises_folder_selects_the_tests_of_that_exercise_alone(name):
    changes = Changes.of([f"tests/exercises/04.3/{name}"])

    def is_selected(test_name):
        item = mock.Mock(spec=[], path=TESTS / "checks/test_climbing.py", get_closest_marker=lambda one: one == "long")
        item.name = test_name
        return plugin._is_affected(item, changes)

    assert list(filter(is_selected, ["t[04.3]", "t[04.3-right]", "t[04.2]", "t"])) == ["t[04.3]", "t[04.3-right]"]
    assert changes.affect(TESTS / "checks/test_misconceptions.py", None)


def test_the_lesson_of_a_test_comes_from_its_parameters():
    names = ["t[12.1-auto_ack]", "t[998f4f2/05_kafka]", "t[l10_raft]", "t[10]", "t[99.1]", "t"]
    assert [lesson_of(name) for name in names] == ["12", "05", "10", None, None, None]
    assert lesson_of("t[P.1-typo]") == lesson_of("t[c79442e1/primer]") == "primer"
    assert lesson_of("t[T.7-2]") == lesson_of("t[6d70f25b/tour/7_one_system]") == "tour"


@pytest.fixture
def git(tmp_path):
    def git(*words):
        subprocess.run(["git", "-c", "user.name=t", "-c", "user.email=t@example.org", *words], cwd=tmp_path, check=True)

    return git


def test_committed_moved_edited_and_new_files_are_all_changes(tmp_path, git):
    for name in ("same", "moved", "edited"):
        (tmp_path / name).write_text(name)
    git("init")
    git("add", ".")
    git("commit", "-m", "first")
    git("mv", "moved", "arrived")
    git("commit", "-m", "second")
    for name in ("edited", "new é"):
        (tmp_path / name).write_text("changed")
    assert set(changed_files("HEAD~1", tmp_path)) == {"moved", "arrived", "edited", "new é"}
    with pytest.raises(LearnerError, match="changes since 'mian'"):
        changed_files("mian", tmp_path)


NOTEBOOK = "solutions/45_bakery.ipynb"
CELLS = [
    {"id": "intro", "cell_type": "markdown", "metadata": {}, "source": "The oven bakes each loaf once."},
    {"id": "advice", "cell_type": "markdown", "metadata": {}, "source": "Preheat it:\n```python\nheat(200)\n```"},
    {"id": "bake", "cell_type": "code", "metadata": {"tags": ["setup"]}, "source": "bake()"},
]
READERS = {
    "labsupport/wording.py": "REWORDED = {'bakes each loaf': 'baked each loaf'}",
    "tests/test_advice.py": 'text = cell("45", "advice")',
    "tests/test_other.py": 'text = cell("46", "advice") + "each loaf"',
}


@pytest.mark.parametrize(
    ("old", "new", "names", "is_reworded"),
    [
        ("once", "twice", [], True),
        ('"cells"', '"metadata": {"language_info": {"version": "3.11.7"}}, "cells"', [], True),
        ('"cells"', '"metadata": {"kernelspec": {"name": "other"}}, "cells"', [NOTEBOOK], False),
        ("each loaf", "every loaf", ["labsupport/wording.py"], True),
        ("Preheat", "Heat", ["tests/test_advice.py"], True),
        ("heat(200)", "heat(180)", [NOTEBOOK], False),
        ("bake()", "burn()", [NOTEBOOK], False),
        ("setup", "folded", [NOTEBOOK], False),
        ("intro", "opening", [NOTEBOOK], False),
        ('"cells"', "<<<<<<<", [NOTEBOOK], False),
    ],
)
def test_only_an_edit_of_prose_is_a_rewording_and_it_reaches_its_readers(tmp_path, git, old, new, names, is_reworded):
    files = {NOTEBOOK: json.dumps({"cells": CELLS}), **READERS}
    for name, text in files.items():
        (tmp_path / name).parent.mkdir(exist_ok=True)
        (tmp_path / name).write_text(text)
    git("init")
    git("add", ".")
    git("commit", "-m", "first")
    (tmp_path / NOTEBOOK).write_text(files[NOTEBOOK].replace(old, new))
    assert edits_since("HEAD", tmp_path) == (names, ["45"] if is_reworded else [])
    (tmp_path / NOTEBOOK).rename(tmp_path / "solutions/46_new.ipynb")
    assert edits_since("HEAD", tmp_path) == ([NOTEBOOK, "solutions/46_new.ipynb"], [])


def selects(changes, test, **parameters):
    item = mock.Mock(spec=[], path=TESTS / test.partition("::")[0], nodeid=f"tests/{test}")
    item.name = test.rpartition("::")[2]
    item.get_closest_marker = lambda name: None
    item.callspec = mock.Mock(params=parameters)
    return changes.may_affect(item.path) and plugin._is_affected(item, changes)


@pytest.mark.parametrize(
    ("test", "expected"),
    [
        ("checks/test_quotations.py::test_the_requirements_quote_all_bullets_under_their_stages[04.3]", True),
        ("test_tidy.py::test_links_into_a_lesson_lead_to_one_of_its_headings", True),
        ("test_tidy.py::test_a_tool_has_nothing_to_say[types]", False),
        ("lessons/test_lessons.py::test_a_lesson_runs[04_nats]", False),
    ],
)
def test_a_rewording_selects_the_tests_of_text_and_runs_no_notebook(test, expected):
    changes = Changes.of(["labsupport/publish/released_versions.json"], reworded=["04"])
    assert selects(changes, test) == expected


def test_only_the_slides_of_the_reworded_lesson_are_measured():
    test = "publish/test_lecture_decks.py::test_every_slide_fits_in_a_legible_size[04]"
    assert selects(Changes.of([], reworded=["04"]), test, number="04")
    assert not selects(Changes.of([], reworded=["05"]), test, number="04")


def test_a_check_selects_the_tests_that_get_its_lesson_or_go_through_all_but_not_those_with_its_number_as_a_seed():
    changes = Changes.of(["labsupport/lessons/l13_task_frameworks/lesson.py"])
    assert selects(changes, "checkers/test_convergence.py::test_x[13]", lesson=catalogue.lesson("13"))
    assert not selects(changes, "checkers/test_convergence.py::test_x[13]", seed=13)
    assert selects(changes, "services/test_pins.py::test_a_pin_lists_every_lesson_that_starts_its_system")


def test_an_edit_of_code_in_a_notebook_selects_the_tests_of_text_too():
    changes = Changes.of(["solutions/04_nats.ipynb"])
    assert selects(changes, "lessons/test_visible_text.py::test_the_delivery_limit_is_defined")
    assert selects(changes, "lessons/test_lessons.py::test_a_lesson_runs[04_nats]")


@pytest.mark.parametrize("entry", [*prose.TESTS_OF_TEXT, *prose.TESTS_OF_ONE_TEXT, *prose.LINTERS])
def test_each_listed_test_of_text_exists(entry):
    file, _, test = entry.partition("::")
    assert f"def {test}" in (TESTS / file).read_text("utf-8")


def test_a_test_that_names_a_lesson_does_not_bring_the_other_tests_of_its_file(tmp_path):
    file = tmp_path / "test_bread.py"
    file.write_text("ROLLS = '05.1'\ndef test_loaf(): '04.1'\ndef test_cake(): pass")
    nats = Changes.of(["solutions/04_nats.ipynb"])
    assert nats.affect(file, None, "test_loaf") and not nats.affect(file, None, "test_cake")
    assert Changes.of(["solutions/05_kafka.ipynb"]).affect(file, None, "test_cake")
