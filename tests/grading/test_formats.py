"""Results folders and notebooks of earlier releases keep their marks, and those of newer releases are refused.

The folders tests/releases/results_format_N were written by the `grade` commands of 6e69fdb (format 1, with
``--changes table.csv``), 998f4f2 (format 2) and aa70063 (format 3). The submissions are those releases' notebooks
without their text cells. Releases 090d672, 308d9e2d and 26eb0237 wrote formats 4, 5 and 6 in several runs, and those
folders contain their submissions. Format 6 has a second week, with partial credit for the stages of 12.1.
"""

from __future__ import annotations

import html
import json
import pathlib
import shutil
import subprocess

import pytest

from labsupport import cli, formats
from labsupport.documents import additions
from labsupport.errors import LearnerError
from labsupport.instructor.edition import release
from labsupport.instructor.grading import grade, migration
from labsupport.instructor.grading.reports import tables
from labsupport.instructor.grading.results import Status
from labsupport.lessons import catalogue
from tests.grading import downloads
from tests.grading.downloads import FIRST, RIGHT, run
from tests.releases.json_keys import keys_of
from tests.releases.stored import files_of

RELEASES = pathlib.Path(__file__).parents[1] / "releases"
MODULES = tuple(module for module in catalogue.lesson_modules() if any(f".l{n}_" in module for n in ("00", "01", "12")))
QUEUES = "12_work_queues.ipynb"
HEADER = "learner,lesson,points,late,comment\n"
SEEDS = {1: 41774, 2: 52885, 3: 63996}
ARCHIVED_TERMS = {5: "308d9e2d", 6: "26eb0237"}

all_formats = pytest.mark.parametrize("version", SEEDS)


def old_folder(version, folder):
    """Copy an old results folder and its submissions to where `downloads.run` expects them. Return its grades."""
    shutil.copytree(RELEASES / f"results_format_{version}" / "submissions", folder / "in")
    shutil.copytree(RELEASES / f"results_format_{version}" / "results", folder / "out")
    return grades(folder)


def old_term(version, folder):
    """Copy a released term's results folder and class list to where `downloads.run` expects them. Return its files."""
    stored = RELEASES if version == 4 else files_of(ARCHIVED_TERMS[version])
    shutil.copytree(stored / f"results_format_{version}", folder, dirs_exist_ok=True)
    return contents((folder / "results").rename(folder / "out"))


def grades(folder):
    return json.loads((folder / "out" / "grades.json").read_text("utf-8"))


def contents(folder):
    return {str(path.relative_to(folder)): path.read_bytes() for path in folder.rglob("*") if path.is_file()}


def gradebook(*names):
    """Return a Canvas gradebook that has no marks yet."""
    return "Student,ID,SIS Login ID,Section\n" + "".join(f"{name},{101 + n},{name},A\n" for n, name in enumerate(names))


def regraded(folder, *flags):
    """Grade again with a pool in which every answer passes, so that a verdict which was not kept changes a mark."""
    return run(folder, {}, *flags, modules=MODULES)


@all_formats
def test_an_old_folder_keeps_its_seed_its_marks_and_its_files(version, tmp_path):
    before = old_folder(version, tmp_path)
    files = contents(tmp_path / "out")
    for _ in range(2):
        done = regraded(tmp_path)
        after = grades(tmp_path)
        assert (done.status, after["seed"], after["format"]) == (0, SEEDS[version], formats.RESULTS.current)
        assert after["learners"] == before["learners"]
        assert set(before) <= set(after)
        assert "add --regrade" in str(done.results.warnings) and "No mark has changed." in done.printed
    assert all(name.startswith(("canvas", "moodle")) for name in files.keys() - contents(tmp_path / "out").keys())
    files.pop("changes.csv", None)
    assert contents(tmp_path / "out" / f"format-{version}") == files


