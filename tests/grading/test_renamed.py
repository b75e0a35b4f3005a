"""`pack` and the tests of answers use the same notebooks: the original, and its copies with other answers."""

import os
import random
import shutil
import zipfile

import nbformat
import pytest
from nbformat.v4 import new_code_cell, new_markdown_cell, new_notebook

from labsupport import cli, environment, locations
from labsupport.documents import additions, versions
from labsupport.lessons import catalogue
from labsupport.notebook_tests import answers
from tests.grading import downloads
from tests.notebook_tests.learner import outcomes, run
from tests.support import given
from tests.workspace.editions import edit, sources

STORES = "tour/4_key_value_stores.ipynb"
NOTEBOOKS = {"T.4": STORES, "00.1": "00_start_here.ipynb"}


@pytest.fixture
def lessons(tmp_path, monkeypatch):
    monkeypatch.setattr(locations, "INSTALLED", True)
    monkeypatch.setattr(environment, "enter", lambda argv: None)
    monkeypatch.chdir(tmp_path)
    (tmp_path / locations.RECORD_FILE).write_text("{}")
    return shutil.copytree(given.lessons(), tmp_path / "lessons")


def save(path, exercise, state):
    """Save a version of an exercise's notebook, or a scratch notebook that only defines the same names."""
    cell = f"x-{exercise.replace('.', '-')}"
    right = sources(given.ROOT / "solutions" / NOTEBOOKS[exercise])[cell]
    shutil.copy(given.path(f"lessons/{NOTEBOOKS[exercise]}"), path)
    if state == "right":
        edit(path, **{cell: right})
    elif state == "half-finished":
        edit(path, **{cell: f"def {catalogue.find(exercise).takes[0]}(:"})
    elif state == "scratch":
        nbformat.write(new_notebook(cells=[new_code_cell(right)]), path)
    elif state == "empty":
        path.write_text("")
    elif state == "missing":
        path.unlink()


def packed(name):
    cli.main(["pack", name, "--out", "work.zip"])
    with zipfile.ZipFile("work.zip") as archive:
        return {member.rpartition("/")[2] for member in archive.namelist()}


