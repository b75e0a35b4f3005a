"""Updating a working folder installs the new lessons and never loses a learner's work."""

from __future__ import annotations

import errno
import itertools
import json
import os
import shutil
from pathlib import Path

import nbformat
import pytest

from labsupport import locations
from labsupport.documents import conversion, versions
from labsupport.errors import LearnerError, SetupError
from labsupport.workspace import carry_over, commands, corrections, definitions, merge
from labsupport.workspace.folder import opened
from tests.releases.stored import files_of
from tests.support.given import path as unedited
from tests.workspace import clones
from tests.workspace.clones import write
from tests.workspace.editions import ANSWER, FIRST, IDL, LESSON, OTHER_LESSON, SECOND, edit, notebook, snapshot, sources

ROOT = Path(__file__).resolve().parents[2]
RELEASED = sorted(files_of("998f4f2").glob("*.ipynb"))


def update(path, files):
    with opened(path) as folder:
        folder.update(files)
    return folder


@pytest.fixture
def work(tmp_path):
    update(tmp_path / "work", FIRST)
    return tmp_path / "work"


def test_untouched_files_are_replaced_or_removed_without_a_backup(work):
    update(work, {LESSON: SECOND[LESSON], IDL: SECOND[IDL]})
    assert (work / LESSON).read_bytes() == SECOND[LESSON]
    assert (work / IDL).read_bytes() == SECOND[IDL]
    assert not (work / OTHER_LESSON).exists()
    assert not (work / "backups").exists()


def test_an_edited_lesson_stays_when_the_course_removes_it_or_leaves_it_unchanged(work):
    edit(work / LESSON, task=ANSWER)
    edit(work / OTHER_LESSON, task=ANSWER)
    before = snapshot(work / "lessons")
    assert update(work, {LESSON: FIRST[LESSON], IDL: FIRST[IDL]}).notes == []
    assert snapshot(work / "lessons") == before


def test_answers_and_own_cells_move_into_the_new_lesson_with_a_backup(work):
    edit(work / LESSON, task=ANSWER, demo="rate = 2", mine="answer()")
    before = (work / LESSON).read_bytes()
    [note] = update(work, SECOND).notes
    assert list(sources(work / LESSON).items()) == [
        ("text", "New text"),
        ("setup", "import time"),
        ("demo", "rate = 2"),
        ("task", ANSWER),
        ("mine", "answer()"),
        ("added", "1 + 1"),
    ]
    assert (work / note.partition("Backup: ")[2]).read_bytes() == before

    merged = snapshot(work)
    assert update(work, SECOND).notes == []
    assert snapshot(work) == merged


def test_a_stub_is_updated_in_a_notebook_that_was_only_run(work):
    lesson = nbformat.read(work / LESSON, 4)
    lesson.cells[2].outputs = [nbformat.v4.new_output("stream", text="seen")]
    nbformat.write(lesson, work / LESSON)
    update(work, SECOND)
    assert sources(work / LESSON)["task"] == "pass  # new stub"
    assert nbformat.read(work / LESSON, 4).cells[2].outputs[0].text == "seen"


def test_a_cell_that_both_changed_is_quoted_and_the_answer_keeps_its_definitions(work):
    setup = "import math, time\nimport json as j\nunused = 1\nFACTOR = math.floor(6.5)"
    edit(work / LESSON, setup=setup, task="def answer(unused=None):\n    return unused or j.loads('7') * FACTOR")
    [note] = update(work, SECOND).notes
    assert "as text: the cell setup (“import time”)" in note
    cells = nbformat.read(work / LESSON, 4).cells
    assert (cells[1].source, cells[2].cell_type) == ("import time", "markdown")
    assert setup in cells[2].source
    namespace = {}
    exec("\n".join(cell.source for cell in cells if cell.cell_type == "code"), namespace)
    assert namespace["answer"]() == 42
    assert "unused" not in namespace


def test_the_courses_change_is_applied_even_if_it_conflicts_with_the_learners_only_edit(work):
    edit(work / OTHER_LESSON, text="Old text, with my note")
    update(work, SECOND)
    text, quoted, _ = sources(work / OTHER_LESSON).values()
    assert text == "New text"
    assert quoted.endswith("with my note")