@all_formats
def test_the_real_grader_shows_an_old_verdict_with_its_evidence(version, tmp_path):
    message = old_folder(version, tmp_path)["learners"][1]["lessons"][0]["exercises"][0]["message"]
    options = grade.Options(jobs=1, modules=MODULES)
    results = grade.grade([str(tmp_path / "in")], tmp_path / "out", options, lambda done, total: None)
    assert {one.name: one.points for one in results.learners}["ben"] == 4.5
    page = html.unescape((tmp_path / "out" / "learners" / "ben.html").read_text("utf-8"))
    assert message[1:40] in page and "Submitted code" in page


@all_formats
@pytest.mark.parametrize("flags", [["--regrade"], ["--learner", "ben"]], ids=" ".join)
def test_an_old_verdict_is_replaced_on_request_and_the_changed_mark_is_reported(version, flags, tmp_path):
    old_folder(version, tmp_path)
    done = regraded(tmp_path, *flags)
    assert "ben, 00: 4.5 of 5 -> undecided" in done.printed
    [question] = regraded(tmp_path).results.learners[1].papers[0].questions
    assert (question.keep.label, question.drop.label) == ("Keep them: 6.5 of 5", "Remove them: 5 of 5")
    assert run(tmp_path, {}, changes=HEADER, modules=MODULES).points["ben"] == 5
    assert ("add --regrade" in done.printed) == (flags != ["--regrade"])


@pytest.mark.parametrize("version", [4, *ARCHIVED_TERMS])
def test_a_released_term_keeps_its_marks_decisions_and_history_and_takes_new_work(version, tmp_path):
    files = old_term(version, tmp_path)
    before = grades(tmp_path)
    for _ in range(2):
        done = run(tmp_path, {}, place=None, modules=MODULES)
        assert done.status == 0 and "No mark has changed." in done.printed
        for key in ("seed", "learners", "totals"):
            assert grades(tmp_path)[key] == before[key]
    for name in ("changes.csv", "history.csv", "canvas_week-01.csv"):
        assert (done.out / name).read_bytes() == files[name]
    done = run(tmp_path, {f"colecy_103_9004_{FIRST}": RIGHT}, modules=MODULES)
    assert list(done.column("lesson week-01").values())[:3] == ["5", "3.9", "5"]


def test_the_reports_of_a_released_term_are_rebuilt_with_its_stages_and_their_credit(tmp_path):
    files = old_term(6, tmp_path)
    before = grades(tmp_path)
    exports = [name for name in files if name.startswith(("canvas", "moodle"))]
    for name in (*exports, "grades.csv", "grades.json", "record/reports.json"):
        (tmp_path / "out" / name).unlink()
    shutil.rmtree(tmp_path / "out" / "learners")
    done = run(tmp_path, {}, place=None, modules=MODULES)
    after = contents(done.out)
    assert files.keys() - after.keys() == set(exports)  # Only an export writes those.
    assert keys_of(before) <= keys_of(grades(tmp_path))
    for name in ("grades.csv", "term.toml", *(name for name in files if name.endswith(".ipynb"))):
        assert after[name] == files[name], name
    [mark] = done.results.learners[1].papers[1].marks
    assert [stage.title for stage in mark.verdict.stages if stage.is_done] == ["Process a job", "Lose no job"]
    assert done.results.learners[1].papers[1].exported_points == 1.9
    assert b"Count it once" in after["learners/Bell_Ben_102.html"]


def test_verdicts_survive_an_update_of_the_course_until_they_are_regraded(tmp_path, monkeypatch):
    assert run(tmp_path, {f"ann/{FIRST}": downloads.PARTLY}).points == {"ann": 3}
    monkeypatch.setattr(downloads, "COURSE", "updated")
    monkeypatch.setattr(downloads, "OUTCOMES", {})
    kept = run(tmp_path, {})
    assert kept.points == {"ann": 3} and "judged 2 of the answers" in kept.printed
    assert run(tmp_path, {}, "--regrade").points == {"ann": 5}


