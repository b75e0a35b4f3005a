"""Test the grade report pages in Chromium: they are readable, work offline, and escape submitted markup."""

from __future__ import annotations

import dataclasses
import pathlib
from urllib.parse import unquote, urljoin, urlsplit

import pytest
from axe_playwright_python.sync_playwright import Axe

from labsupport.checks.run import run_check
from labsupport.instructor.grading.assembly.similarity import Group
from labsupport.instructor.grading.intake.instructor import Adjustment
from labsupport.instructor.grading.policy.rules import Assignment, Rules
from labsupport.instructor.grading.reports import pages
from labsupport.instructor.grading.reports.stamps import Stamps
from labsupport.instructor.grading.results import Learner, Mark, Paper, Results
from labsupport.lessons import catalogue
from labsupport.node.verdict import Outcome, Verdict
from tests.grading.downloads import FIRST, PARTLY, RIGHT, run
from tests.support.exercise_folders import answer_path
from tests.support.judging import stored_answer

CONTRAST = """tag => {
    const canvas = document.createElement('canvas').getContext('2d', {willReadFrequently: true});
    const light = colour => {
        canvas.fillStyle = colour;
        canvas.fillRect(0, 0, 1, 1);
        const parts = [...canvas.getImageData(0, 0, 1, 1).data].slice(0, 3).map(part => part / 255);
        const [r, g, b] = parts.map(part => part <= 0.04045 ? part / 12.92 : ((part + 0.055) / 1.055) ** 2.4);
        return 0.2126 * r + 0.7152 * g + 0.0722 * b;
    };
    const paper = getComputedStyle(document.body).backgroundColor;
    const [dark, bright] = [light(getComputedStyle(tag).color), light(paper)].sort((one, other) => one - other);
    return (bright + 0.05) / (dark + 0.05);
}"""

EVIL = "<img src=x onerror=\"document.title='owned'\"><script>document.title='owned'</script>"


@pytest.fixture(scope="module")
def results():
    lesson = Assignment.of("12", [catalogue.lesson("12")], Rules())
    lesson = dataclasses.replace(lesson, exercises=lesson.exercises[:2])
    first, second = lesson.exercises
    passed = Verdict(first.id, Outcome.PASS, "107 jobs, each counted once", seed=7)
    failed = Verdict(
        first.id,
        Outcome.FAIL,
        f"3 jobs were counted twice {EVIL}",
        misconception="not_idempotent",
        expected="a total of 10",
        got="a total of 13",
        evidence=("job 1 is delivered", EVIL, "job 1 is delivered again"),
        seed=7,
        situations=(("a worker dies", "failed"),),
        printed=EVIL,
    )
    blank = Verdict(second.id, Outcome.NOT_STARTED, "the exercise cell has not been changed", seed=7)
    ann = Paper(lesson, (Mark(first, passed), Mark(second, blank)))
    bob = Paper(
        lesson,
        (Mark(first, failed), Mark(second, blank)),
        late=True,
        change=Adjustment(1, None, "well tried"),
    )
    learners = (Learner("Ann", "", (ann,)), Learner(f"Bob {EVIL}", "47", (bob,)))
    alike = (Group("12.1", ("Ann", f"Bob {EVIL}"), 0.9),)
    return Results(learners, (lesson,), (f"Bob: 12.1: {EVIL}",), 7, ("a weakness of the machine",), alike)


@pytest.fixture
def offline(new_context):
    context = new_context(offline=True, viewport={"width": 1000, "height": 900})
    page = context.new_page()
    page.asked, page.said = [], []
    page.on("request", lambda request: page.asked.append(request.url))
    page.on("pageerror", lambda error: page.said.append(str(error)))
    yield page
    context.close()


def test_the_class_page_links_to_each_learners_page(results, offline, tmp_path, screenshot):
    pages.write(results, tmp_path, Stamps(tmp_path, ""))
    offline.goto((tmp_path / "index.html").as_uri())
    assert offline.locator("h1").inner_text() == "2 learners"
    captions = offline.locator("caption").all_inner_texts()
    assert captions == ["Marks", "Exercises", "Misconceptions", "Similar answers (not proof of copying)"]
    assert "not idempotent" in offline.locator("main").inner_text()
    screenshot(offline, "grades_class", full_page=True)
    offline.locator("#marks").get_by_role("link", name="Bob").click()
    assert offline.locator("h1").inner_text().endswith("1 of 8 points")
    text = offline.locator("main").inner_text()
    assert "a total of 13" in text and "well tried" in text and "Hint 1 of 2" in text
    assert "Ann" not in text and "Similar answers" not in text
    screenshot(offline, "grades_learner", full_page=True)
    assert offline.title().startswith("Bob") and offline.said == []
    assert {url.partition(":")[0] for url in offline.asked} == {"file"} and len(offline.asked) == 2