def test_a_notebook_without_cell_ids_and_with_a_copied_answer_is_merged(work):
    edit(work / LESSON, task=ANSWER)
    content = json.loads((work / LESSON).read_bytes())
    content["cells"].append({**content["cells"][-1], "source": "second_attempt = 'é\ud83d'"})
    for cell in content["cells"]:
        del cell["id"]
    (work / LESSON).write_text(json.dumps(content))
    update(work, SECOND)
    found = sources(work / LESSON)
    assert (found["text"], found["task"], len(found)) == ("New text", ANSWER, 6)
    assert "second_attempt = 'é\ud83d'" in found.values()


def test_an_edited_non_notebook_file_is_kept_and_the_new_version_is_saved_beside_it(work):
    (work / IDL).write_text("mine")
    update(work, SECOND)
    assert (work / IDL).read_text() == "mine"
    [beside] = (work / IDL).parent.glob("greeter.new-*.proto")
    assert beside.read_bytes() == SECOND[IDL]


@pytest.mark.parametrize(
    ("content", "reason"),
    [
        (b"", "is empty"),
        (FIRST[LESSON][:200], "is not valid JSON"),
        (b"{\n<<<<<<< HEAD\n", "conflict markers"),
        (b"[]", "no list of cells"),
        (b'{"cells": [{"cell_type": "code", "source": 3}]}', "damaged cell"),
        (b'{"cells": [], "metadata": {"labsupport": {"format": 99}}}', "a newer release"),
    ],
)
def test_an_unreadable_notebook_is_left_alone_and_the_others_are_updated(work, content, reason):
    (work / LESSON).write_bytes(content)
    [problem] = update(work, SECOND).problems
    assert reason in str(problem) and LESSON in problem.what and problem.do
    assert (work / LESSON).read_bytes() == content
    assert (work / OTHER_LESSON).read_bytes() == SECOND[OTHER_LESSON]


def test_an_update_that_fails_at_any_write_is_completed_by_the_next_one(work, tmp_path, monkeypatch):
    edit(work / LESSON, task=ANSWER, setup="import os", mine="answer()")
    expected = shutil.copytree(work, tmp_path / "expected")
    update(expected, SECOND)
    replace = os.replace
    for failing in itertools.count():
        copy = shutil.copytree(work, tmp_path / f"copy-{failing}")
        writes = itertools.count()

        def replace_until_full(source, target, writes=writes, failing=failing):
            if next(writes) == failing:
                raise OSError(errno.ENOSPC, "No space left on device")
            replace(source, target)

        with monkeypatch.context() as patch:
            patch.setattr(os, "replace", replace_until_full)
            try:
                update(copy, SECOND)
                break
            except SetupError as error:
                assert error.cause == "the disk is full"
        assert sources(copy / LESSON)["task"] == ANSWER
        update(copy, SECOND)
        assert versions.files_in(copy, "lessons") == versions.files_in(expected, "lessons")
        assert list(copy.rglob("*.partial")) == []
    assert failing >= 5


def test_a_damaged_record_is_explained(work):
    (work / locations.RECORD_FILE).write_text('{"format": 1}')
    with pytest.raises(LearnerError, match="is damaged"):
        update(work, SECOND)


def test_an_older_installation_does_not_downgrade_the_lessons(work):
    with opened(work) as folder, pytest.raises(LearnerError, match="older installation"):
        folder.record.version = "99.0.0"
        commands._update_from_package(folder)


def carry(source, destination):
    with opened(destination) as folder:
        carry_over.carry_over(source, folder)
    return folder


def test_work_is_carried_over_from_another_folder_once(work, tmp_path):
    edit(work / LESSON, task=ANSWER)
    edit(work / OTHER_LESSON, task="old_answer = 1")
    (work / "lessons" / "helper.py").write_text("mine = 1")
    (work / carry_over.PROGRESS_FILE).write_text('{"kind": "check"}\n')
    new = tmp_path / "new"
    update(new, SECOND)
    edit(new / OTHER_LESSON, task="new_answer = 1")
    before = snapshot(work)

    assert carry(work, new).problems == []
    assert (sources(new / LESSON)["text"], sources(new / LESSON)["task"]) == ("New text", ANSWER)
    assert sources(new / OTHER_LESSON)["task"] == "new_answer = 1"
    [beside] = new.glob("lessons/01_other.old-*.ipynb")
    assert sources(beside)["task"] == "old_answer = 1"
    assert (new / "lessons" / "helper.py").read_text() == "mine = 1"
    assert (new / IDL).read_bytes() == SECOND[IDL]
    assert (new / carry_over.PROGRESS_FILE).read_text() == '{"kind": "check"}\n'
    assert snapshot(work) == before

    carried = snapshot(new)
    assert carry(work, new).notes == []
    assert snapshot(new) == carried


