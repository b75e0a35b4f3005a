"""In Chromium, an instructor marks a week, marks its late resubmissions, undoes one mark and exports."""

import csv
import os
from pathlib import Path

from playwright.sync_api import expect, sync_playwright

from tests.grading import resubmitting
from tests.grading.resubmitting import FULL, POLICY, THIN, Version
from tests.grading.review.serving import served
from tests.questions.authoring import labsupport
from tests.support.machine import chromium_program
from tests.view.in_jupyterlab.conftest import CHROMIUM_OPTIONS, WAIT_MS

PUNCTUAL = [Version("ann", 9, prose=THIN), Version("ann", 9, "wrong", lesson="61"), Version("bob", 9, "right", FULL)]
LATE = [
    Version("ann", 12, prose=FULL, has_scratch=True),
    Version("ann", 11, lesson="61"),
    Version("bob", 11, "right too", FULL),
]


def test_a_resubmission_is_marked_beside_the_earlier_answer(tmp_path):
    course = tmp_path / "course"
    out = tmp_path / "out"
    resubmitting.release(course)
    out.mkdir()
    (out / "term.toml").write_text(POLICY)

    def grade(name, versions):
        (tmp_path / name).mkdir()
        for one in versions:
            (tmp_path / name / one.name).write_bytes(one.data(course))
        labsupport("grade", tmp_path / name, "--out", out, "--extra", course, "--jobs", 1, status=1)

    def shows(words, screenshot):
        expect(page.locator("body")).to_contain_text(words, timeout=WAIT_MS)
        assert page.evaluate("document.body.scrollWidth <= innerWidth")
        if folder := os.environ.get("LAB_SCREENSHOTS"):
            page.screenshot(path=Path(folder, f"versions-{screenshot}.png"))

    def enter(label, text):
        page.get_by_label(label, exact=True).fill(text)
        page.keyboard.press("Enter")

    grade("punctual", PUNCTUAL)
    with served(out) as (url, _), sync_playwright() as playwright:
        browser = playwright.chromium.launch(executable_path=chromium_program(), args=CHROMIUM_OPTIONS)
        page = browser.new_page(viewport={"width": 1366, "height": 900})
        page.goto(f"{url}mark?learner=ann&assignment=hw")
        shows(THIN, "1-one-version")
        assert not page.locator(".version").count()
        page.get_by_label("Comment on 61.1").fill("Off by one.")
        page.get_by_label("Mark for 61.2").fill("0")
        enter("Mark for 60.2", "1")
        shows("ann, hw: 3 of 10", "1-next")
        page.get_by_label("Mark for 60.1").fill("1")
        enter("Mark for 60.2", "3")
        shows("No mark needs a decision", "2-marked")

        grade("late", LATE)
        page.goto(f"{url}queue")
        shows("2 marks need your decision", "3-queue")
        page.goto(f"{url}exercise?assignment=hw&exercise=60.2")
        shows("2020-01-12 09:00", "4-group")
        page.goto(f"{url}mark?learner=ann&assignment=hw")
        shows("2020-01-12 09:00 · late, −20%", "5-written")
        for answer in (THIN, FULL):
            expect(page.get_by_text(answer)).to_be_visible()
        expect(page.get_by_label("Mark for 60.2 v2")).to_be_focused()
        expect(page.get_by_text(FULL)).to_be_in_viewport()
        expect(page.locator(".panel h2")).to_have_text("ann")
        enter("Mark for 60.2 v2", "3")
        shows("ann, hw: 5.8 of 10", "6-code")
        expect(page.get_by_label("Mark for 60.1 v2")).to_be_focused()
        enter("Mark for 60.1 v2", "2")
        shows("bob, hw: 4.5 of 10", "7-saved")
        page.keyboard.press("Alt+u")
        shows("The save was undone.", "8-undone")
        page.goto(f"{url}mark?learner=bob&assignment=hw")
        enter("Mark for 60.1 v2", "")
        shows("This mark still needs a decision.", "9-asked")  # Enter presses neither of the question's buttons.
        page.get_by_role("button", name="Give it 1 too").click()
        shows("bob, hw: 4 of 10", "9-kept")
        page.goto(f"{url}mark?learner=ann&assignment=hw")
        shows("Counts", "10-final")
        page.goto(f"{url}feedback?learner=ann&assignment=hw")
        shows("On your version of 9 January: Off by one.", "11-feedback")
        page.goto(f"{url}export")
        page.get_by_role("button", name="Write the files").click()
        shows("The files are written.", "12-export")
    rows = csv.DictReader((out / "grades.csv").read_text("utf-8-sig").splitlines())
    assert [(row["points"], row["late"], row["comment"]) for row in rows] == [
        ("5.8", "hw", "61.1: On your version of 9 January: Off by one."),
        ("4", "", ""),
    ]
