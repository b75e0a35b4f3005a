"""A reader can use the book in a browser: on a wide screen and on a phone, in both themes, and under a sub-path."""

import re

import pytest
from axe_playwright_python.sync_playwright import Axe
from playwright.sync_api import expect

from labsupport.lessons import catalogue

START = "lessons/00_start_here.html"
RAFT = "lessons/10_raft.html"
PHONE = {"viewport": {"width": 360, "height": 740}, "is_mobile": True, "has_touch": True}
MAX_PAGE_BYTES = 1_000_000
REVEAL_EVERYTHING = """() => {
    document.querySelectorAll(".lab-question label:first-of-type input").forEach(option => option.click());
    document.querySelectorAll("details.hide").forEach(details => (details.open = true));
    return new Promise(resolve => requestAnimationFrame(() => requestAnimationFrame(resolve)));
}"""
LABEL_SIZES = """() => [...document.querySelectorAll("article svg text")]
    .filter(label => label.ownerSVGElement.checkVisibility())
    .map(label => parseFloat(getComputedStyle(label).fontSize) * label.getScreenCTM().a)"""
BROKEN_NAMES = """() => [...document.querySelectorAll(".lab-lanes > b")]
    .filter(name => /^\\w+$/.test(name.textContent))
    .filter(name => name.offsetHeight > 2.5 * parseFloat(getComputedStyle(name).fontSize))
    .map(name => name.textContent)"""
CLIPPED_CODE = """() => [...document.querySelectorAll(".highlight pre")]
    .filter(code => !code.closest(".cell_output"))
    .filter(code => code.scrollWidth > code.clientWidth || code.getBoundingClientRect().right > innerWidth)
    .map(code => code.textContent.slice(0, 60))"""


def test_requests_to_another_host_are_blocked_and_recorded(site, open_page, foreign_requests):
    # The other host is the test's own server under another name.
    url = site.url.replace("127.0.0.1", "localhost")
    fetch = "url => fetch(url, { mode: 'no-cors' }).then(() => 'loaded', () => 'blocked')"
    page = open_page("search.html")
    with page.expect_request(url):
        assert page.evaluate(fetch, url) == "blocked"
    assert set(foreign_requests) == {url}
    foreign_requests.clear()


def test_the_landing_page_shows_the_course_and_leads_through_the_tour_to_the_first_lesson(open_page):
    page = open_page("")
    expect(page.get_by_role("link", name="Try it in your browser")).to_be_in_viewport()
    expect(page.locator(".landing-lessons li").first).to_be_in_viewport()
    expect(page.locator(".lab-recording")).to_be_visible()
    page.get_by_label("Commit without a majority").check()
    page.locator('[data-key="value n1.commit_index"]:visible').click()
    expect(page.locator(".wrote:visible")).to_contain_text("self.commit_index = index")
    expect(page.locator(".landing-lessons li").last).to_contain_text("A write has timed out.")
    page.get_by_role("link", name="Read the tour").click()
    for lesson in catalogue.TOUR:
        page.wait_for_url(f"**/{lesson.notebook}.html")
        page.locator("a.next-page").click()
    expect(page.locator("h1")).to_contain_text("Nodes, messages and failures")


def test_a_prediction_reveals_its_result_and_survives_a_reload(open_page):
    page = open_page(START)
    experiment = page.locator(".tag_awaits-00-lost .cell_output").first
    result = page.locator(".tag_result-of-00-lost td")
    expect(experiment).to_be_hidden()
    expect(result.first).to_be_hidden()

    page.get_by_role("radio", name="about 500").check()
    expect(experiment).to_contain_text("the pinger received a pong in", use_inner_text=True)
    expect(experiment).to_be_visible()
    assert result.all_inner_texts()[:2] == ["about 500", "about 250"]
    expect(page.locator(".tag_result-of-00-two td").first).to_be_hidden()

    page.get_by_role("radio", name="about 250").check()
    page.reload()
    expect(page.get_by_role("radio", name="about 250")).to_be_checked()
    expect(result.first).to_be_visible()
    expect(result.first).to_have_text("✓ about 250")
    expect(page.locator(".tag_all-predictions td", has_text="✓ about 250")).to_have_count(1)