@pytest.mark.parametrize(
    ("definition", "answer"),
    [
        ("total = 0", "total += 1"),
        ("@cache\ndef helper(a):\n    return a", "%time r = helper(1)"),
        ("helper = len", "files = !ls\nhelper(files)"),
        ("class Ping:\n    pass", "class Ponger(Node):\n    def on_ping(self, message, sender, ctx):\n        pass"),
        ("log = print", "try:\n    pass\nexcept OSError as error:\n    log(error)"),
    ],
)
def test_exactly_the_definition_that_the_grader_would_need_is_restored(tmp_path, definition, answer):
    update(tmp_path, {LESSON: notebook(setup=f"%time error = 1\n{definition}", task="pass")})
    edit(tmp_path / LESSON, task=answer)
    update(tmp_path, {LESSON: notebook(setup="pass", task="pass")})
    assert list(sources(tmp_path / LESSON).values()) == ["pass", f"{merge.RESTORED_COMMENT}\n{definition}", answer]


def test_the_versions_of_both_releases_without_a_record_are_known():
    known = versions.released()
    assert len(known[LESSON]) >= 2
    assert {f"lessons/{path.name}" for path in RELEASED} <= known.keys()


@pytest.mark.parametrize("solved", RELEASED, ids=lambda path: path.stem)
def test_the_answers_of_a_released_notebook_arrive_in_the_current_lesson(solved, tmp_path):
    name = f"lessons/{solved.name}"
    old = json.loads(solved.read_bytes())
    for cell in old["cells"]:  # `release` rewrote the links to pictures like this.
        cell["source"] = "".join(cell["source"]).replace("](../lessons/", "](")
    old["cells"] = [cell for cell in old["cells"] if "instructor-only" not in cell["metadata"].get("tags", [])]
    answers = {cell["id"]: cell["source"] for cell in old["cells"] if "exercise" in cell["metadata"].get("tags", [])}
    (tmp_path / "lessons").mkdir()
    (tmp_path / name).write_text(json.dumps(old))

    update(tmp_path, {name: unedited(name).read_bytes()})
    found = sources(tmp_path / name)
    course_cells = {key: text for key, text in found.items() if not text.startswith(merge.RESTORED_COMMENT)}
    assert course_cells == sources(unedited(name)) | answers


def test_a_reordered_lesson_is_updated(work):
    edit(work / OTHER_LESSON, task=ANSWER)
    update(work, {OTHER_LESSON: notebook(task="pass", text="Old text")})
    assert list(sources(work / OTHER_LESSON).items()) == [("task", ANSWER), ("text", "Old text")]


def test_a_lesson_is_carried_over_although_its_duplicate_came_first(tmp_path):
    update(tmp_path / "old", FIRST)
    edit(tmp_path / "old" / LESSON, task=ANSWER)
    shutil.copy(tmp_path / "old" / LESSON, tmp_path / "old" / LESSON.replace(".ipynb", "-Copy1.ipynb"))
    with opened(tmp_path / "new") as folder:
        folder.update(SECOND)
        carry_over.carry_over(tmp_path / "old", folder)
    assert sources(tmp_path / "new" / LESSON)["task"] == ANSWER


def with_tag(files):
    """Return a release that differs only in a tag of the exercise cell."""
    return files | {LESSON: files[LESSON].replace(b'"exercise"', b'"exercise",\n     "00.1"')}


