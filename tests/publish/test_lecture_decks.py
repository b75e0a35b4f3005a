"""A deck works in a browser that has no network, and its slides fit a projector."""

import pytest
from nbformat.v4 import new_code_cell, new_markdown_cell, new_notebook
from playwright.sync_api import expect

from labsupport.instructor.lectures import deck
from labsupport.instructor.lectures.scripts import Scripts
from tests.publish.site.conftest import WAIT_MS, chromium  # noqa: F401
from tests.publish.test_lectures import PART_I, lecture_of, solved
from tests.support import given

SCRIPTS = Scripts()
FONT_SIZES_PX = """Reveal.getSlides().map(slide =>
    [slide.querySelector("h1, h2").textContent, parseFloat(getComputedStyle(slide).fontSize)])"""


@pytest.fixture
def show(chromium, tmp_path):  # noqa: F811
    problems = []

    def open_deck(lesson):
        path = tmp_path / "lecture.slides.html"
        path.write_text(deck.html(lecture_of(lesson)[0], given.ROOT / "lectures" / "lecture.ipynb", SCRIPTS), "utf-8")
        page = context.new_page()
        page.goto(path.as_uri())
        page.wait_for_function("Reveal.isReady()")
        return page

    with chromium.new_context(viewport={"width": 1280, "height": 720}, offline=True) as context:
        context.set_default_timeout(WAIT_MS)
        context.on("requestfailed", lambda request: problems.append(request.url))
        context.on("weberror", lambda event: problems.append(event.error))
        yield open_deck
    assert problems == []


@pytest.mark.parametrize("number", PART_I)
def test_every_slide_fits_in_a_legible_size(number, show):
    assert [title for title, size in show(solved(number)).evaluate(FONT_SIZES_PX) if size < 22] == []


def test_only_the_speaker_sees_an_answer_before_it_is_revealed_on_the_polls_slide(show):
    metadata = {"poll": {"answer": ["yes"], "reason": "No replica had it."}, "slideshow": {"slide_type": "fragment"}}
    cells = [new_markdown_cell("# Title"), new_code_cell('predict("p", "Lost?", ["yes", "no"])', metadata=metadata)]
    page = show(new_notebook(cells=cells))
    page.keyboard.press("ArrowRight")
    expect(page.locator(".slides").get_by_text("Lost?")).to_be_visible()
    expect(page.locator(".slides").get_by_text("No replica had it.")).to_be_hidden()
    with page.expect_popup() as speaker:
        page.keyboard.press("s")
    expect(speaker.value.locator(".speaker-controls-notes")).to_contain_text("Key: ")
    page.keyboard.press("ArrowRight")
    for text in ("Lost?", "No replica had it."):
        expect(page.locator(".slides").get_by_text(text)).to_be_visible()


def test_a_lecturers_long_cell_fits_with_its_formula(show):
    source = "A paragraph.\n\n" * 25 + "$R + W > N$"
    cells = [new_markdown_cell("# Title"), new_markdown_cell(source, metadata={"slideshow": {"slide_type": "slide"}})]
    page = show(new_notebook(cells=cells))
    page.keyboard.press("ArrowRight")
    expect(page.locator(".slides mjx-container > svg")).to_be_in_viewport(ratio=0.9)


def test_a_long_fragment_shrinks_no_more_than_the_same_text_on_a_slide(show):
    def size_px(slide_type):
        cell = new_markdown_cell("A paragraph.\n\n" * 11, metadata={"slideshow": {"slide_type": slide_type}})
        heading = new_markdown_cell("## Heading", metadata={"slideshow": {"slide_type": "slide"}})
        page = show(new_notebook(cells=[new_markdown_cell("# Title"), heading, cell]))
        return page.evaluate(FONT_SIZES_PX)[-1][1]

    assert size_px("fragment") == size_px("slide") < 33
