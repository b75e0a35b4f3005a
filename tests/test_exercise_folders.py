"""Every stored answer and every expectation lies where the other tests look for it, so that none is ignored."""

from __future__ import annotations

from pathlib import Path

import pytest

from labsupport.files import is_visible
from labsupport.lessons import catalogue
from tests.support.exercise_folders import EXPECTED, FOLDERS, KINDS, expected_by_folder

TESTS = FOLDERS.parent
# Up to release 2.0.0, these held the exercises' files. A merge leaves those that a fork has added behind.
FORMER_TREES = {
    "right_answers": "right",
    "wrong_answers": "wrong",
    "production_answers": "production",
    "base_answers": "base",
    "steps": "steps",
}
FORMER_TABLES = {
    "checks/default_answers.txt": "default",
    "checks/requirements/*.json": "requirements",
}
KEYS = {
    "default": {"right", "wrong"},
    "credit": {"central", "also_central", "hardening"},
    "proof": {"answer", "events", "opening"},
}


def files_in(folder: Path) -> list[Path]:
    """Return the files below a folder, relative to it, without caches and hidden files."""
    names = [path.relative_to(folder) for path in folder.rglob("*") if path.is_file()]
    return sorted(filter(is_visible, names))


def left_behind(tests: Path) -> list[str]:
    """Return a line for each file in a former place, which says where it belongs."""
    lines = []
    for tree, kind in FORMER_TREES.items():
        for name in files_in(tests / tree):
            folder = f"tests/exercises/{name.parts[0]}"
            is_table = name.name == "credit.json"
            place = f"[credit] in {folder}/{EXPECTED}" if is_table else f"{folder}/{kind}/{name.name}"
            lines.append(f"tests/{tree}/{name} -> {place}")
    for pattern, table in FORMER_TABLES.items():
        for path in sorted(tests.glob(pattern)):
            lines.append(f"tests/{path.relative_to(tests)} -> [{table}] in each tests/exercises/NN.M/{EXPECTED}")
    return lines


def test_no_file_is_left_in_a_former_place():
    if lines := left_behind(TESTS):
        pytest.fail("\n".join(["No test reads these files. Move them (see docs/upgrading.md):", *lines]), pytrace=False)


def test_a_file_in_a_former_place_is_named_with_its_new_one_but_a_cache_is_not(tmp_path):
    ignored = ["right_answers/18/__pycache__/ordered_locks.cpython-311.pyc", "steps/.DS_Store"]
    for name in ["wrong_answers/50.1/stale.py", "steps/50.1/credit.json", "checks/requirements/50.json", *ignored]:
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).touch()
    assert left_behind(tmp_path) == [
        "tests/wrong_answers/50.1/stale.py -> tests/exercises/50.1/wrong/stale.py",
        "tests/steps/50.1/credit.json -> [credit] in tests/exercises/50.1/expected.toml",
        "tests/checks/requirements/50.json -> [requirements] in each tests/exercises/NN.M/expected.toml",
    ]


def test_each_file_belongs_to_an_exercise_and_is_of_a_known_kind():
    folders = set()
    for lesson in catalogue.lessons():
        folders |= {exercise.id for exercise in lesson.exercises}
        if lesson.project_file:
            folders.add(lesson.number)
    patterns = [f"*/{EXPECTED}", *(f"*/{kind}/*.py" for kind in KINDS)]
    read = {path.relative_to(FOLDERS) for pattern in patterns for path in FOLDERS.glob(pattern)}
    unread = [str(name) for name in files_in(FOLDERS) if name not in read or name.parts[0] not in folders]
    assert unread == [], "tests/support/exercise_folders.py describes the layout"


def test_each_expectation_has_a_known_name():
    unknown = []
    for folder, tables in expected_by_folder().items():
        for table in tables.keys() - {"requirements"}:
            unknown += [f"{folder}: [{table}] {key}" for key in tables[table] if key not in KEYS.get(table, ())]
    assert unknown == [], f"tests/support/exercise_folders.py describes {EXPECTED}"
