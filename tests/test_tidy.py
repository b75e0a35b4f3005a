"""The house rules that a machine can hold: the tree, the package, notebooks, exercises.

Goal: a reviewer never has to say any of this. What hangs together with what is said in `pyproject.toml`.
"""

from __future__ import annotations

import ast
import builtins
import functools
import itertools
import json
import os
import pathlib
import re
import subprocess
import sys

import pytest

import labsupport
from labsupport.documents import conversion
from labsupport.instructor.edition import glossary
from labsupport.lessons import catalogue
from tests.lessons.edited_solution import full_source
from tests.lessons.shown import CLAIMS
from tests.support import given
from tests.support.judging import answer_files, misconception

ROOT = pathlib.Path(__file__).resolve().parents[1]


def teaches(lesson: str) -> bool:
    """Return whether a lesson, given by its number or its notebook's name, has new material.

    The capstone has none, and so no predictions, key terms, summary, checklist, review questions or readings.
    """
    return not lesson.startswith("21")


@functools.cache
def files() -> list[pathlib.Path]:
    """The course's files, without a learner's."""
    return [ROOT / name for name in given.files()]


def unedited(path: pathlib.Path) -> pathlib.Path:
    """A file of the course, without what a learner has typed into it."""
    return given.source_of(os.path.relpath(path, ROOT))


@functools.cache
def package() -> dict[str, ast.Module]:
    """The package's modules, parsed, by their places in it."""
    base = ROOT / "labsupport"
    paths = [path for path in files() if path.suffix == ".py" and base in path.parents]
    return {str(path.relative_to(base)): ast.parse(path.read_text("utf-8")) for path in paths}


def notebooks(folder: str) -> list[pathlib.Path]:
    return [ROOT / folder / path.name for path in sorted(ROOT.glob("solutions/[0-9]*.ipynb"))]


@functools.cache
def cells(path: pathlib.Path) -> list[dict]:
    return list(filter(conversion.is_for_learners, json.loads(unedited(path).read_bytes())["cells"]))


def source(cell: dict) -> str:
    return "".join(cell["source"])


def written(path: pathlib.Path, kind: str) -> dict[str, str]:
    """The sources of a notebook's "markdown" or "code" cells, by the cells' ids."""
    return {cell["id"]: source(cell) for cell in cells(path) if cell["cell_type"] == kind}


def tagged(path: pathlib.Path, tag: str) -> dict[str, str]:
    """The sources of the cells with a tag, by the cells' ids."""
    return {cell["id"]: source(cell) for cell in cells(path) if tag in cell["metadata"].get("tags", [])}


every_notebook = pytest.mark.parametrize(
    "path", [*notebooks("solutions"), *notebooks("lessons")], ids=lambda path: f"{path.parent.name}/{path.stem}"
)


# ------------------------------------------------------------------------------------------------ the tree

TOP_LEVEL = {
    "README.md",
    "LICENSE",
    "requirements.txt",
    "pyproject.toml",
    "pytest_labsupport.py",
    "docker-compose.yml",
    "Dockerfile",
    "docs",
    "lessons",
    "labsupport",
    "solutions",
    "tests",
}
# /home/learner is a path inside the course's own container.
MACHINE_PATHS = re.compile(r"/(?:home|Users)/(?!learner/)[a-z][\w.-]*/|/root/|[A-Z]:\\\\Users")


def test_the_top_level_holds_only_what_the_readme_speaks_of():
    found = {path.relative_to(ROOT).parts[0] for path in files()}
    assert {name for name in found if not name.startswith(".")} - TOP_LEVEL == set()


def test_no_file_names_a_path_of_one_machine():
    places = []
    for path in files():
        text = unedited(path).read_bytes().decode("utf-8", "ignore")
        if path.name != "test_tidy.py" and path.suffix != ".png" and (found := MACHINE_PATHS.search(text)):
            places.append(f"{path.relative_to(ROOT)}: {found.group()}")
    assert places == []