def test_the_first_releases_command_applies_its_table_once_and_writes_its_files(tmp_path):
    old_folder(1, tmp_path)
    before = json.loads((tmp_path / "out" / "gradescope" / "ben.json").read_text("utf-8"))
    done = regraded(tmp_path, "--changes", str(RELEASES / "results_format_1" / "table.csv"))
    assert done.points["ben"] == 4.5
    after = json.loads((tmp_path / "out" / "gradescope" / "ben.json").read_text("utf-8"))
    assert {key: after[key] for key in before if key != "tests"} == {
        key: before[key] for key in before if key != "tests"
    }
    assert [set(test) for test in after["tests"]] == [set(test) for test in before["tests"]]
    assert [one.points for one in done.results.lessons if one.name == "12"] == [8]


@all_formats
def test_an_old_folder_keeps_its_marks_and_decisions_without_its_submissions(version, tmp_path):
    before = old_folder(version, tmp_path)
    shutil.rmtree(tmp_path / "in")
    done = run(tmp_path, {}, place=None, modules=MODULES)
    assert (done.status, grades(tmp_path)["learners"]) == (0, before["learners"])
    done = run(tmp_path, {f"late/di/{FIRST}": RIGHT}, place="late", modules=MODULES)
    assert grades(tmp_path)["learners"][:3] == before["learners"]
    assert [done.column()[name] for name in ("ada", "ben", "di")] == ["5", "4.5", "5"]
    done = run(tmp_path, {f"v2/ada/{FIRST}": downloads.PARTLY, f"v2/ben/{FIRST}": RIGHT}, place="v2", modules=MODULES)
    assert (done.column()["ada"], list(done.results.open)) == ("5", ["ben"])


def test_the_options_of_an_old_run_are_recovered_from_its_marks(tmp_path):
    before = old_folder(3, tmp_path)
    ada, ben, cy = (learner["lessons"][0] for learner in before["learners"])
    ada |= {"late": True, "points": 4.25}
    ben["points"] = 5.17
    ben["exercises"][0]["points"] = 0.67
    cy["undecided"] = ["this may be another learner"]
    (tmp_path / "out" / "grades.json").write_text(json.dumps(before))
    done = run(tmp_path, {}, place=None, modules=MODULES)
    assert grades(tmp_path)["learners"] == before["learners"]
    assert "\nlate_percent = 15 " in (done.out / "term.toml").read_text()


@pytest.mark.parametrize("step", ["shutil.copy2", "pathlib.Path.rename", "os.fsync", "os.replace"])
def test_an_interrupted_migration_loses_nothing(step, tmp_path, monkeypatch):
    before = old_folder(1, tmp_path)
    files = contents(tmp_path / "out")

    def interrupt(*_):
        raise KeyboardInterrupt

    with monkeypatch.context() as patch, pytest.raises(KeyboardInterrupt):
        patch.setattr(step, interrupt)
        with migration.opened(tmp_path / "out"):
            pass
    assert files.items() <= contents(tmp_path / "out").items()
    regraded(tmp_path)
    assert grades(tmp_path)["learners"] == before["learners"]
    assert contents(tmp_path / "out" / "format-1") == files
    assert [path.name for path in (tmp_path / "out").glob(".*")] == [".gitignore"]


@pytest.mark.parametrize("version", [None, 3])
def test_a_results_folder_keeps_itself_out_of_git(version, tmp_path):
    def added():
        command = ["git", "add", "--all", "--dry-run", "."]
        return subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=True).stdout

    subprocess.run(["git", "init", "--quiet", tmp_path], check=True)
    if version:
        old_folder(version, tmp_path)
    run(tmp_path, {f"ann/{FIRST}": RIGHT}, modules=MODULES)
    assert "in/ann" in added() and "out/" not in added()
    rules = tmp_path / "out" / ".gitignore"
    rules.unlink()
    regraded(tmp_path)
    assert "out/" not in added()
    rules.write_text("# The instructor commits this folder on purpose.\n")
    regraded(tmp_path)
    assert "out/grades.csv" in added()