@pytest.mark.parametrize("seed", range(16))
def test_every_distinct_answer_is_packed_and_tested_once_wherever_it_is(lessons, seed):
    draw = random.Random(seed)
    exercise = catalogue.find([*NOTEBOOKS][seed % 2])
    original = lessons / NOTEBOOKS[exercise.id]
    state = ["missing", "blank", "right", "half-finished"][seed // 2 % 4]
    save(original, exercise.id, state)
    others = {"mine [ada].ipynb": draw.choice(["right", "half-finished"]), "Untitled.ipynb": "scratch"}
    others[f"{original.stem}-Copy1.ipynb"] = draw.choice(["blank", "right", "empty"])
    newest = {}
    for age, (name, other) in enumerate(others.items()):
        folder = draw.choice([original.parent, lessons / "old/week 1", lessons / "backups", lessons.parent])
        folder.mkdir(parents=True, exist_ok=True)
        save(folder / name, exercise.id, other)
        os.utime(folder / name, (0, 1000 - age))
        newest.setdefault(other, name)
    for ignored in (lessons / ".ipynb_checkpoints", lessons.parent / "backups/2027-01-11_101500/lessons"):
        ignored.mkdir(parents=True)
        save(ignored / "ignored.ipynb", exercise.id, "right")
    expected = {name for other, name in newest.items() if other in {"right", "half-finished"} - {state}}

    number = catalogue.lesson_of(exercise.id)
    files = packed(catalogue.name_of(number))
    assert (files & {*others, "ignored.ipynb"}, original.name in files) == (expected, state != "missing")
    [lesson] = [one for one in catalogue.assignable() if one.number == number]
    found = answers.find(lessons, lesson, exercise)
    assert ({os.path.basename(one.renamed) for one in found.candidates} - {""}, found.problems) == (expected, [])


def pack(capsys, name="00"):
    status = cli.main(["pack", name, "--out", "work.zip"])
    return status, capsys.readouterr().out


def save_version(lessons, name, saved_at, **cells):
    path = shutil.copy(given.path(f"lessons/{NOTEBOOKS['00.1']}"), lessons / name)
    edit(path, **cells)
    os.utime(path, (0, saved_at))


def test_pack_refuses_to_call_answers_in_two_copies_ready(lessons, capsys):
    solved = sources(given.ROOT / "solutions" / NOTEBOOKS["00.1"])
    first, second = ({cell: solved[cell]} for cell in ("x-00-1", "x-00-2"))
    save_version(lessons, NOTEBOOKS["00.1"], 1, **first)
    save_version(lessons, "final.ipynb", 2, **second)
    status, printed = pack(capsys)
    assert status == 1 and f"copy 00.1 from {NOTEBOOKS['00.1']} into final.ipynb" in printed
    save_version(lessons, "final.ipynb", 2, **first, **second)
    assert pack(capsys)[0] == 0


@pytest.mark.parametrize("others", [{}, {"Jo Roe.ipynb": downloads.RIGHT}])
def test_the_names_of_packed_copies_are_not_taken_for_learners(lessons, capsys, tmp_path, others):
    solved = sources(given.ROOT / "solutions" / NOTEBOOKS["00.1"])
    save_version(lessons, "majority.ipynb", 1, **{"x-00-1": solved["x-00-1"]})
    save_version(lessons, "working.ipynb", 2, **{cell: solved[cell] for cell in ("x-00-1", "x-00-2")})
    status, printed = pack(capsys)
    assert status == 0 and "In working.ipynb" in printed
    done = downloads.run(tmp_path / "term", {"Jane Doe.zip": (tmp_path / "work.zip").read_bytes()} | others)
    assert done.points == dict.fromkeys(["Jane Doe", *(["Jo Roe"] if others else [])], 5)


@pytest.mark.parametrize("copy", ["Jo Roe.ipynb", "00_start_here-Copy1.ipynb", "Jo Roe/00_start_here.ipynb"])
def test_one_packed_copy_counts_for_the_zip_on_the_command_line(lessons, capsys, tmp_path, copy):
    solved = sources(given.ROOT / "solutions" / NOTEBOOKS["00.1"])
    save_version(lessons, NOTEBOOKS["00.1"], 1, **{"x-00-1": solved["x-00-1"]})
    pack(capsys)
    assert zipfile.Path("work.zip", NOTEBOOKS["00.1"]).exists()
    (lessons / copy).parent.mkdir(exist_ok=True)
    save_version(lessons, copy, 2, **{cell: solved[cell] for cell in ("x-00-1", "x-00-2")})
    pack(capsys)
    files = {"Jane Doe.zip": (tmp_path / "work.zip").read_bytes()}
    assert downloads.run(tmp_path / "term", files, place="Jane Doe.zip").points == {"Jane Doe": 5}


def test_packed_versions_are_one_learners_if_their_zip_is_named_but_two_nameless_zips_are_not(tmp_path):
    versions = {"own_versions/majority.ipynb": downloads.PARTLY, "own_versions/working.ipynb": downloads.RIGHT}
    done = downloads.run(tmp_path / "one", {"Jane Doe.zip": downloads.zipped(versions)}, place="Jane Doe.zip")
    assert done.points == {"Jane Doe": 5}
    zips = {f"submission {n}.zip": downloads.zipped(dict([one])) for n, one in enumerate(versions.items())}
    assert not downloads.run(tmp_path / "two", zips).points
    assert not downloads.run(tmp_path / "nested", {"all.zip": downloads.zipped(zips)}, place="all.zip").points


def test_a_copy_outside_lessons_is_named_and_one_with_another_module_is_packed(lessons, capsys):
    answer = "import config\n" + sources(given.ROOT / "solutions" / NOTEBOOKS["00.1"])["x-00-1"] + "\n    a = config.A"
    for number, folder in enumerate((".", "try 2", "../my work")):
        (lessons / folder).mkdir(exist_ok=True)
        (lessons / folder / "config.py").write_text(f"A = {number}")
        save_version(lessons, f"{folder}/{NOTEBOOKS['00.1']}", number, **{"x-00-1": answer})
    _, printed = pack(capsys)
    assert "lessons/try 2/config.py" in printed and f"Left out my work/{NOTEBOOKS['00.1']}" in printed


def add_note(path, text, pasted=""):
    whole = nbformat.read(path, 4)
    whole.cells.append(new_markdown_cell(text, attachments={"a.png": {"image/png": pasted}} if pasted else {}))
    nbformat.write(whole, path)


def left_out(capsys):
    status, printed = pack(capsys)
    assert status == 0
    return [line.split(",")[0].removeprefix("Left out ") for line in printed.splitlines() if "Left out" in line]


@pytest.mark.parametrize("folder", ["lessons/old", "elsewhere"])
@pytest.mark.parametrize("difference", ["none", "spacing", "text", "text without answer", "linked", "pasted"])
def test_a_copy_without_other_answers_is_named_if_it_has_text_or_a_picture_of_its_own(
    lessons, capsys, folder, difference
):
    original = lessons / NOTEBOOKS["00.1"]
    copy = lessons.parent / folder / "copy.ipynb"
    copy.parent.mkdir()
    note = "My notes: ![](sketch.png) ![](attachment:a.png)"
    save(original, "00.1", "right")
    add_note(original, note, pasted="AAAA")
    original.with_name("sketch.png").write_text("first")
    save(copy, "00.1", "blank" if difference == "text without answer" else "right")
    add_note(copy, f" {note}\n" if difference == "spacing" else note, "BBBB" if difference == "pasted" else "AAAA")
    copy.with_name("sketch.png").write_text("second" if difference == "linked" else "first")
    if difference.startswith("text"):
        add_note(copy, "A further thought")
    assert left_out(capsys) == ([] if difference in ("none", "spacing") else [f"{folder}/copy.ipynb"])
    assert packed("00") == {original.name, "sketch.png"}


def test_the_courses_own_text_in_a_copy_is_not_named(lessons, capsys, monkeypatch):
    save(lessons / NOTEBOOKS["00.1"], "00.1", "right")
    for name in ("blank.ipynb", "earlier.ipynb"):
        save(lessons / name, "00.1", "blank")
    add_note(lessons / "earlier.ipynb", "An earlier wording")
    released = {"intro": versions.cell_digest({"cell_type": "markdown", "source": "An earlier wording"})}
    monkeypatch.setattr(additions, "editions_of", lambda notebook: [released])
    assert left_out(capsys) == []


@pytest.mark.parametrize("is_imported", [False, True])
def test_a_module_that_is_too_large_is_named_if_an_answer_imports_it(lessons, capsys, is_imported):
    right = sources(given.ROOT / "solutions" / NOTEBOOKS["00.1"])["x-00-1"]
    save_version(
        lessons, NOTEBOOKS["00.1"], 1, **{"x-00-1": f"import big\n{right}\n    a = big.A" if is_imported else right}
    )
    (lessons / "big.py").write_text("#" * 100_001)
    status, printed = pack(capsys)
    assert status == is_imported
    assert ("lessons/big.py, because the file has 100,001 bytes, and the limit is 100,000" in printed) == is_imported


def test_pack_takes_the_newest_copies_that_the_grader_reads_and_names_the_rest(lessons, capsys):
    right = sources(given.ROOT / "solutions" / NOTEBOOKS["00.1"])["x-00-1"]
    for number in range(11):
        save_version(lessons, f"v{number}.ipynb", number, **{"x-00-1": f"{right}\n    attempt = {number}"})
    status, printed = pack(capsys)
    assert packed("00") == {NOTEBOOKS["00.1"], *(f"v{number}.ipynb" for number in range(2, 11))}
    assert status == 0 and "Left out lessons/v0.ipynb" in printed and "Left out lessons/v1.ipynb" in printed


@pytest.mark.parametrize("is_newest", [False, True])
def test_a_syntax_error_stops_pack_only_in_the_newest_copy(lessons, capsys, is_newest):
    right = sources(given.ROOT / "solutions" / NOTEBOOKS["00.1"])["x-00-1"]
    save_version(lessons, NOTEBOOKS["00.1"], 2, **{"x-00-1": right})
    save_version(lessons, "draft.ipynb", 3 if is_newest else 1, **{"x-00-1": f"{right}\n    if:"})
    status, printed = pack(capsys)
    assert status == is_newest and "not valid Python" in printed
    assert ("Warning: draft.ipynb: " in printed) == is_newest


def test_a_renamed_notebook_without_an_answer_is_not_missed(lessons):
    (lessons / "00_start_here.ipynb").rename(lessons / "mine.ipynb")
    assert packed("00") == {"mine.ipynb"}
    assert not answers.find(lessons, catalogue.lesson("00"), catalogue.find("00.1")).problems


def test_a_damaged_renamed_notebook_is_reported(lessons, capsys):
    mine = (lessons / STORES).rename(lessons / "tour/mine.ipynb")
    mine.write_bytes(mine.read_bytes()[:-100])
    assert cli.main(["pack", "tour"]) != 0
    assert "mine.ipynb cannot be graded" in capsys.readouterr().err


def test_a_damaged_notebook_that_was_renamed_to_get_a_new_one_is_only_named(lessons, capsys):
    (lessons / "tour/damaged.ipynb").write_bytes((lessons / STORES).read_bytes()[:-100])
    assert "damaged.ipynb" not in packed("tour")
    assert "damaged.ipynb, because it cannot be read" in capsys.readouterr().out
    assert not answers.find(lessons, catalogue.TOUR[3], catalogue.find("T.4")).problems


def test_a_scratch_notebook_with_one_exercise_does_not_fail_the_others(lessons):
    cells = [sources(given.ROOT / "solutions/04_nats.ipynb")["x-04-1"], catalogue.find("04.1").call]
    nbformat.write(new_notebook(cells=[*map(new_code_cell, cells)]), lessons / "Untitled.ipynb")
    tried, untouched = (answers.find(lessons, catalogue.lesson("04"), catalogue.find(one)) for one in ("04.1", "04.2"))
    assert tried.candidates and untouched == answers.Answers()


def test_pytest_tests_a_renamed_notebook_of_the_tour_and_names_it(tmp_path):
    course = given.copy_course(tmp_path / "course", "tests/")
    save(course / "lessons/tour/ada.ipynb", "T.4", "right")
    save(course / "lessons" / STORES, "T.4", "missing")
    done = run(course, "-m", "labsupport", "pytest", "lessons", "-k", "T.4 or T.5")
    assert outcomes(done.stdout) == {"T.4": "PASSED", "T.5": "SKIPPED"}, done.stdout + done.stderr
    assert done.stdout.count("Your best answer to T.4 is in ada.ipynb, not in 4_key_value_stores.ipynb.") == 1


def test_pytest_warns_that_answers_in_two_copies_do_not_add_up(tmp_path):
    course = given.copy_course(tmp_path / "course", "tests/")
    for name, exercise in {"a": "04.1", "b": "04.2"}.items():
        copy = shutil.copy(course / "lessons/04_nats.ipynb", course / f"lessons/{name}.ipynb")
        edit(copy, **{f"x-{exercise.replace('.', '-')}": f"def {catalogue.find(exercise).takes[0]}(:"})
    done = run(course, "-m", "labsupport", "pytest", "lessons", "-k", "04.1 or 04.2")
    assert "to 04.1 is in a.ipynb, and to 04.2 is in b.ipynb" in done.stdout, done.stdout + done.stderr
    assert "keep all your answers in one" in done.stdout
