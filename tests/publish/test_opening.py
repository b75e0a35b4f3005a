"""An assignment stays out of the edition until it opens, with everything that belongs to it.

The notebooks are model-written.
"""

from __future__ import annotations

import base64
import dataclasses
import datetime
import zipfile

import pytest

from labsupport.errors import LearnerError
from labsupport.instructor.edition import glossary, planning, selection
from labsupport.instructor.grading.policy.file import PolicyFile
from labsupport.lessons import catalogue, route
from tests.publish import test_handout
from tests.publish.editing import text_cell
from tests.publish.test_edits import course  # noqa: F401
from tests.publish.test_own_material import ESSAY, command, received  # noqa: F401
from tests.publish.test_selection import notebook, write
from tests.questions.authoring import save, solution, text

PAST, AHEAD = 'opens = "2020-01-01"', 'opens = "2999-01-01"'
RELEASE = "release --for-learners edition --term term.toml"
HOMEWORK, EXAM = "lessons/60_homework.ipynb", "lessons/61_midterm.ipynb"
full_course = test_handout.command


def plan(folder, homework=PAST, exam=AHEAD, work=('"60"', '"61"')):
    lines = ['extra = "ours"', 'time_zone = "UTC"', "[assignments.homework]", f"exercises = [{work[0]}]", homework]
    lines += ["[assignments.midterm]", f"exercises = [{work[1]}]", exam]
    (folder / "term.toml").write_text("\n".join(lines))


@pytest.fixture
def own(course):  # noqa: F811
    """Return a course whose exam has a file of each kind, and shares one with the homework."""
    save(course / "ours/solutions/60_homework.ipynb", [text("![](both.png)"), ESSAY])
    links = text("# midterm\n![](both.png) ![](midterm.png) [The sheet](midterm.md)")
    save(course / "ours/solutions/61_midterm.ipynb", [links, "open('midterm.csv'), glob('logs/*.log')", ESSAY])
    listed = ["lessons/both.png", "lessons/midterm.md", "lessons/logs/midterm.log", "lessons/syllabus.md"]
    others = ["solutions/midterm.png", "lessons/midterm.csv"]
    write(course / "ours", {name: name.encode() for name in listed + others})
    write(course / "ours", {selection.LIST: "\n".join(listed).encode()})
    write(course, {"README.md": b"# Course\n"})
    return course


def test_nothing_of_an_exam_goes_out_before_it_opens_and_all_of_it_afterward(own, command):  # noqa: F811
    plan(own)
    for words in (f"{RELEASE} --include lessons/midterm.csv", f"{RELEASE} --lessons 61"):
        assert "left out 61, because midterm opens on 2999-01-01 00:00 UTC" in command(words)
    command("release --for-learners edition --extra ours")
    assert "--term" in command("release --for-learners edition --extra ours --lessons 61", status=2)
    assert received(own / "edition") == {HOMEWORK, "lessons/both.png", "lessons/syllabus.md"}
    with zipfile.ZipFile(own / "edition.zip") as archive:
        assert [name for name in archive.namelist() if b"midterm" in name.encode() + archive.read(name)] == []
        assert not any(base64.b64encode(b"lessons/midterm") in archive.read(name) for name in archive.namelist())

    plan(own, exam=PAST)
    assert "opens on" not in command(RELEASE)
    files = {EXAM, "lessons/midterm.png", "lessons/midterm.md", "lessons/midterm.csv", "lessons/logs/midterm.log"}
    assert files <= received(own / "edition")
    assert [one.name for one in route.read(own / "edition")] == ["homework", "midterm"]


def test_the_files_of_a_notebook_that_the_editions_term_does_not_know_stay_out(own, command):  # noqa: F811
    plan(own)
    term = own / "term.toml"
    term.write_text(term.read_text().partition("[assignments.midterm]")[0])
    given = {HOMEWORK, "lessons/both.png", "lessons/syllabus.md"}
    assert "kept back lessons/midterm.md" in command(RELEASE)
    assert received(own / "edition") == given

    # Learners already have the syllabus, so a draft's link does not take it away.
    save(own / "ours/solutions/62_final.ipynb", [text("[The sheet](final.md) [Rules](syllabus.md)"), ESSAY])
    write(own / "ours", {"lessons/final.md": b"", selection.LIST: b"lessons/syllabus.md\nlessons/final.md"})
    write(own / "ours/lessons", {"syllabus.md": b"[Dates](dates.csv)", "dates.csv": b""})
    given.add("lessons/dates.csv")
    command("release --for-learners edition --extra ours")
    assert received(own / "edition") == given
    command(f"{RELEASE} --include lessons/final.md")
    assert received(own / "edition") == given | {"lessons/final.md"}


@pytest.mark.parametrize(
    ("page", "name"),
    [("syllabus.md", "midterm.md"), ("syllabus.md", "midterm.csv"), ("homework.md", "midterm.png")],
)
def test_a_page_that_links_to_a_file_of_an_exam_stops_the_release_until_it_opens(own, command, page, name):  # noqa: F811
    save(own / "ours/solutions/60_homework.ipynb", [text("[The sheet](homework.md)"), ESSAY])
    write(own / "ours/lessons", {"homework.md": b""} | {page: f"[Exam]({name})".encode()})
    plan(own)
    refusal = " ".join(command(RELEASE, status=2).split())
    assert f"lessons/{page} refers to lessons/{name}" in refusal and EXAM in refusal
    assert not (own / "edition").exists()
    plan(own, exam=PAST)
    command(RELEASE)
    assert f"lessons/{name}" in received(own / "edition")


