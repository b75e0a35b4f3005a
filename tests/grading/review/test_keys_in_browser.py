"""In Chromium, Alt+U takes back one save, and no key that is pressed during a save is lost."""

import contextlib
import csv

import pytest
from playwright.sync_api import expect

from tests.grading.downloads import FIRST, PARTLY, notebook, run
from tests.grading.review.serving import served
from tests.grading.review.test_in_browser import enter, follow, page  # noqa: F401 - `page` is a fixture.

FILES = {f"Ada/{FIRST}": PARTLY, f"Bo/{FIRST}": PARTLY, f"Cy/{FIRST}": notebook(first_answer="WRONG_ANSWER_B")}


@pytest.fixture
def out(tmp_path):
    return run(tmp_path, FILES).out


@pytest.fixture
def group(out, page):  # noqa: F811
    """Return the page of the first group, in which Ada and Bo are selected."""
    with served(out) as (url, _):
        page.goto(url + "exercises")
        enter(page, then="00.1")
        yield page


def lines(out):
    return (out / "changes.csv").read_text().splitlines()[1:]


@contextlib.contextmanager
def slow_save(page):  # noqa: F811
    """Press Enter, and let the request reach the server only after the block."""
    page.evaluate("""() => {
        const plain = fetch;
        const gate = new Promise(resolve => { window.release = resolve; });
        window.fetch = (...request) => gate.then(() => plain(...request));
    }""")
    page.keyboard.press("Enter")
    yield
    page.evaluate("release()")


def test_a_second_alt_u_restores_nothing(out, group):
    enter(group, "1", then="00.1")
    enter(group, key="Alt+u", then="00.1")
    group.keyboard.press("Alt+u")
    expect(group.locator("#notice")).to_contain_text("Remove earlier ones under Decisions")
    assert not lines(out)
    follow(group, group.get_by_role("button", name="Redo"), then="00.1")
    assert len(lines(out)) == 2
    enter(group, key="Alt+u", then="00.1")
    assert not lines(out)


def test_keys_that_are_pressed_during_a_save_reach_the_next_page_unsaved(out, group):
    group.keyboard.type("1")
    with slow_save(group):
        group.keyboard.type("0.5")
        group.keyboard.press("Tab")
        group.keyboard.type("Too lo")
    expect(group.locator("#selected")).to_have_text("1")
    group.keyboard.type("ng")
    expect(group.locator("#unsaved")).to_be_hidden()
    assert len(lines(out)) == 2
    with slow_save(group):
        group.keyboard.type("2\n")
    expect(group.locator("#notice")).to_contain_text("You typed “2” during the save, and that was not entered.")
    assert lines(out)[2] == "Cy,00.1,v1,0.5,,,,Too long"


def test_a_comment_that_is_typed_ahead_without_a_mark_stays_a_comment(group):
    group.keyboard.type("1")
    with slow_save(group):
        group.keyboard.press("Tab")
        group.keyboard.type("2 cases fail")
    expect(group.get_by_label("Comment")).to_have_value("2 cases fail")
    expect(group.get_by_label("Mark for each answer")).to_have_value("")


def test_an_enter_that_was_typed_ahead_marks_no_unseen_answer(out, group):
    group.keyboard.type("1")
    with slow_save(group):
        group.keyboard.type("2\n")
    expect(group.locator("#notice")).to_contain_text("not saved yet")
    expect(group.get_by_label("Mark for each answer")).to_have_value("2")
    assert len(lines(out)) == 2


def test_a_group_keeps_its_marks_until_they_are_removed(out, group):
    address = group.url
    enter(group, "1", then="00.1")
    group.go_back()
    expect(group.get_by_label("Mark for each answer")).to_have_value("")
    expect(group.locator("main")).to_contain_text("mark 1")
    group.goto(address)
    enter(group, "", "Nearly", then="00.1")
    assert lines(out) == ["Ada,00.1,v1,1,,,,Nearly", "Bo,00.1,v1,1,,,,Nearly"]
    group.goto(address)
    follow(group, group.get_by_role("button", name="Remove marks"), then="00.1")
    assert lines(out) == ["Ada,00.1,v1,,,,,Nearly", "Bo,00.1,v1,,,,,Nearly"]


def test_a_reopened_group_spreads_neither_its_mark_nor_its_comment(out, group):
    address = group.url
    enter(group, "1", "Nearly", then="00.1")
    enter(group, "0.5", "Too long", then="Answers by mistake")
    group.goto(address)
    expect(group.get_by_label("Comment")).to_have_value("Nearly")
    group.get_by_role("checkbox", name="Cy").check()
    expect(group.get_by_label("Comment")).to_have_value("")
    group.get_by_label("Comment").focus()
    enter(group, "See the forum.", then="Answers by mistake")
    rows = csv.DictReader((out / "changes.csv").read_text("utf-8-sig").splitlines(keepends=True))
    assert [(row["mark"], row["comment"]) for row in rows] == [
        ("1", "Nearly\nSee the forum."),
        ("1", "Nearly\nSee the forum."),
        ("0.5", "Too long\nSee the forum."),
    ]


def test_select_all_includes_the_answers_that_are_not_pending(group):
    group.locator("[form=group]").first.uncheck()
    group.locator("[form=group]").first.evaluate("box => delete box.dataset.pending")
    group.get_by_role("button", name="Select all", exact=True).click()
    expect(group.locator("[form=group]:not(:checked)")).to_have_count(0)


def test_a_second_click_on_remove_takes_no_other_value(out, group):
    enter(group, "1", then="00.1")
    follow(group, group.get_by_role("link", name="Decisions"), then="Decisions")
    box = group.get_by_role("button", name="Remove").first.bounding_box()
    for _ in range(2):
        group.mouse.click(box["x"] + box["width"] / 2, box["y"] + box["height"] / 2)
        expect(group.locator(".removed")).to_contain_text("mark 1")
        expect(group.locator("body")).not_to_have_attribute("aria-busy", "true")
    assert lines(out) == ["Ada,00.1,v1,1,,,,"]
    follow(group, group.get_by_role("button", name="Undo"), then="Decisions")
    assert len(lines(out)) == 2


def test_the_link_to_a_draft_has_no_token_and_a_huge_comment_is_explained(group):
    group.keyboard.type("1")
    follow(group, group.get_by_role("link", name="Exercises"), then="Answers by mistake")
    assert group.locator("#unsaved a").get_attribute("href").startswith("exercise?")
    follow(group, group.locator("#unsaved a"), then="00.1")
    group.get_by_label("Comment").evaluate("field => { field.hidden = true; field.value = '€'.repeat(1_200_000); }")
    group.keyboard.press("Enter")
    expect(group.get_by_role("alert")).to_contain_text("too long")
    expect(group.get_by_label("Mark for each answer")).to_be_focused()
