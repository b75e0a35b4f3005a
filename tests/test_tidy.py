"""The house rules that a machine can hold: the tree, the package, notebooks, exercises.

Goal: a reviewer never has to say any of this. What hangs together with what is said in `pyproject.toml`.
"""

from __future__ import annotations

import ast
import builtins
import collections
import functools
import itertools
import json
import pathlib
import re
import subprocess
import sys

import grimp  # comes with import-linter
import pytest

import labsupport
from labsupport.grading import release
from labsupport.lessons import catalogue
from tests.judging import answer_files, misconception
from tests.lessons.shown import CLAIMS

ROOT = pathlib.Path(__file__).resolve().parents[1]


@functools.cache
def files() -> list[pathlib.Path]:
    """What git tracks, or would track."""
    command = ["git", "ls-files", "--cached", "--others", "--exclude-standard", "-z"]
    listed = subprocess.run(command, cwd=ROOT, capture_output=True, check=True).stdout.decode().split("\0")
    return [ROOT / name for name in listed if name and (ROOT / name).is_file()]


@functools.cache
def package() -> dict[str, ast.Module]:
    """The package's modules, parsed, by their places in it."""
    base = ROOT / "labsupport"
    paths = [path for path in files() if path.suffix == ".py" and base in path.parents]
    return {str(path.relative_to(base)): ast.parse(path.read_text("utf-8")) for path in paths}


def notebooks(folder: str) -> list[pathlib.Path]:
    return sorted((ROOT / folder).glob("*.ipynb"))


@functools.cache
def cells(path: pathlib.Path) -> list[dict]:
    return json.loads(path.read_text("utf-8"))["cells"]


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
    "docker-compose.yml",
    "lessons",
    "labsupport",
    "solutions",
    "tests",
}
MACHINE_PATHS = re.compile(r"/(?:home|Users)/[a-z][\w.-]*/|/root/|[A-Z]:\\\\Users")


def test_the_top_level_holds_only_what_the_readme_speaks_of():
    found = {path.relative_to(ROOT).parts[0] for path in files()}
    assert {name for name in found if not name.startswith(".")} - TOP_LEVEL == set()


def test_no_file_names_a_path_of_one_machine():
    places = []
    for path in files():
        text = path.read_bytes().decode("utf-8", "ignore")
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
            if not re.match(r"[a-z]+:|#", target) and not (path.parent / target.split("#")[0]).exists():
                broken.append(f"{path.relative_to(ROOT)} -> {target}")
    assert broken == []


# ------------------------------------------------------------------------------------------------ the package

CHECK_LINES = 175  # of an exercise's check, on average; a new one should do with 150