@pytest.mark.parametrize("name", ["journal.jsonl", "grades.json"])
def test_a_newer_results_folder_is_refused_and_left_unchanged(name, tmp_path):
    run(tmp_path, {f"ann/{FIRST}": RIGHT})
    (tmp_path / "out" / "changes.csv").unlink()
    path = tmp_path / "out" / name
    current = formats.RESULTS.current
    newer = (
        path.read_text().replace(f'"format", {current}', '"format", 99').replace(f'"format": {current}', '"format": 99')
    )
    path.write_text(newer + ("an unfinished line" if name == "journal.jsonl" else ""))
    before = contents(tmp_path / "out")
    with pytest.raises(LearnerError, match=f"{name} has results format 99"):
        run(tmp_path, {})
    assert contents(tmp_path / "out") == before


def test_two_graders_cannot_share_a_results_folder(tmp_path):
    with migration.opened(tmp_path / "out"), pytest.raises(LearnerError, match="Another grader is using"):
        run(tmp_path, {f"ann/{FIRST}": RIGHT})


# ------------------------------------------------------------------------------------------------ notebooks


def work_queues(old=False, stamp=None, without=()):
    """Return a solved notebook of lesson 12: today's, or that of the first release with today's answers."""
    notebook = json.loads((release.SOLUTIONS / QUEUES).read_text("utf-8"))
    if old:
        answers = {cell["id"]: cell for cell in notebook["cells"] if cell["id"].startswith("x-")}
        notebook = json.loads((RELEASES / "results_format_1" / "submissions" / "cy" / QUEUES).read_text("utf-8"))
        notebook["cells"] = [answers.get(cell["id"], cell) for cell in notebook["cells"]]
    notebook["cells"] = [cell for cell in notebook["cells"] if cell["id"] not in without]
    notebook["metadata"] = {"labsupport": {"format": stamp}} if stamp else {}
    return json.dumps(notebook).encode()


def test_a_notebook_is_not_marked_down_for_an_exercise_that_its_release_lacked(tmp_path):
    total = catalogue.lesson("12").points
    files = {f"ann/{QUEUES}": work_queues(old=True), f"bob/{QUEUES}": work_queues()}
    listed = gradebook("ann", "bob")
    done = run(tmp_path, files, listed=listed, modules=MODULES)
    ann, bob = done.results.learners
    assert (done.status, ann.points, ann.of, bob.points, bob.of) == (0, 8, 8, total, total)
    assert done.canvas("canvas_12.csv") == {"101": f"{total:.2f}", "102": f"{total:.2f}"}
    assert tables.gradescope_results(ann)["score"] == total
    assert dict(zip(*done.rows("grades.csv")[:2], strict=True))["12.3"] == "EX"
    assert "a release that lacked 12.3" in done.printed
    done = run(tmp_path / "new", files, "--only", "12.3", listed=listed, modules=MODULES)
    assert done.canvas("canvas_12.csv").keys() == {"102"}


@pytest.mark.parametrize("stamp", [None, 1, formats.NOTEBOOK.current])
def test_deleting_an_exercise_and_editing_the_stamp_earns_no_waiver(stamp, tmp_path):
    notebook = work_queues(stamp=stamp, without=("x-12-3", "check-12-3"))
    [ann] = run(tmp_path, {f"ann/{QUEUES}": notebook}, modules=MODULES).results.learners
    assert (ann.points, ann.of) == (8, catalogue.lesson("12").points)


def test_a_notebook_without_evidence_of_its_release_needs_review(tmp_path):
    first, *later = additions.editions_of("12_work_queues")
    notebook = work_queues(stamp=1, without=set().union(*later) - first.keys())
    done = run(tmp_path, {f"ann/{QUEUES}": notebook}, modules=MODULES)
    assert done.status == 1 and "do not show whether it comes from a release that lacked it" in done.printed


