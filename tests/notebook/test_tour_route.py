"""`lab`, `progress()` and the terminal lead along one route: through the tour's stops in order, then to the lessons."""

from __future__ import annotations

import argparse
import random
import re
import shutil
import sys
from pathlib import Path

import pytest

import labsupport
from labsupport.lessons import catalogue
from labsupport.notebook import progress, record
from tests.support import given
from tests.support.kernels import lab_variables, started_kernel

ROUTE = [*catalogue.TOUR, catalogue.lesson("00")]
PAGES = [f"{place.notebook}.ipynb" for place in ROUTE]
TASKS = [stop.exercises[0] for stop in catalogue.TOUR]
STORED_RECORDS = sorted((Path(__file__).parents[1] / "releases").glob("*/progress.jsonl"))


@pytest.fixture
def lessons(monkeypatch, tmp_path):
    """Return a folder of empty notebooks, in whose tour the kernel has started."""
    (tmp_path / "tour").mkdir()
    for lesson in (*catalogue.TOUR, *catalogue.lessons()):
        (tmp_path / f"{lesson.notebook}.ipynb").touch()
    monkeypatch.setenv(record.ENVIRONMENT, str(tmp_path / "progress.jsonl"))
    monkeypatch.chdir(tmp_path / "tour")
    return tmp_path


def last_cell(notebook: Path):
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(sys.modules["__main__"], "__session__", str(notebook), raising=False)
        patch.chdir(notebook.parent)
        return labsupport.progress()


def targets(html: str, folder: Path) -> list[Path]:
    """Return the files that the links lead to, which must all exist."""
    return [(folder / link).resolve(strict=True) for link in re.findall(r'href="([^"#]+)', html)]


def opened(lessons: Path) -> str:
    return progress.way_back(lessons)[0].removesuffix("#cell-id=task") or PAGES[-1]


def work(rng: random.Random, index: int) -> bool:
    """Record one action at a stop, and return whether it passed the task."""
    action = rng.choice(["pass", "pass", "fail", "unknown", "not started", "hint", "prediction"])
    if action == "prediction":
        record.add(action, name="T-late", guess="yes", exercise=TASKS[index].id)
    elif action == "hint":
        record.add(action, exercise=TASKS[index].id, rung=1)
    else:
        record.add("check", exercise=TASKS[index].id, outcome=action)
    return action == "pass"


@pytest.mark.parametrize("seed", range(20))
def test_every_guide_follows_the_notebooks_links_whatever_the_reader_skips(seed, lessons, capsys):
    def all_lead_to(index: int) -> None:
        index = -1 if len(passed) == len(TASKS) else index
        assert opened(lessons) == PAGES[index]
        progress.main(argparse.Namespace(json=False))
        assert capsys.readouterr().out.endswith(f"{ROUTE[index].title}\n")

    rng = random.Random(seed)
    passed: set[int] = set()
    before = progress.standing()
    all_lead_to(0)
    for index in rng.sample(range(7), 7) if seed % 2 else range(7):
        for _ in range(rng.randrange(4)):
            if rng.random() < 0.2:  # The reader has followed a link, and come back.
                record.add("prediction", name="00-crash", guess="yes")
                record.add("check", exercise="P.1", outcome="pass")
            if work(rng, index):
                passed.add(index)
            all_lead_to(index)
        shown = last_cell(lessons / PAGES[index])
        all_lead_to(index + 1)
        assert targets(shown.html(), lessons / "tour") == [lessons / one for one in PAGES[:7] if one != PAGES[index]]
        caption, *stops, _ = shown.text().splitlines()
        assert caption.endswith(f"{len(passed)} of 7 tasks done")
        assert caption.startswith("You have") == (opened(lessons) == PAGES[-1])
        assert {number for number, line in enumerate(stops) if "✓" in line} == passed
        assert [line for line in stops if "you are here" in line] == [stops[index]]
        assert lessons / PAGES[index + 1] in targets(progress.map_page(lessons, PAGES[index]), lessons)
    after = progress.standing()
    assert all(after[key] == before[key] for key in ("done", "of", "next", "lessons"))


@pytest.mark.parametrize("seed", range(10))
def test_no_work_on_the_tour_takes_a_learner_out_of_the_lessons(seed, lessons):
    rng = random.Random(seed)
    if seed < len(STORED_RECORDS):
        shutil.copy(STORED_RECORDS[seed], record.path())
    else:
        exercise = rng.choice(rng.choice(catalogue.lessons()).exercises)
        record.add(rng.choice(["check", "stage", "hint"]), exercise=exercise.id, outcome=rng.choice(["pass", "fail"]))
    page = opened(lessons)
    assert not page.startswith("tour/")
    for index in rng.choices(range(7), k=5):
        work(rng, index)
        assert last_cell(lessons / PAGES[index]).text().endswith(ROUTE[index + 1].title)
        assert opened(lessons) == page