def test_a_prediction_survives_the_rewording_of_its_option(open_page):
    page = open_page(START)
    page.evaluate("localStorage.setItem(`prediction:${location.pathname}:00-twice`, 'always one')")
    page.reload()
    expect(page.get_by_role("radio", name="exactly one, in every run")).to_be_checked()
    expect(page.locator(".tag_result-of-00-twice td").first).to_have_text("exactly one, in every run")


def test_the_subscribers_show_the_cards_that_were_printed_before_the_prediction_and_no_others(open_page):
    page = open_page("lessons/tour/3_publish_subscribe.html")
    cards = page.locator(".lab-card:visible", has_text=re.compile("Process (billing|shipping)"))
    expect(cards).to_have_text([re.compile(r"running\s*subscribed to \S+\s+\S+ Ada$")] * 2)
    page.get_by_role("radio", name="Ken", exact=True).check()
    expect(cards.filter(has_text="Ken")).to_have_count(2)


def test_a_result_can_be_revealed_without_a_prediction(open_page):
    page = open_page(START)
    result = page.locator(".tag_result-of-00-two")
    summarized = page.locator(".tag_all-predictions td:nth-child(3):visible")
    expect(summarized).to_have_count(0)
    result.get_by_role("button", name="show it now").click()
    expect(result.get_by_role("cell", name="it does not accept the write")).to_be_visible()
    expect(summarized).to_have_text(["it does not accept the write"])


def test_the_text_below_a_result_waits_for_the_prediction_but_the_next_section_does_not(open_page):
    page = open_page("lessons/tour/1_why_distributed_systems.html")
    discussion = page.locator("p", has_text="Bob was gone and Cy was about to return")
    expect(discussion).to_have_css("filter", re.compile("blur"))
    expect(page.locator(".book-blurred")).to_have_count(1)
    page.get_by_role("radio", name="yes", exact=True).check()
    expect(discussion).to_have_css("filter", "none")


def test_the_text_below_a_result_shows_after_a_click_or_a_search(open_page):
    page = open_page(START)
    page.evaluate("localStorage.setItem('sphinx_highlight_terms', 'conflicting')")  # The search page does this.
    page.reload()
    expect(page.locator("p", has_text="The last node is healthy")).to_have_css("filter", "none")
    discussion = page.locator("p", has_text="The cluster repaired itself")
    expect(discussion).to_have_css("filter", re.compile("blur"))
    discussion.click()
    expect(discussion).to_have_css("filter", "none")


def test_results_and_diagrams_are_visible_without_scripts(open_page):
    page = open_page(START, java_script_enabled=False)
    expect(page.locator("p", has_text="The last node is healthy")).to_have_css("filter", "none")
    expect(page.locator(".tag_result-of-00-two table")).to_be_visible()
    expect(page.locator(".lab-recording svg").first).to_be_visible()


def test_the_panel_is_a_recording_of_a_real_failover(open_page):
    page = open_page(START)
    recording = page.locator(".lab-recording[data-kind=panel]")
    frame = recording.locator(".lab-frame:visible")
    old_leader = frame.locator("tr", has_text="leader").locator("td").first.inner_text()
    recording.get_by_role("button", name="Next").click()
    expect(frame).to_contain_text(f"A network partition isolates {old_leader}.")
    recording.get_by_role("button", name="Next").click()
    expect(frame.locator("tr", has_text="leader", has_not_text=old_leader).first).to_be_visible()
    expect(page.locator("article")).not_to_contain_text("Click the leader")


@pytest.mark.long
@pytest.mark.parametrize(("kind", "caption"), [("simulation", "Step 2 of"), ("sliders", "loss 0.475")])
def test_other_live_views_are_recordings_with_several_frames(open_page, kind, caption):
    recording = open_page(START).locator(f".lab-recording[data-kind={kind}]")
    recording.get_by_role("slider").press("ArrowRight")
    expect(recording.locator(".lab-frame:visible .lab-frame-caption")).to_contain_text(caption)


