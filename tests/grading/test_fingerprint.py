"""The fingerprint identifies a version of the course, wherever its files are installed."""

import pytest

from labsupport import build, locations
from labsupport.instructor.grading.fingerprint import fingerprint

COURSE_FILES = ("pyproject.toml", "lessons/idl/greeter.proto")


def use_course(monkeypatch, root, installed):
    """Write a tiny course in the layout of a checkout or of an installed package, and return its course folder."""
    package = root / "labsupport"
    course = package / "course_files" if installed else root
    for path in (package / "check.py", course / "lessons" / "example.py", *(course / name for name in COURSE_FILES)):
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(path.name)
    monkeypatch.setattr(locations, "PACKAGE", package)
    monkeypatch.setattr(locations, "COURSE", course)
    return course


def test_an_installed_package_has_the_fingerprint_of_its_checkout(monkeypatch, tmp_path):
    use_course(monkeypatch, tmp_path / "checkout", installed=False)
    of_checkout = fingerprint([])
    use_course(monkeypatch, tmp_path / "site-packages", installed=True)
    assert fingerprint([]) == of_checkout


@pytest.mark.parametrize("name", [*COURSE_FILES, "../check.py", "../environment/everything.txt"])
def test_a_changed_file_changes_the_fingerprint_of_an_installed_package(monkeypatch, tmp_path, name):
    course = use_course(monkeypatch, tmp_path, installed=True)
    before = fingerprint([])
    (course / name).parent.mkdir(exist_ok=True)
    (course / name).write_text("changed")
    assert fingerprint([]) != before


@pytest.mark.parametrize("name", ["labsupport/check.py", "labsupport/player.js", "solutions/00.ipynb", "docs/api.md"])
def test_the_version_tells_two_builds_apart_but_ignores_a_learners_work(monkeypatch, tmp_path, name):
    course = use_course(monkeypatch, tmp_path, installed=False)

    def version_after_writing(path):
        path.parent.mkdir(exist_ok=True)
        path.write_text("changed")
        return build.describe()

    before = build.describe()
    assert version_after_writing(course / "lessons" / "00.ipynb") == before
    assert version_after_writing(course / "labsupport" / "__pycache__" / "check.pyc") == before
    assert version_after_writing(course / "labsupport" / ".ipynb_checkpoints" / "check.py") == before
    assert version_after_writing(course / name) != before


@pytest.mark.parametrize(("name", "is_a_check"), [("check.py", True), ("instructor/grading/sandbox/limits.py", False)])
def test_the_code_hash_leaves_the_instructors_tools_to_the_fingerprint(monkeypatch, tmp_path, name, is_a_check):
    path = use_course(monkeypatch, tmp_path, installed=False) / "labsupport" / name
    path.parent.mkdir(parents=True, exist_ok=True)

    def hashes(source):
        path.write_text(source)
        code, whole = build.describe().split(", build")
        return code, whole, fingerprint([])

    changed = [before != after for before, after in zip(hashes("old"), hashes("new"), strict=True)]
    assert changed == [is_a_check, True, True]