def python_says(*words: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run([sys.executable, *words], cwd=ROOT, capture_output=True, text=True, check=False)


@pytest.mark.parametrize(
    "tool",
    [
        ["-m", "ruff", "check", "."],
        ["-m", "ruff", "format", "--check", "."],
        ["-m", "mypy"],
        ["-c", "import importlinter.cli as cli; cli.lint_imports_command()", "--no-cache"],
    ],
    ids=["ruff's rules", "ruff's format", "types", "who imports whom"],
)
def test_a_tool_has_nothing_to_say(tool):
    said = python_says(*tool)
    assert said.returncode == 0, said.stdout + said.stderr


def test_a_class_name_has_one_meaning():
    places = collections.defaultdict(list)
    for place, module in package().items():
        for node in ast.walk(module):
            if isinstance(node, ast.ClassDef):
                places[node.name].append(place)
    assert {name: found for name, found in places.items() if len(found) > 1} == {}


def test_a_module_says_first_what_it_is_for():
    assert [place for place, module in package().items() if not ast.get_docstring(module)] == []


def test_importing_the_package_needs_the_standard_library_alone():
    program = "import sys; sys.path.insert(0, '.'); import labsupport, labsupport.errors; print(*sys.modules)"
    assert "labsupport.errors" in python_says("-I", "-S", "-c", program).stdout.split()


# ------------------------------------------------------------------------------------------------ notebooks

# The most that a learner can take in.
CODE_LINES, DEFINITION_LINES, TEXT_WORDS = 15, 35, 150  # in one cell
LESSON_LINES = 200  # of code that is open, without the exercises
CODE_CELLS, CELLS, EXERCISES, PREDICTIONS = 2, 80, 5, 8  # one after the other; in a lesson
UNWELCOME = re.compile(r"\b(?:simply|obviously|just)\b", re.IGNORECASE)  # they make a learner feel small


def test_there_are_lessons():
    assert len(notebooks("solutions")) >= len(catalogue.lessons()) >= 4


@every_notebook
def test_a_notebook_carries_no_outputs(path):
    assert [cell["id"] for cell in cells(path) if cell.get("outputs") or cell.get("execution_count")] == []


@every_notebook
def test_cells_are_small(path):
    large = []
    for cell_id, text in written(path, "markdown").items():
        text = re.sub(r"<details>.*?</details>|\]\(.*?\)", "", text, flags=re.S)  # what is read at first sight
        if (words := len(re.findall(r"\w[\w'’.-]*", text))) > TEXT_WORDS:
            large.append(f"{cell_id}: {words} words")
    for cell_id, code in written(path, "code").items():
        defines = cell_id in tagged(path, "exercise") or re.search(r"^(class|async def|def|%%writefile)", code, re.M)
        marks = ("", catalogue.BEGIN, catalogue.END)
        lines = sum(
            line.strip() not in marks and not line.strip().startswith(catalogue.STUB) for line in code.split("\n")
        )
        if lines > (DEFINITION_LINES if defines else CODE_LINES):
            large.append(f"{cell_id}: {lines} lines")
    assert large == []


@every_notebook
def test_code_and_text_take_turns(path):
    read = [cell for cell in cells(path) if not release.QUESTION.search(source(cell))]  # the others are folded
    kinds = itertools.groupby(read, key=lambda cell: cell["cell_type"])
    runs = [[cell["id"] for cell in group] for kind, group in kinds if kind == "code"]
    assert [run for run in runs if len(run) > CODE_CELLS] == []
    assert len(read) <= CELLS


@every_notebook
def test_there_is_not_more_code_to_read_than_carries_the_lesson(path):
    folded = {*tagged(path, "exercise"), *tagged(path, "folded")}
    open_ = [code for cell_id, code in written(path, "code").items() if cell_id not in folded]
    lines = [line for code in open_ if not release.QUESTION.search(code) for line in code.split("\n") if line.strip()]
    assert len(lines) <= LESSON_LINES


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
    assert 3 <= len(asked) <= PREDICTIONS and asked == seen
    assert asked == re.findall(r'^saw\("([^"]+)",$', "\n".join(code.values()), re.M)  # that line is seen when folded
    if path.parent.name == "lessons":
        folded = {cell["id"] for cell in cells(path) if cell["metadata"].get("jupyter", {}).get("source_hidden")}
        assert {name for name, text in code.items() if release.QUESTION.search(text)} <= folded


def test_what_a_lesson_is_to_show_is_said_of_cells_that_it_has():
    for lesson, cells_with_claims in CLAIMS.items():
        assert set(cells_with_claims) <= set(written(ROOT / "solutions" / f"{lesson}.ipynb", "code")), lesson
    assert set(CLAIMS) == {path.stem for path in notebooks("solutions")}


def test_every_concept_is_defined_in_the_lesson_that_the_list_names():
    listed = (ROOT / "lessons/CONCEPTS.md").read_text("utf-8")
    rows = re.findall(r"^\| \*\*(.+?)\*\* \|.+\| \[\d\d\]\((.+?)\) \|$", listed, re.M)
    assert len(rows) >= 40
    assert [term.lower() for term, _ in rows] == sorted(term.lower() for term, _ in rows)
    missing = []
    for term, notebook in rows:
        text = " ".join(written(ROOT / "lessons" / notebook, "markdown").values())
        if f"**{term}**".lower() not in re.sub(r"\s+", " ", text).lower():
            missing.append(f"{term} in {notebook}")
    assert missing == []


@every_notebook
def test_no_cell_needs_a_question_or_an_exercise_that_was_skipped(path):
    skipped = {*tagged(path, "exercise"), *tagged(path, "check")}
    given, theirs, used = set(dir(builtins)), set(), {}
    for cell_id, code in written(path, "code").items():
        if code.startswith("%%"):
            continue
        names, needed = bound_and_read(ast.parse(code))
        if cell_id in skipped or re.search(r"^predict\(", code, re.M):
            theirs |= names
        else:
            given |= names
            used[cell_id] = set() if "NameError" in code or "globals()" in code else needed  # these do without
    assert {cell_id: found for cell_id, needed in used.items() if (found := needed & theirs - given)} == {}


@every_notebook
def test_a_client_that_comes_with_its_system_is_not_imported_before_one_was_started(path):
    """A machine on which the course is new does not have it; this one has everything."""
    brought = r"^(?:import [\w, ]*|from )\b(?:boto3|cassandra|celery|confluent_kafka|gearman|kazoo|thrift)\b"
    code = "\n".join(code for code in written(path, "code").values() if not code.startswith("%%"))
    first = re.search(brought, code, re.M)
    assert not first or re.search(r"\.start\(\)|\bload\(", code[: first.start()])


@pytest.mark.parametrize("path", notebooks("solutions"), ids=lambda path: path.stem)
def test_our_answers_have_as_many_lines_as_the_text_says(path):
    said = 0
    for text in map(source, cells(path)):
        if size := re.search(r"ours is (\d+)(?: and (\d+))? line", text):
            said = sum(map(int, filter(None, size.groups())))
        ours = "".join(re.findall(r"(?ms)^ *### BEGIN SOLUTION\n(.*?)^ *### END SOLUTION", text)).splitlines()
        if said and ours:
            assert len([line for line in ours if not re.match(r'\s*(#|"""|$)', line)]) == said, ours[0]
            said = 0


def bound_and_read(code: ast.Module) -> tuple[set[str], set[str]]:
    """The names that a cell binds, at whatever place, and those that it reads."""
    nodes = list(ast.walk(code))
    names = [node for node in nodes if isinstance(node, ast.Name)]
    bound = {node.id for node in names if isinstance(node.ctx, ast.Store)}
    bound |= {node.name for node in nodes if isinstance(node, (ast.FunctionDef, ast.AsyncFunctionDef, ast.ClassDef))}
    bound |= {node.arg for node in nodes if isinstance(node, ast.arg)}
    bound |= {(node.asname or node.name).split(".")[0] for node in nodes if isinstance(node, ast.alias)}
    return bound, {node.id for node in names if isinstance(node.ctx, ast.Load)}


@every_notebook
def test_every_word_that_a_lesson_prints_as_new_is_in_the_list(path):
    listed = re.findall(r"^\| \*\*(.+?)\*\*", (ROOT / "lessons/CONCEPTS.md").read_text("utf-8").lower(), re.M)
    text = re.sub(r"\s+", " ", " ".join(written(path, "markdown").values())).lower()
    new = {words for words in re.findall(r"\*\*([^*]+)\*\*", text) if words[-1] not in ":?."}
    assert new - {"this", "given", "do", "done when"} <= set(listed)


# ------------------------------------------------------------------------------------------------ exercises

EXERCISE_PARTS = ("**Given**", "**Do**", "**Done when**", "**Size:**", "**Stuck?**")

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
    assert len(tagged(path, "exercise")) == len(lesson.exercises) <= EXERCISES
    if any(exercise.replay for exercise in lesson.exercises):  # their failing checks show a call of it
        names = re.findall(r"from labsupport import ([^\n(]+|\([^)]+)", "\n".join(written(path, "code").values()))
        assert "replay" in re.findall(r"\w+", " ".join(names))


@every_exercise
def test_an_exercise_has_its_five_parts_before_its_cell(exercise):
    lesson = next(lesson for lesson in catalogue.lessons() if exercise in lesson.exercises)
    notebook = cells(ROOT / "solutions" / f"{lesson.notebook}.ipynb")
    place = [cell["id"] for cell in notebook].index(f"x-{exercise.id.replace('.', '-')}")
    text = source(notebook[place - 1])
    assert [part for part in (*EXERCISE_PARTS, f'hint("{exercise.id}")') if part not in text] == []


@every_exercise
def test_an_exercise_has_three_hints_without_code_and_a_sentence_for_each_misconception(exercise):
    assert len(exercise.hints) == 3 and all(exercise.hints)
    assert [text for text in exercise.hints if "\n" in text or re.search(r"\w\(.*\)", text)] == []
    assert all(re.fullmatch(r"[a-z][a-z0-9_]*", name) for name in exercise.misconceptions)
    assert all(text.endswith(".") for text in exercise.misconceptions.values())


@every_exercise
def test_an_exercise_has_enough_answers_and_each_wrong_one_bears_a_misconceptions_name(exercise):
    names = [misconception(path) for path in answer_files(exercise.id)]
    wrong = {*names} - {None}
    assert None in names and len(wrong) >= 4
    assert wrong - {""} == set(exercise.misconceptions)


@every_exercise
def test_each_answer_defines_all_that_its_check_takes(exercise):
    """Most are judged by a benchmark only, and a linter takes an import that is only handed on for an unused one."""
    bound = {path.name: bound_and_read(ast.parse(path.read_text("utf-8")))[0] for path in answer_files(exercise.id)}
    assert [name for name, names in bound.items() if not names.issuperset(exercise.takes)] == []


def test_checks_do_not_grow():
    """To a check belongs each module of the lessons that no other check needs; what they share is their vocabulary."""
    graph = grimp.build_graph("labsupport", cache_dir=None)
    checks = [exercise.module for lesson in catalogue.lessons() for exercise in lesson.exercises]
    users = collections.Counter(module for check in checks for module in {check, *graph.find_upstream_modules(check)})
    own = {*checks, *(module for module in graph.find_descendants("labsupport.lessons") if users[module] == 1)}
    lines = {module: (ROOT / f"{module.replace('.', '/')}.py").read_text("utf-8").count("\n") for module in own}
    assert sum(lines.values()) / len(checks) <= CHECK_LINES, collections.Counter(lines).most_common(10)