@pytest.mark.long
@pytest.mark.parametrize("path", [START, RAFT])
def test_the_diagram_players_are_interactive(open_page, path):
    page = open_page(path)
    page.evaluate(REVEAL_EVERYTHING)
    players = page.locator(".lab-st:has(script)").all()
    assert len(players) >= 3
    for player in players:
        player.get_by_role("button", name="First", exact=True).press("Enter")
        first_event = player.locator(".lab-st-told").inner_text()
        player.get_by_role("button", name="Next", exact=True).click()
        expect(player.locator(".lab-st-told")).not_to_have_text(first_event, use_inner_text=True)


@pytest.mark.long
def test_search_works_on_a_phone(open_page):
    page = open_page("", **PHONE)
    page.locator(".nav-overlay-icon").tap()
    page.get_by_role("textbox", name="Search").fill("two generals")
    page.keyboard.press("Enter")
    page.locator("#search-results a", has_text="The two generals problem").first.tap()
    expect(page.get_by_role("heading", name="The two generals problem")).to_be_in_viewport()


def search(page, query):
    """Type a query into the sidebar, and return the results."""
    page.get_by_role("textbox", name="Search").press_sequentially(query)
    page.keyboard.press("Enter")
    expect(page.get_by_role("heading", name="Search Results")).to_be_visible()
    return page.locator("ul.search > li")


@pytest.mark.parametrize(
    ("query", "heading"),
    [("00.1", "Exercise 00.1"), ("0.1", "Exercise 00.1"), ("exercise 10.2", "Exercise 10.2"), ("t.1", "Task T.1")],
)
def test_search_finds_an_exercise_by_its_id(open_page, query, heading):
    page = open_page("")
    search(page, query).first.get_by_role("link").click()
    expect(page.get_by_role("heading", name=heading).first).to_be_in_viewport()
    expect(page.locator("span.highlighted", has_text=re.compile("^t$", re.IGNORECASE))).to_have_count(0)


def test_search_lists_a_section_once_and_leads_to_a_terms_definition(open_page):
    results = search(open_page(""), "quorum")
    expect(results.filter(has_text="Glossary").locator(".context")).to_contain_text("quorum: The minimum number")
    section = results.locator(f'a[href*="{START}#"]:not([href*="#passage"])').first.inner_text().partition(" > ")[2]
    assert section
    expect(results.locator(f'a[href*="{START}#passage"] ~ .context')).not_to_contain_text(section)


@pytest.mark.parametrize(("query", "count"), [("lease", 0), ("release", 1)])
def test_search_lists_a_heading_only_if_one_of_its_words_begins_with_the_query(open_page, query, count):
    results = search(open_page(""), query)
    expect(results.filter(has_text="Glossary").first).to_be_visible()
    expect(results.get_by_role("link", name="> A release")).to_have_count(count)


def test_a_screenshot_is_no_wider_on_a_phone_than_a_figure(open_page):
    screenshot = open_page("docs/first-week.html", **PHONE).locator('img[src$="review.png"]')
    assert round(screenshot.bounding_box()["width"]) == 800


def test_a_number_that_is_also_an_exercises_id_hides_no_other_result(open_page):
    expect(search(open_page(""), "timeout 0.1").filter(has_text="Consensus with Raft").first).to_be_visible()


@pytest.mark.parametrize("query", ["quorum", "ping", "leader", "retry idempotent"])
def test_a_search_result_opens_the_passage_that_it_previews_and_leaves_the_diagrams_alone(open_page, query):
    page = open_page("")
    errors = []
    page.on("pageerror", lambda error: errors.append(error.message))
    result = search(page, query).filter(has=page.locator(f'a[href*="{START}#passage"]'))
    preview = result.locator(".context").text_content().strip("…")
    result.get_by_role("link").click()
    page.wait_for_url(f"**/{START}#*")
    passage = page.locator(":target")
    expect(passage).to_be_in_viewport()
    expect(passage.locator(".highlighted").first).to_be_visible()
    assert preview.partition(": ")[0] in passage.text_content()
    expect(page.locator(":is(svg, style, .cell_output) .highlighted")).to_have_count(0)
    assert errors == []