def test_an_old_notebook_in_a_class_with_newer_ones_needs_the_instructors_decision(tmp_path):
    total = catalogue.lesson("12").points
    files = {f"{name}/{QUEUES}": work_queues(old=name == "ann") for name in ("ann", "bob", "cy")}
    listed = gradebook("ann", "bob", "cy")
    undecided = run(tmp_path, files, listed=listed, modules=MODULES)
    assert undecided.status == 1 and undecided.canvas("canvas_12.csv").keys() == {"102", "103"}
    for line, exported in [("ann,12,0", total), ("ann,12.3,0", 8)]:
        done = run(tmp_path, {}, "--accept", changes=f"{HEADER}{line}\n", listed=listed, modules=MODULES)
        assert (done.status, done.canvas("canvas_12.csv")["101"]) == (0, f"{exported:.2f}")


def test_a_newer_notebook_needs_review(tmp_path):
    done = run(tmp_path, {f"ann/{QUEUES}": work_queues(stamp=99)}, modules=MODULES)
    [reason] = done.results.open["ann"]
    assert done.status == 1 and "has notebook format 99" in reason and "update the course" in reason


# ------------------------------------------------------------------------------------------------ options


def test_in_a_named_table_a_line_for_one_lesson_replaces_a_line_for_all(tmp_path):
    table = tmp_path / "table.csv"
    table.write_text(f"{HEADER}ann,,-1,,\nann,0,-3,,\nann,00,-2,,\n")
    files = {f"ann/{FIRST}": RIGHT, f"ann/{downloads.SECOND}": downloads.RIGHT_SECOND}
    done = run(tmp_path, files, "--changes", str(table))
    assert [paper.points for paper in done.results.learners[0].papers] == [3, 9]
    assert "line 4 replaces an earlier line" in done.printed
    with pytest.raises(LearnerError, match=r"missing\.csv"):
        run(tmp_path, {}, "--changes", str(tmp_path / "missing.csv"))


def test_the_timeout_reaches_the_checks(tmp_path, monkeypatch):
    limits = []
    execute = downloads.InProcessPool.run

    def record(pool, orders):
        limits.extend(order.timeout_s for order in orders.values() if order.exercises)
        return execute(pool, orders)

    monkeypatch.setattr(downloads.InProcessPool, "run", record)
    run(tmp_path, {f"ann/{FIRST}": RIGHT}, "--timeout", "12.5")
    assert limits == [12.5]


@pytest.mark.parametrize("seconds", ["0", "-1", "nan", "inf", "long"])
def test_a_timeout_must_be_a_positive_number(seconds, capsys):
    with pytest.raises(SystemExit):
        cli._parser().parse_args(["grade", "in", "--out", "out", f"--timeout={seconds}"])
    assert "is not a positive number of seconds" in capsys.readouterr().err


def test_the_export_for_otter_explains_why_there_is_none(tmp_path, capsys):
    assert cli.main(["export", "otter", "12", "--out", str(tmp_path / "otter")]) == 2
    assert "There is no export for Otter" in capsys.readouterr().err and list(tmp_path.iterdir()) == []


def test_a_late_penalty_that_the_first_release_did_not_apply_lowers_no_mark_in_the_lms_without_a_choice(tmp_path):
    old_folder(1, tmp_path)
    (tmp_path / "in" / "ada" / FIRST).rename(tmp_path / "in" / f"ada_LATE_101_9001_{FIRST}")
    shutil.rmtree(tmp_path / "in" / "ada")
    table = tmp_path / "out" / "grades.csv"
    table.write_text(table.read_text().replace("ada,,", "ada,101,"))
    listed = "Student,ID,SIS Login ID,Section,Lesson 00 (7)\n    Points Possible,,,,5\nada,101,ada,A,5.00\n"

    def rows():
        done = run(tmp_path, {}, "--late-percent", "20", "--lesson", "00", listed=listed, modules=MODULES)
        return [(row.status, row.is_written) for row in done.results.differences if row.assignment == "00"]

    for _ in range(2):
        assert rows() == [(Status.LOWER, False)]
    with (tmp_path / "out" / "changes.csv").open("a") as changes:
        changes.write("101,00,,no,\n")
    assert rows() == [(Status.SAME, False)]
