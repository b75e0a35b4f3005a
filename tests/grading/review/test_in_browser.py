"""An instructor takes a class from the queue to the export by keyboard, in Chromium, with the real command."""

import json
import re
import shutil

import pytest
from playwright.sync_api import expect, sync_playwright

from labsupport.files import locked
from tests.grading import model_lms
from tests.grading.downloads import FIRST, HEADER, PARTLY, RIGHT, UNJUDGED, notebook, run, zipped
from tests.grading.review.serving import fields, request, served
from tests.support.machine import chromium_program
from tests.view.in_jupyterlab.conftest import CHROMIUM_OPTIONS, WAIT_MS

MARKUP = "</textarea></pre><i id=injected>"
POLICY = 'time_zone = "UTC"\nlate_percent_per_day = 10\n[assignments.00]\ndue = "2024-03-01 23:59"\n'
CLASS = """Student,ID,SIS Login ID,Section,00 Start here (7)
Points Possible,,,,5
Ada,101,ada1,A,
Bo,102,bo22,A,
Cy,103,cy33,A,4
Di,104,di44,A,
Ed,105,ed55,A,
Flo,106,flo6,A,
Gus,107,gus7,A,
"""
FILES = {
    f"canvas/ada_101_901_{FIRST}": UNJUDGED.replace(b"NO_VERDICT = True", f"NO_VERDICT = '{MARKUP}'".encode()),
    f"canvas/bo_LATE_102_902_{FIRST}": RIGHT,
    f"canvas/cy_103_903_{FIRST}": RIGHT,
    f"canvas/di_104_904_{FIRST}": PARTLY,
    f"canvas/ed_105_905_{FIRST}": PARTLY,
    f"laptop/{FIRST}": RIGHT,
}
SAME_DECISIONS = f"""laptop,00,,,,Flo
Ada,00.1,,,{MARKUP},,,,1.5
Bo,00,,,,,1 day,2024-03-04 09:00
Di,00.1,,,Nearly,,,,1
Ed,00.1,,,Nearly,,,,1
Gus,00,EX
"""


@pytest.fixture
def page():
    program = chromium_program()
    expect.set_options(timeout=WAIT_MS)
    with sync_playwright() as playwright:
        page = playwright.chromium.launch(executable_path=program, args=CHROMIUM_OPTIONS).new_page()
        page.set_default_timeout(WAIT_MS)
        yield page


def enter(page, *texts, then, key="Enter"):
    """Type into the focused field and the following ones, press a key, and compare the next page's heading."""
    for number, text in enumerate(texts):
        if number:
            page.keyboard.press("Tab")
        page.keyboard.type(text)
    with page.expect_navigation():
        page.keyboard.press(key)
    assert then in page.locator("h1").inner_text()
    assert not page.locator("#injected").count()


def follow(page, link, then):
    link.focus()
    enter(page, then=then)


def test_a_review_survives_a_kill_and_exports_the_same_marks_as_changes_csv(tmp_path, page):
    out = tmp_path / "browser" / "out"
    out.mkdir(parents=True)
    (out / "term.toml").write_text(POLICY)
    assert f"review {out}\n" in run(out.parent, FILES, listed=CLASS).printed
    shutil.copytree(out.parent, tmp_path / "typed")
    flags = ("--accept", "Cy", "--repeat")
    typed = run(tmp_path / "typed", {}, *flags, place=None, listed=CLASS, changes=HEADER + SAME_DECISIONS)
    assert typed.canvas() == {"101": "4.50", "102": "4.00", "103": "5.00", "104": "4.00", "105": "4.00", "106": "5.00"}

    with served(out) as (url, _):
        _assert_only_its_own_browser_is_admitted(url)
        page.goto(url + "queue")
        assert "changes.csv" not in page.locator("table").inner_text()
        enter(page, then="laptop")
        enter(page, "Flo", then="Ada")
        assert MARKUP in page.locator("pre.code").first.inner_text()
        _assert_a_long_heading_leaves_the_verdict_its_width(page)
        enter(page, "2", then="Bo")
        enter(page, key="Alt+u", then="Ada")
        with locked(out):  # A running grader holds this lock.
            page.keyboard.type("1.5\n")
            expect(page.get_by_role("alert")).to_contain_text("Not saved. A grading run")
        enter(page, "", MARKUP, then="Bo")

    with served(out) as (url, _):
        page.goto(url + "queue")
        enter(page, then="Bo")
        page.keyboard.type("2024-03-04 09:00")
        page.get_by_label("Extension").focus()
        enter(page, "1 day", then="No mark needs a decision")
        follow(page, page.get_by_role("link", name="Exercises"), then="Answers by mistake")
        follow(page, page.get_by_role("link", name="Failed"), then="00.1")
        enter(page, "1", "Nearly", then="Answers by mistake")
        follow(page, page.get_by_role("link", name="Learners"), then="Learners")
        enter(page, "gus", "", then="Gus")
        page.get_by_label("Excuse").focus()
        enter(page, " ", then="Gus")
        follow(page, page.get_by_role("link", name="Export"), then="Export marks to Canvas")
        give(page, CLASS)
        expect(page.get_by_role("row", name="Cy")).to_contain_text("4, set in Canvas")
        expect(page.locator("main")).to_contain_text("Excuse in Canvas yourself: Gus.")
        page.get_by_label("Replace it with 5").press(" ")
        follow(page, page.get_by_role("button", name="Write the files"), then="Import these files")
        with page.expect_download() as download:
            page.get_by_role("link", name="canvas_00.csv").press("Enter")
        assert download.value.path().read_bytes() == (typed.out / "canvas_00.csv").read_bytes()

    assert json.loads((out / "grades.json").read_bytes())["learners"] == typed.results.as_json()["learners"]