@pytest.mark.parametrize("is_clone", [False, True])
def test_an_update_gives_an_answered_exercise_its_new_tag_once(tmp_path, is_clone):
    work = tmp_path / "work"
    if is_clone:
        clones.git(tmp_path, "init", "origin")
        clones.commit(tmp_path / "origin", clones.with_solutions(FIRST))
        clones.git(tmp_path, "clone", "origin", "work")
        clones.commit(tmp_path / "origin", clones.with_solutions(with_tag(FIRST)))
    else:
        update(work, FIRST)
    edit(work / LESSON, task=ANSWER)
    before = sources(work / LESSON)
    notes = [(clones.update(work) if is_clone else update(work, with_tag(FIRST))).notes for _ in range(2)]
    assert notes[1] == []
    assert sources(work / LESSON) == before
    assert json.loads((work / LESSON).read_bytes())["cells"][-1]["metadata"]["tags"] == ["exercise", "00.1"]


def test_an_edited_workflow_stays_the_only_one_that_github_runs(tmp_path):
    name = ".github/workflows/classroom.yml"
    update(tmp_path, {name: b"first"})
    (tmp_path / name).write_text("edited")
    update(tmp_path, {name: b"second"})
    assert [path.read_text() for path in (tmp_path / name).parent.glob("*.yml")] == ["edited"]
    assert [path.read_text() for path in (tmp_path / name).parent.glob("*.new-*")] == ["second"]


def test_projects_beside_the_lessons_are_carried_over_and_everything_else_is_named(work):
    projects = {"raft.py": b"first", "helpers/log.py": b"log", "tests/test_raft.py": b"test"}
    write(work, projects | {".env": b"", "backups/1/a.ipynb": b"", "env/pyvenv.cfg": b"", "__pycache__/a.pyc": b""})
    (work / "raft.py").chmod(0o755)
    (work / "loop").symlink_to(work)
    new = work / "new"
    update(new, SECOND)
    assert carry(work, new).notes[-1].split("\n  ")[1:] == [".env", "backups", "env", "loop"]
    assert {name: (new / name).read_bytes() for name in projects} == projects
    assert os.access(new / "raft.py", os.X_OK)

    write(work, {"raft.py": b"second", "helpers/log.py": b"there"})
    write(new, {"helpers/log.py": b"here"})
    carry(work, new)
    assert (new / "raft.py").read_text() == "second"
    assert [path.read_text() for path in sorted(new.glob("helpers/log*.py"))] == ["there", "here"]


@pytest.mark.parametrize("solved", sorted(files_of("aa70063").glob("*.ipynb")), ids=lambda path: path.stem)
def test_answers_and_notes_of_release_1_0_follow_their_cells_into_the_current_lesson(solved, tmp_path):
    name = f"lessons/{solved.name}"
    received = conversion.learners_text(solved.read_text("utf-8"))
    update(tmp_path, {name: received.encode()})
    lesson = json.loads(received)
    solutions = sources(solved)
    answers = {}
    for index, cell in reversed(list(enumerate(lesson["cells"]))):
        if "exercise" in cell["metadata"].get("tags", []):
            answers[cell["id"]] = cell["source"] = solutions[cell["id"]]
            note = {"cell_type": "markdown", "id": f"note-{cell['id']}", "metadata": {}, "source": "My note"}
            lesson["cells"].insert(index + 1, note)
    assert answers
    (tmp_path / name).write_text(json.dumps(lesson))

    assert update(tmp_path, {name: unedited(name).read_bytes()}).problems == []
    expected = []
    for cell_id, source in (sources(unedited(name)) | answers).items():
        expected.append((cell_id, source))
        if cell_id in answers:
            expected.append((f"note-{cell_id}", "My note"))
    found = sources(tmp_path / name).items()
    inserted = (merge.RESTORED_COMMENT, corrections.HEADING)
    assert [(cell_id, text) for cell_id, text in found if not text.startswith(inserted)] == expected


def test_a_name_is_restored_although_its_guard_tested_one_that_still_exists():
    own = definitions.CodeCell("channels.append(len(servers))", is_own=True, starts_sitting=False)
    old = definitions.CodeCell('if "servers" not in globals():\n    servers = []\n    channels = []', False, False)
    new = definitions.CodeCell("servers = [1]", False, False)
    names = definitions.Namespace([old, own], [new, own])
    names.run(0)
    variables = {}
    exec("\n".join([new.source, *names.restore(1, 1), own.source]), variables)
    assert variables["channels"] == [1]