def test_a_reader_who_solves_each_task_after_run_all_finishes_the_tour(lessons):
    for index, task in enumerate(TASKS):
        last_cell(lessons / PAGES[index])
        record.add("check", exercise=task.id, outcome="fail")
        assert opened(lessons) == PAGES[index]
        record.add("check", exercise=task.id, outcome="pass")
        assert opened(lessons) == PAGES[index + 1]
    shown = last_cell(lessons / PAGES[2])
    assert shown.caption == "You have finished the tour: 7 of 7 tasks done"
    assert shown.text().endswith(ROUTE[-1].title)


@pytest.mark.parametrize(("outcome", "fragment"), [("not started", ""), ("fail", "task"), ("pass", "task")])
def test_a_reader_who_has_tried_a_task_returns_to_it(lessons, outcome, fragment):
    record.add("check", exercise="T.2", outcome=outcome)
    assert progress.way_back(lessons)[0].partition("#cell-id=")[::2] == (PAGES[1], fragment)


def test_checking_a_finished_stop_again_does_not_move_the_reader_back(lessons):
    for index in range(5):
        record.add("check", exercise=TASKS[index].id, outcome="pass")
        last_cell(lessons / PAGES[index])
    record.add("check", exercise="T.1", outcome="pass")
    assert opened(lessons) == PAGES[5]


def test_a_kernel_that_does_not_know_its_notebook_takes_the_stop_from_its_check(lessons):
    record.add("check", exercise="T.3", outcome="not started")
    assert f"{ROUTE[2].title} (you are here)" in labsupport.progress().html()


def test_a_lesson_shows_the_course_map_with_links_to_the_tour(lessons):
    record.add("check", exercise="T.3", outcome="pass")
    shown = last_cell(lessons / PAGES[-1])
    assert shown.caption.startswith("Your progress: 0 of")
    assert targets(shown.html(), lessons)[:8] == [lessons / page for page in PAGES]


def test_a_folder_without_the_tour_opens_at_the_first_lesson(lessons):
    for page in PAGES[:-1]:
        (lessons / page).unlink()
    assert progress.way_back(lessons) == ("", "")
    assert "tour" not in progress.map_page(lessons)


@pytest.mark.parametrize("index", range(7))
def test_a_notebooks_last_link_agrees_with_the_route(index, lessons):
    text = (given.lessons() / PAGES[index]).read_text("utf-8")
    link = re.findall(r"\]\(([^)]+\.ipynb)\)", text)[-1]
    assert (lessons / "tour" / link).resolve() == lessons / PAGES[index + 1]


def test_a_prediction_marks_the_readers_place(lessons, monkeypatch):
    monkeypatch.setattr(sys.modules["__main__"], "__session__", str(lessons / PAGES[3]), raising=False)
    labsupport.predict("T-late", "Does it arrive?", ["yes", "no"])._store("no")
    assert opened(lessons) == PAGES[3]


def test_the_cards_of_a_task_cite_no_number_and_no_grade(lessons):
    def right(heartbeats, now, timeout):
        return [name for name, sent in heartbeats.items() if now - sent <= timeout]

    failed = labsupport.check("T.1", lambda heartbeats, now, timeout: [])
    assert "requirement: Return a list" in failed.text()
    passed = labsupport.check("T.1", right)
    assert passed.text().startswith("PASS T.1")
    for card in (failed, passed, labsupport.hint("T.1", rung=3)):
        assert not re.search(r"item \d|points|grade|exercise|stage", card.text())


@pytest.mark.parametrize("name", ["", "3_publish_subscribe.ipynb"])
def test_a_hosted_notebook_shows_the_tour_without_links_to_absent_notebooks(name, monkeypatch, tmp_path):
    (tmp_path / "content").mkdir()
    monkeypatch.chdir(tmp_path / "content")
    monkeypatch.setenv(record.ENVIRONMENT, str(tmp_path / "progress.jsonl"))
    if name:
        monkeypatch.setattr(sys.modules["__main__"], "__session__", str(Path.cwd() / name), raising=False)
    record.add("check", exercise="T.3", outcome="pass")
    shown = labsupport.progress()
    assert re.search(r"✓ 3 .*you are here", shown.text())
    assert "href" not in shown.html()


def test_a_look_at_the_progress_does_not_move_the_reader_on_but_the_closing_cell_does(lessons):
    variables = lab_variables(lessons) | {record.ENVIRONMENT: str(record.path())}
    with started_kernel(lessons / "tour", variables) as kernel:
        kernel.run(f"from labsupport import clean_up, progress\n__session__ = {str(lessons / PAGES[0])!r}")
        assert not kernel.run("assert '0 of 7' in progress().text()").error
        assert opened(lessons) == PAGES[0]
        kernel.run("clean_up()\nprogress()")
        assert opened(lessons) == PAGES[1]