@pytest.mark.parametrize("lesson", catalogue.TOUR, ids=lambda lesson: lesson.number)
def test_a_recording_of_the_tour_ends_with_its_ticks_and_can_be_read_on_a_phone(open_page, lesson):
    page = open_page(f"lessons/{lesson.notebook}.html", **PHONE)
    page.evaluate(REVEAL_EVERYTHING)
    recording = page.locator(".lab-recording[data-kind=panel]")
    expect(recording.locator(".lab-met:visible")).to_have_count(0)
    recording.get_by_role("button", name="Last").tap()
    expect(recording.locator(".lab-met:visible").first).to_be_visible()
    expect(recording.locator(".lab-challenge:not(.lab-met):visible")).to_have_count(0)

    width = PHONE["viewport"]["width"]
    for part in page.locator(".cell_output :is(.lab-box, svg[role=img]):visible").all():
        assert part.bounding_box()["x"] + part.bounding_box()["width"] <= width
    assert min(page.evaluate(LABEL_SIZES)) >= 10
    assert page.evaluate(BROKEN_NAMES) == []
    assert page.evaluate("document.documentElement.scrollWidth") <= width

    page.set_viewport_size({"width": 1440, "height": 1000})
    expect(page.locator(".lab-narrow:visible")).to_have_count(0)
    expect(recording.locator(".lab-wide:visible")).to_have_count(1)


def test_a_definition_of_the_glossary_has_the_width_of_a_phone(open_page):
    definition = open_page("lessons/CONCEPTS.html", **PHONE).locator("td:nth-child(2)").first
    assert definition.bounding_box()["width"] > 0.85 * PHONE["viewport"]["width"]


@pytest.mark.long
def test_the_theme_switch_also_changes_the_diagrams(open_page):
    page = open_page(START, color_scheme="light")
    expect(page.locator("body")).to_have_attribute("data-jp-theme-light", "true")
    page.locator(".theme-toggle:visible").click()
    expect(page.locator("body")).to_have_attribute("data-jp-theme-light", "false")
    expect(page.locator(".lab-st").first).to_have_css("color", "rgb(220, 222, 225)")


@pytest.mark.long
@pytest.mark.parametrize(
    "path",
    [
        "index.html",
        START,
        RAFT,
        "lessons/CONCEPTS.html",
        "docs/api.html",
        "docs/api/services.html",
        "docs/api/lesson-18.html",
    ],
)
def test_a_page_is_small_and_fits_every_screen(site, open_page, path):
    site.served.clear()
    page = open_page(path)
    assert site.folder / path in site.served
    assert sum(file.stat().st_size for file in set(site.served)) < MAX_PAGE_BYTES

    page.evaluate(REVEAL_EVERYTHING)
    for width in (1440, 1100, 800, 360):
        page.set_viewport_size({"width": width, "height": 800})
        page.wait_for_function("() => document.documentElement.scrollWidth <= innerWidth")
        assert page.evaluate(CLIPPED_CODE) == [], width


@pytest.mark.long
@pytest.mark.parametrize(
    ("path", "options"),
    [
        ("index.html", {"color_scheme": "light"}),
        ("index.html", {"color_scheme": "dark", **PHONE}),
        (START, {"color_scheme": "light", **PHONE}),
        (START, {"color_scheme": "dark"}),
        ("docs/teaching.html", {"color_scheme": "light"}),
        ("docs/teaching.html", {"color_scheme": "dark", **PHONE}),
    ],
)
def test_the_accessibility_scan_finds_no_serious_violation(open_page, path, options):
    page = open_page(path, **options)
    page.evaluate(REVEAL_EVERYTHING)
    violations = Axe().run(page).response["violations"]
    serious = [violation for violation in violations if violation["impact"] in ("serious", "critical")]
    assert [(violation["id"], violation["nodes"][0]["html"][:200]) for violation in serious] == []


def test_the_page_on_teaching_leads_to_the_outlines_and_the_sidebar_shows_their_entry(open_page):
    page = open_page("docs/teaching.html")
    page.locator("article").get_by_role("link", name="Lesson outlines").click()
    expect(page.locator(".sidebar-tree .current-page > a", has_text="Lesson outlines")).to_be_in_viewport()