@pytest.fixture
def class_page(tmp_path):
    files = {
        f"Zoë/{FIRST}": RIGHT,
        f"ben/{FIRST}": PARTLY,
        "Ada #1/work.pdf": b"%PDF-1.7",
        f"<img src=x onerror=alert(1)>/{FIRST}": RIGHT,
    }
    return (run(tmp_path, files).out / "index.html").as_uri()


def listed_names(page) -> list[str]:
    return [name[:3] for name in page.locator("#marks tbody tr:visible th a").all_inner_texts()]


def test_the_class_page_sorts_and_searches(class_page, offline):
    offline.goto(class_page)
    assert listed_names(offline) == ["<im", "Ada", "ben", "Zoë"]
    by_points = offline.locator("#marks").get_by_role("button", name="points")
    by_points.click()
    assert listed_names(offline) == ["Ada", "ben", "<im", "Zoë"]
    by_points.press("Enter")
    assert listed_names(offline)[2:] == ["ben", "Ada"]
    offline.get_by_role("searchbox").fill("ZOE")
    assert listed_names(offline) == ["Zoë"] and offline.get_by_role("status").inner_text() == "1 of 4 learners"
    assert offline.said == [] and offline.locator("img").count() == 0
    assert Axe().run(offline).response["violations"] == []


def test_the_class_page_starts_with_the_problems_and_works_without_its_script(class_page, new_context):
    with new_context(offline=True, java_script_enabled=False) as context:
        page = context.new_page()
        page.goto(class_page)
        assert page.locator("h2").first.inner_text() == "Review these first"
        assert "Mean 4.33 and median 5 of 5 points" in page.locator("figcaption").inner_text()
        assert len(listed_names(page)) == 4 and page.locator("input:visible, button").count() == 0
        links = [urljoin(class_page, link.get_attribute("href")) for link in page.locator("a").all()]
        assert all(pathlib.Path(unquote(urlsplit(link).path)).is_file() for link in links)
        assert page.locator("#review li a").all_inner_texts() == ["Ada #1", "work.pdf"]


@pytest.mark.parametrize("scheme", ["light", "dark"])
def test_pages_fit_a_narrow_window_and_print_to_pdf(results, offline, tmp_path, scheme, screenshot):
    long = dataclasses.replace(results.learners[0].papers[0].marks[0].verdict, summary="x" * 300, outcome=Outcome.FAIL)
    paper = results.learners[0].papers[0]
    paper = dataclasses.replace(paper, marks=(dataclasses.replace(paper.marks[0], verdict=long),))
    results = dataclasses.replace(results, learners=(dataclasses.replace(results.learners[0], papers=(paper,)),))
    pages.write(results, tmp_path, Stamps(tmp_path, ""))
    offline.emulate_media(color_scheme=scheme)
    offline.set_viewport_size({"width": 400, "height": 800})
    for path in (tmp_path / "index.html", tmp_path / "learners" / "Ann.html"):
        offline.goto(path.as_uri())
        assert offline.evaluate("document.documentElement.scrollWidth") <= 400
        assert len(offline.pdf()) > 1000
        screenshot(offline, f"grades_{scheme}-{path.stem}", full_page=True)


@pytest.mark.parametrize("scheme", ["light", "dark"])
def test_a_failed_exercise_shows_verdict_picture_misconception_and_hint(offline, tmp_path, scheme, screenshot):
    lesson = Assignment.of("00", [catalogue.lesson("00")], Rules())
    echo, ping = lesson.exercises
    name = "drops_fields"
    failed = run_check(echo, stored_answer(echo, answer_path("wrong", f"{echo.id}/{name}")), seed=7)
    assert failed.misconception == name and failed.trace is not None
    others = [Verdict(ping.id, outcome, "one more") for outcome in (Outcome.PASS, Outcome.UNKNOWN, Outcome.NOT_STARTED)]
    paper = Paper(lesson, (Mark(echo, failed), *(Mark(ping, verdict) for verdict in others)))
    pages.write(Results((Learner("Ann", "", (paper,)),), (lesson,), (), 7), tmp_path, Stamps(tmp_path, ""))
    offline.emulate_media(color_scheme=scheme)
    offline.goto((tmp_path / "learners" / "Ann.html").as_uri())
    section = offline.locator("section").filter(has_text=f"{echo.id}: 0 of")
    text = section.first.text_content()  # This includes the text of collapsed sections.
    assert "FAIL" in text and failed.summary[1:] in text and failed.again in text
    # The card shows text in backticks as code.
    for expected in ("diagnosis", echo.misconceptions[name], echo._ladder(0).hints[0]):
        assert expected.replace("`", "") in text
    picture = section.first.locator("svg").first
    fold = section.first.get_by_text("Diagram of the run", exact=True)
    fold.click()
    assert picture.is_visible() and picture.bounding_box()["height"] > 50
    assert [tag.evaluate(CONTRAST) >= 4.5 for tag in offline.locator(".lab-tag").all()] == [True] * 4
    screenshot(offline, f"grades_{scheme}", full_page=True)
    fold.click()
    assert not picture.is_visible()
    offline.emulate_media(media="print")
    assert picture.is_visible() and offline.said == []