def give(page, gradebook):
    """Choose a gradebook in the focused field, and wait for its rows."""
    chooser = page.get_by_label("Choose the gradebook")
    expect(chooser).to_be_focused()
    chooser.set_input_files({"name": "grades.csv", "mimeType": "text/csv", "buffer": gradebook.encode()})
    expect(page.get_by_role("button", name="Write the files")).to_be_visible()


def upload(page, out, lms, choice=""):
    """Continue from an empty queue to the export, import it into the model LMS, and return the marks there."""
    enter(page, then="Export marks to Canvas")
    give(page, lms.download())
    assert not page.locator(":checked").count()
    if choice:
        page.get_by_label(choice).check()
    follow(page, page.get_by_role("button", name="Write the files"), then="Import these files")
    lms.upload(out)
    return {name: lms.mark(name) for name in lms.learners}


def test_a_second_pass_caps_no_correction_and_loses_no_text(tmp_path, page):
    page.set_viewport_size({"width": 1366, "height": 768})
    long_line = notebook(first_answer="WRONG_ANSWER_" + "_".join(["WITH_A_LONG_NAME"] * 12))
    answers = {"Ada": PARTLY, "Bo": PARTLY, "Cy": long_line, "Di": RIGHT}
    lms = model_lms.Canvas({name: (f"{name.lower()}1", "") for name in answers}, {"00": 5})
    first = {lms.submit(name): data for name, data in answers.items()}
    out = run(tmp_path, {"first.zip": zipped(first)}, place="first.zip", listed=lms.download()).out

    with served(out) as (url, _):
        page.goto(url + "exercises")
        enter(page, then="00.1")
        expect(page.locator("#selected")).to_have_text("2")
        enter(page, "1", "Nearly", then="00.1")
        expect(page.locator("#selected")).to_have_text("1")
        assert page.locator(".code").first.evaluate("code => code.scrollWidth <= code.clientWidth")
        page.keyboard.type("0.5")
        page.get_by_label("Comment").fill("Too long")
        page.get_by_role("button", name="Reference solution").click()
        expect(page.get_by_role("complementary")).to_contain_text("class Echoer")
        page.keyboard.press("Escape")
        follow(page, page.get_by_role("link", name="Learners"), then="Learners")
        follow(page, page.locator("#unsaved a"), then="00.1")
        expect(page.get_by_label("Comment")).to_have_value("Too long")
        enter(page, then="Answers by mistake")
        expect(page.locator("#unsaved")).to_be_hidden()
        assert upload(page, out, lms) == {"Ada": 4, "Bo": 4, "Cy": 3.5, "Di": 5}

        lms.edit("Di", 4.5)
        second = first | {lms.submit("Ada"): RIGHT, lms.submit("Bo"): notebook(first_answer="WRONG_ANSWER_AGAIN")}
        run(tmp_path, {"second.zip": zipped(second)}, place="second.zip", listed=lms.download())

        page.goto(url + "queue")
        # Bo's first answer keeps its mark, and the same mark for his second would change nothing.
        assert upload(page, out, lms, "Keep 4.5 as the final mark") == {"Ada": 5, "Bo": 4, "Cy": 3.5, "Di": 4.5}

    feedback = {name: next((out / "learners").glob(f"{name}_*")).read_text() for name in ("Ada", "Bo")}
    assert re.search(r"On [^<:]*version[^<:]*: Nearly", feedback["Ada"])  # It was about the answer that Ada corrected.
    assert "Nearly" in feedback["Bo"]


def _assert_a_long_heading_leaves_the_verdict_its_width(page):
    card = page.locator(".work[open]").first
    width = card.locator(".lab-result").bounding_box()["width"]
    card.locator("summary small").first.evaluate("status => status.style.width = '90%'")
    assert card.locator(".lab-result").bounding_box()["width"] == width


def _assert_only_its_own_browser_is_admitted(url):
    origin = url.rsplit("/", 2)[0]
    assert origin.startswith("http://127.0.0.1:")
    form = fields(request(url + "mark?learner=Di&assignment=00")[1]) | {"excused": "on"}
    assert request(f"{origin}/queue")[0] == 403
    assert request(f"{origin}/wrong/mark", form)[0] == 403
    assert request(url + "mark", form, Origin="http://other.invalid")[0] == 403
    assert request(url + "queue", Host="other.invalid")[0] == 403
    assert request(url + "download?file=term.toml")[0] == 400