def test_a_page_still_brings_the_files_that_are_not_the_exams_alone(own, command):  # noqa: F811
    save(own / "ours/solutions/60_homework.ipynb", [text("![](both.png) [Rules](rules.md)"), ESSAY])
    save(own / "ours/solutions/61_midterm.ipynb", [text("![](both.png) [Rules](rules.md)"), ESSAY])
    files = {"syllabus.md": b"![](both.png) [Dates](dates.csv)", "dates.csv": b"", "rules.md": b"![](logo.png)"}
    write(own / "ours/lessons", files | {"logo.png": b""})
    plan(own)
    command(RELEASE)
    assert {f"lessons/{name}" for name in (*files, "both.png", "logo.png")} <= received(own / "edition")


def test_a_forks_withheld_lesson_leaves_no_title_key_term_or_listed_file(course, monkeypatch):  # noqa: F811
    first = catalogue.lessons()[0]
    exam = dataclasses.replace(first, notebook="61_midterm", title="Xyzzy title", exercises=())
    monkeypatch.setattr(catalogue, "lessons", lambda: (first, exam))
    monkeypatch.setattr(catalogue, "is_built_in", lambda number: True)
    monkeypatch.setattr(catalogue, "solved_notebook", lambda one: course / f"solutions/{one.notebook}.ipynb")
    cells = [text_cell("key-terms", "| **Xyzzy term** | See [the sheet](sheet.md). |")]
    solved = course / "solutions/61_midterm.ipynb"
    solved.write_bytes(notebook(*cells))
    files = {
        "lessons/CONCEPTS.md": glossary.page(sorted(course.glob("solutions/*.ipynb"))).encode(),
        "docs/teaching.md": f"| {planning._link(first)} |\n| {planning._link(exam)} |\n".encode(),
        "lessons/sheet.md": b"Xyzzy question",
    }
    write(course, files | {selection.LIST: b"lessons/sheet.md"})
    released = selection.Selection(course).final()
    assert all(b"Xyzzy" in released[name] for name in files)
    withheld = selection.Selection(course, [EXAM]).final()
    assert [name for name, data in withheld.items() if b"Xyzzy" in data] == []
    assert all(first.notebook.encode() in withheld[name] for name in ("lessons/CONCEPTS.md", "docs/teaching.md"))


@pytest.mark.parametrize("exam", ["", 'open = "2999-01-01"', 'opens = "next week"'])
def test_a_term_alone_adds_no_own_notebook_without_a_date(own, command, exam):  # noqa: F811
    plan(own, exam=exam)
    refusal = command(RELEASE, status=2)
    assert "opens" in refusal and ("--lessons 61" in refusal or "next week" in refusal)
    assert not (own / "edition").exists()


def test_a_notebook_that_learners_have_stays_and_asks_nothing(own, command):  # noqa: F811
    plan(own, homework="", exam="")
    command(f"{RELEASE} --lessons 60,61")
    given = received(own / "edition")
    assert {HOMEWORK, EXAM} <= given
    command(RELEASE)
    plan(own, homework="")
    assert "but the edition already has 61" in command(RELEASE)
    assert received(own / "edition") == given


def test_an_own_notebook_does_not_go_out_with_the_first_of_its_assignments(own, command):  # noqa: F811
    save(own / "ours/solutions/60_homework.ipynb", [ESSAY, text(f"Why?\n{solution('So')}", "points-2")])
    plan(own, work=('"60.1"', '"60.2"'))
    assert "both homework and midterm" in command(RELEASE, status=2)


def test_a_course_lesson_waits_too_unless_an_open_assignment_shares_it(full_course, tmp_path):
    term = f'time_zone = "UTC"\n[assignments.a]\nexercises = ["17.1"]\n[assignments.b]\n{AHEAD}\n'
    (tmp_path / "term.toml").write_text(term + 'exercises = ["02.1", "17.2"]')
    output = full_course("--term term.toml")
    assert "has lessons 00, 17\n" in output and "left out 02, because b opens" in output and "02.2" not in output
    assert [one.work for one in route.read(tmp_path / "course")] == [("17.1",), ("17.2",)]
    assert not any(b"02_grpc.ipynb" in path.read_bytes() for path in tmp_path.glob("course/lessons/**/*.ipynb"))


def test_a_solution_that_gives_an_unopened_exam_away_waits_even_without_the_term(own, command):  # noqa: F811
    question = [solution("def majority(n):\n    return n // 2 + 1"), "assert majority(3) == 2"]
    for name in (HOMEWORK, EXAM):
        save(own / "ours" / name.replace("lessons", "solutions"), question)
    plan(own, homework=f'{PAST}\ndue = "2020-01-08"\ncutoff = "1 day"')
    for words in (f"{RELEASE} --solutions homework", "release --for-learners edition --extra ours"):
        command(words)
        assert "n // 2" not in (own / "edition" / HOMEWORK).read_text()
        assert catalogue.handed_out(own / "edition") == {"60.1": {}}


@pytest.mark.parametrize(("written", "hour"), [('"2027-03-07"', 0), ("2027-03-07", 0), ('"7 March 2027 noon"', 12)])
def test_a_date_alone_opens_at_its_start_and_the_grader_accepts_it(tmp_path, written, hour):
    lessons = {"00": catalogue.lesson("00")}
    (tmp_path / "term.toml").write_text(f'time_zone = "+01:00"\n[assignments.00]\nopens = {written}')
    file = PolicyFile(tmp_path)
    assert file.date("00", "opens") == datetime.datetime.fromisoformat(f"2027-03-07T{hour:02}:00+01:00")
    assert file.policy(lessons).assignments[0].rules.due is None
    (tmp_path / "term.toml").write_text(f"opens = {written}")
    with pytest.raises(LearnerError, match="belongs below an assignment"):
        PolicyFile(tmp_path).policy(lessons)