def test_links_between_our_files_lead_somewhere():
    texts = [(path, path.read_text("utf-8")) for path in files() if path.suffix == ".md"]
    for path in [*notebooks("lessons"), *notebooks("solutions")]:
        texts.append((path, "\n".join(written(path, "markdown").values())))
    broken = []
    for path, text in texts:
        for target in re.findall(r"\]\(([^)\s]+)\)", text):
            if not re.match(r"[a-z]+:|#", target) and not unedited(path.parent / target.split("#")[0]).exists():
                broken.append(f"{path.relative_to(ROOT)} -> {target}")
    assert broken == []


# ------------------------------------------------------------------------------------------------ the package


def python_says(*words: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run([sys.executable, *words], cwd=ROOT, capture_output=True, text=True, check=False)


@pytest.mark.parametrize(
    "tool",
    [
        ["-m", "ruff", "check"],
        ["-m", "ruff", "format", "--check"],
        ["-m", "mypy"],  # It checks the calls to the later lessons' clients only if they are installed, as in CI.
        ["-c", "import importlinter.cli as cli; cli.lint_imports_command()", "--no-cache"],
    ],
    ids=["ruff's rules", "ruff's format", "types", "who imports whom"],
)
def test_a_tool_has_nothing_to_say(tool):
    if "ruff" in tool:
        names = [name for name in given.files() if name.endswith((".py", ".pyi", ".ipynb", ".md", "pyproject.toml"))]
        tool = [*tool, "--force-exclude", "--config", "pyproject.toml", *map(str, map(given.source_of, names))]
    said = python_says(*tool)
    assert said.returncode == 0, said.stdout + said.stderr


def test_a_module_says_first_what_it_is_for():
    assert [place for place, module in package().items() if not ast.get_docstring(module)] == []


def test_no_message_of_a_check_has_a_placeholder_without_being_an_f_string():
    unfilled = [
        f"{place}:{argument.lineno}"
        for place, module in package().items()
        if "lessons/" in str(place)
        for call in ast.walk(module)
        if isinstance(call, ast.Call)
        for argument in (*call.args, *(keyword.value for keyword in call.keywords))
        if isinstance(argument, ast.Constant) and re.search(r"\{(?:[A-Za-z_][\w.]*|'.*\))\}", str(argument.value))
        if '`f"' not in str(argument.value)  # A statement can show an f-string as code.
    ]
    assert unfilled == []


def test_importing_the_package_needs_the_standard_library_alone():
    program = "import sys; sys.path.insert(0, '.'); import labsupport, labsupport.errors; print(*sys.modules)"
    assert "labsupport.errors" in python_says("-I", "-S", "-c", program).stdout.split()


def test_checking_an_exercise_does_not_import_the_installer_which_the_browser_cannot_load():
    modules = python_says("-c", "import sys; from labsupport import check; print(*sys.modules)").stdout.split()
    assert "labsupport.lessons.catalogue" in modules
    assert "labsupport.environment" not in modules


# ------------------------------------------------------------------------------------------------ notebooks

CODE_CELLS_IN_A_ROW = 2  # a longer run of code has no text that explains it
UNWELCOME = re.compile(r"\b(?:simply|obviously|just)\b", re.IGNORECASE)  # they make a learner feel small


def test_there_are_lessons():
    assert len(notebooks("solutions")) >= len(catalogue.lessons()) >= 4


@every_notebook
def test_a_notebook_carries_no_outputs(path):
    assert [cell["id"] for cell in cells(path) if cell.get("outputs") or cell.get("execution_count")] == []


@every_notebook
def test_code_and_text_take_turns(path):
    read = [cell for cell in cells(path) if not conversion.QUESTION.search(source(cell))]  # the others are folded
    kinds = itertools.groupby(read, key=lambda cell: cell["cell_type"])
    runs = [[cell["id"] for cell in group] for kind, group in kinds if kind == "code"]
    assert [run for run in runs if len(run) > CODE_CELLS_IN_A_ROW] == []


@every_notebook
def test_headings_go_down_step_by_step_from_one_title(path):
    text = re.sub(r"^```.*?^```", "", "\n".join(written(path, "markdown").values()), flags=re.M | re.S)
    levels = [len(marks) for marks in re.findall(r"^(#+) ", text, re.M)]
    assert levels[0] == 1 and levels.count(1) == 1
    assert all(after <= before + 1 for before, after in itertools.pairwise(levels))


@every_notebook
def test_the_words_that_make_a_learner_feel_small_are_absent(path):
    found = {cell_id: UNWELCOME.findall(text) for cell_id, text in written(path, "markdown").items()}
    assert {cell_id: words for cell_id, words in found.items() if words} == {}


@every_notebook
def test_every_name_that_a_notebook_takes_from_the_package_is_public(path):
    lines = re.findall(r"from labsupport import ([^\n(]+)", "\n".join(written(path, "code").values()))
    assert {name.strip() for line in lines for name in line.split(",")} <= set(dir(labsupport))


@every_notebook
def test_questions_are_asked_before_and_answered_after_and_both_are_folded(path):
    code = written(path, "code")
    asked, seen = (re.findall(rf'^{word}\("([^"]+)"', "\n".join(code.values()), re.M) for word in ("predict", "saw"))
    assert asked == seen
    assert len(asked) >= 3 or not teaches(path.stem)
    # A collapsed cell shows its first line.
    assert all(text.startswith("# Run this cell to ") for text in code.values() if conversion.QUESTION.search(text))
    if path.parent.name == "lessons":
        folded = {cell["id"] for cell in cells(path) if cell["metadata"].get("jupyter", {}).get("source_hidden")}
        assert {name for name, text in code.items() if conversion.QUESTION.search(text)} <= folded


def test_what_a_lesson_is_to_show_is_said_of_cells_that_it_has():
    for lesson, cells_with_claims in CLAIMS.items():
        assert set(cells_with_claims) <= set(written(ROOT / "solutions" / f"{lesson}.ipynb", "code")), lesson
    assert set(CLAIMS) == {path.stem for path in notebooks("solutions")}


@every_notebook
def test_no_cell_needs_a_question_or_an_exercise_that_was_skipped(path):
    skipped = {*tagged(path, "exercise"), *tagged(path, "check"), *tagged(path, "replay")}
    provided, theirs, used = set(dir(builtins)), set(), {}
    for cell_id, code in written(path, "code").items():
        if code.startswith("%%"):
            continue
        names, needed = bound_and_read(ast.parse(code))
        if cell_id in skipped or re.search(r"^predict\(", code, re.M):
            theirs |= names
        else:
            provided |= names
            used[cell_id] = set() if re.search(r"NameError|globals\(\)|has_passed\(", code) else needed
    assert {cell_id: found for cell_id, needed in used.items() if (found := needed & theirs - provided)} == {}


@every_notebook
def test_a_client_that_comes_with_its_system_is_not_imported_before_one_was_started(path):
    """A machine on which the course is new does not have it; this one has everything."""
    brought = r"^(?:import [\w, ]*|from )\b(?:boto3|cassandra|celery|confluent_kafka|gearman|kazoo|thrift)\b"
    code = "\n".join(code for code in written(path, "code").values() if not code.startswith("%%"))
    first = re.search(brought, code, re.M)
    assert not first or re.search(r"\.start\((?:external=False)?\)|\bload_thrift\(", code[: first.start()])


every_solved_notebook = pytest.mark.parametrize("path", notebooks("solutions"), ids=lambda path: path.stem)
every_teaching_notebook = pytest.mark.parametrize(
    "path", [path for path in notebooks("solutions") if teaches(path.stem)], ids=lambda path: path.stem
)


@every_solved_notebook
def test_a_reference_solution_has_about_as_many_lines_as_its_statement_says(path):
    for statement, cell in itertools.pairwise(cells(path)):
        if cell["id"] in tagged(path, "exercise") and not catalogue.lesson(path.stem[:2]).project_file:
            stated = int(re.search(r"reference solution has about (\d+) line", source(statement))[1])
            solution = "".join(re.findall(r"(?ms)^ *### BEGIN SOLUTION\n(.*?)^ *### END SOLUTION", source(cell)))
            lines = [line for line in solution.splitlines() if not re.match(r'\s*(#|"""|$)', line)]
            assert len(lines) == pytest.approx(stated, rel=0.25, abs=2), cell["id"]


@every_teaching_notebook
def test_saw_reports_a_result_of_the_run_and_not_a_constant(path):
    trees = [ast.parse(code) for code in written(path, "code").values() if not code.startswith("%%")]
    calls = [node for tree in trees for node in ast.walk(tree) if isinstance(node, ast.Call)]
    results = {call.args[0].value: call.args[1] for call in calls if ast.unparse(call.func) == "saw"}
    assert results
    assert [name for name, result in results.items() if not bound_and_read(result)[1]] == []


@every_teaching_notebook
def test_a_lesson_ends_with_key_terms_and_a_production_checklist(path):
    headings = re.findall(r"^## (.+)$", "\n".join(written(path, "markdown").values()), re.M)
    assert {"Summary", "Key terms", "Production checklist", "Review questions", "Further reading"} <= set(headings)


@every_solved_notebook
def test_every_figure_is_followed_by_its_caption(path):
    uncaptioned = [
        cell_id
        for cell_id, text in written(path, "markdown").items()
        for paragraph, following in itertools.pairwise([*text.split("\n\n"), ""])
        if "![" in paragraph and not re.fullmatch(r"(?s)\*Figure: .+\*", following.strip())
    ]
    assert uncaptioned == []


def anchors_of(path: pathlib.Path) -> set[str]:
    """Return the anchors that JupyterLab gives a notebook's headings."""
    text = "\n".join(written(path, "markdown").values())
    return {heading.replace("`", "").replace(" ", "-") for heading in re.findall(r"^#+ (.+)$", text, re.M)}


def test_links_into_a_lesson_lead_to_one_of_its_headings():
    texts = {path: path.read_text("utf-8") for path in files() if path.suffix == ".md"}
    texts |= {path: "\n".join(written(path, "markdown").values()) for path in notebooks("lessons")}
    links = [
        (path, notebook, anchor)
        for path, text in texts.items()
        for notebook, anchor in re.findall(r"\]\(([\w./]+\.ipynb)#([^)]+)\)", text)
    ]
    assert "SOURCE_DOCUMENT.md" in {path.name for path, _, _ in links}
    assert [(path.name, anchor) for path, name, anchor in links if anchor not in anchors_of(path.parent / name)] == []


@every_solved_notebook
def test_links_within_a_lesson_lead_to_one_of_its_headings(path):
    text = "\n".join(written(path, "markdown").values())
    targets = {*re.findall(r'href="#([^"]+)"', text), *re.findall(r"\]\(#([^)]+)\)", text)}
    assert targets - anchors_of(path) == set()


def terms_in_bold(path: pathlib.Path) -> set[str]:
    """Return the terms that a lesson's text introduces. Bold text that ends in punctuation is a label, not a term."""
    texts = [text for cell_id, text in written(path, "markdown").items() if cell_id != glossary.CELL_ID]
    bold = re.findall(r"\*\*([^*]+)\*\*", re.sub(r"\s+", " ", re.sub(r"(?s)```.*?```", "", " ".join(texts))))
    return {singular(words) for words in bold if words[-1] not in ":?." and not words.startswith("Sitting ")}


def key_terms(path: pathlib.Path) -> set[str]:
    return {singular(entry.term) for entry in glossary.key_terms(path)}


def singular(term: str) -> str:
    return re.sub(r"(?:ies|y|es|e|s)\b", "", term.lower().replace("`", ""))


@every_teaching_notebook
def test_the_text_introduces_every_key_term(path):
    assert key_terms(path)
    assert key_terms(path) - terms_in_bold(path) == set()


@every_solved_notebook
def test_every_term_in_bold_is_a_key_term_of_its_lesson_or_an_earlier_one(path):
    defined = {term for lesson in notebooks("solutions") if lesson <= path for term in key_terms(lesson)}
    assert terms_in_bold(path) - defined == set()


def bound_and_read(code: ast.Module) -> tuple[set[str], set[str]]:
    """The names that a cell binds, at whatever place, and those that it reads."""
    nodes = list(ast.walk(code))
    names = [node for node in nodes if isinstance(node, ast.Name)]
    bound = {node.id for node in names if isinstance(node.ctx, ast.Store)}
    bound |= {node.name for node in nodes if isinstance(node, (ast.FunctionDef, ast.AsyncFunctionDef, ast.ClassDef))}
    bound |= {node.arg for node in nodes if isinstance(node, ast.arg)}
    bound |= {(node.asname or node.name).split(".")[0] for node in nodes if isinstance(node, ast.alias)}
    return bound, {node.id for node in names if isinstance(node.ctx, ast.Load)}


# ------------------------------------------------------------------------------------------------ exercises

EXERCISE_PARTS = ("**Goal.**", "**Example.**", "**Given.**", "**Requirements.**")

every_lesson = pytest.mark.parametrize("lesson", catalogue.lessons(), ids=lambda lesson: lesson.number)
every_exercise = pytest.mark.parametrize(
    "exercise",
    [exercise for lesson in catalogue.lessons() for exercise in lesson.exercises],
    ids=lambda exercise: exercise.id,
)


@every_lesson
def test_a_lesson_and_its_notebook_agree_on_the_exercises(lesson):
    path = ROOT / "solutions" / f"{lesson.notebook}.ipynb"
    assert list(tagged(path, "check").values()) == [exercise.call for exercise in lesson.exercises]
    if not lesson.project_file:
        assert len(tagged(path, "exercise")) == len(lesson.exercises)
    # The failing check of a simulated exercise shows a call of `replay`.
    if any(not exercise.needs_servers and exercise.replay for exercise in lesson.exercises):
        names = re.findall(r"from labsupport import ([^\n(]+|\([^)]+)", "\n".join(written(path, "code").values()))
        assert "replay" in re.findall(r"\w+", " ".join(names))


@every_lesson
def test_an_exercise_cell_is_tagged_with_its_own_id_and_those_of_its_exercises(lesson):
    path = ROOT / "solutions" / f"{lesson.notebook}.ipynb"
    for exercise in lesson.exercises:
        cell_id = f"x-{lesson.number if lesson.project_file else exercise.id.replace('.', '-')}"
        assert list(tagged(path, exercise.id)) == list(tagged(path, cell_id)) == [cell_id]


@every_exercise
def test_an_exercise_states_its_goal_example_api_and_requirements_before_its_cell(exercise):
    lesson = next(lesson for lesson in catalogue.lessons() if exercise in lesson.exercises)
    notebook = cells(ROOT / "solutions" / f"{lesson.notebook}.ipynb")
    parts = [*EXERCISE_PARTS, f'hint("{exercise.id}")']
    if lesson.project_file:  # The milestones share an exercise cell, so each statement precedes its check cell.
        place = [source(cell) for cell in notebook].index(exercise.call)
    else:
        place = [cell["id"] for cell in notebook].index(f"x-{exercise.id.replace('.', '-')}")
        parts.append("The reference solution has about")
    assert [part for part in parts if part not in source(notebook[place - 1])] == []


@every_exercise
def test_an_exercise_has_little_code_in_its_hints_and_a_sentence_for_each_misconception(exercise):
    plans = exercise._staircase.plans
    texts = [text for plan in plans for text in (plan.passage, plan.question, plan.hint)] if plans else exercise.hints
    assert len(texts) == 3 * max(len(plans), 1) and all(texts)
    assert len(exercise.hints) == 3 and all(exercise.hints)
    for done in range(len(exercise._staircase.plans) or 1):
        question = exercise._ladder(done).hints[0]
        assert "\n" not in question and all(len(code) <= 60 for code in question.split("`")[1::2]), question
    assert [text for text in exercise._general_hints[1:] if "\n" in text or re.search(r"\w\(.*\)", text)] == []
    assert all(re.fullmatch(r"[a-z][a-z0-9_]*", name) for name in exercise.misconceptions)
    assert all(text.endswith(".") for text in exercise.misconceptions.values())


@every_exercise
def test_an_exercise_has_enough_answers_and_each_wrong_one_bears_a_misconceptions_name(exercise):
    names = [misconception(path) for path in answer_files(exercise.id)]
    wrong = {*names} - {None}
    assert None in names and len(wrong) >= 4
    wrong |= set(map(misconception, ROOT.glob(f"tests/exercises/{exercise.id}/production/*.py")))
    assert wrong - {""} == set(exercise.misconceptions)


@every_exercise
def test_each_answer_defines_all_that_its_check_takes(exercise):
    """Most are judged by a benchmark only, and a linter takes an import that is only handed on for an unused one."""
    bound = {path.name: bound_and_read(ast.parse(full_source(path)))[0] for path in answer_files(exercise.id)}
    assert [name for name, names in bound.items() if not names.issuperset(exercise.takes)] == []
