"""A blank written answer goes to the queue if the learner added or edited any cell. All cells are model-written."""

import json
import re
import shutil

import nbformat
import pytest
from markupsafe import Markup

from tests.grading.review.serving import fields, request, served
from tests.grading.review.test_prose import pasted, picture
from tests.questions.authoring import (
    MAJORITY,
    MAJORITY_TESTS,
    NAME,
    answered,
    code,
    grade,
    labsupport,
    save,
    solution,
    text,
)

MINE = "Retries add load."
WHY = "Why do clients back off?"


def named(name, cell):
    return nbformat.from_dict(cell | {"id": name})


def insert(cell, above):
    return lambda cells: cells.insert([one.id for one in cells].index(above), cell)


def edit(name, source):
    return lambda cells: next(one for one in cells if one.id == name).update(source=source)


ALL = ["60.2", "60.3", "60.4"]
# Each learner's edits, and the written questions that then need a mark. The last three cells are questions.
LEARNERS = {
    "code below": ([insert(code(f"# {MINE}"), "when")], ALL),
    "text above": ([insert(text(MINE), "why")], ALL),
    "above the question": ([insert(text(MINE), "question")], ALL),
    "above a code answer": ([edit("60-1", MAJORITY), insert(code(f"# {MINE}"), "60-1")], ALL),
    "in the question": ([edit("question", f"{WHY}\n\n{MINE}")], ALL),
    "over the question": ([edit("question", MINE)], ALL),
    "code at the end": ([lambda cells: cells.append(code(MINE))], ALL),
    "between two questions": ([edit("why", "First"), insert(text(MINE), "when")], ALL),
    "next answer": ([edit("when", f"When?\n{MINE}")], ["60.3"]),
    "blank": ([], []),
    "empty cells": ([insert(code(""), "why"), insert(text("\n"), "when")], []),
    "copy of the question": ([insert(text(WHY), "why")], []),
    "other spacing": ([edit("question", f"{WHY} \r\n")], []),
    "code answer": ([edit("60-1", MAJORITY), lambda cells: cells.append(code(MAJORITY))], []),
    "code answer in a new cell": ([insert(code(MAJORITY), "60-1")], []),
}


@pytest.fixture(scope="module")
def course(tmp_path_factory):
    folder = tmp_path_factory.mktemp("our-course")
    prompts = {"why": "", "when": "When?\n", "how": "How?\n"}
    questions = [named(name, text(prompt + solution("Ours"), "points-2")) for name, prompt in prompts.items()]
    cells = [named("60-1", code(MAJORITY)), MAJORITY_TESTS, named("question", text(WHY)), *questions]
    save(folder / "solutions" / NAME, cells)
    labsupport("release", "--extra", folder)
    return folder


def submit(folder, course, learners):
    for name, edits in learners.items():
        cells = answered(course / "lessons" / NAME, {})
        for change in edits:
            change(cells)
        save(folder / "class" / name / NAME, cells)


def to_mark(results):
    return {name: [key for key, one in own.items() if one["verdict"] == "unknown"] for name, own in results.items()}


def test_the_review_shows_the_cell_and_only_such_learners_are_queued(course, tmp_path):
    submit(tmp_path, course, {name: edits for name, (edits, _) in LEARNERS.items()})
    assert to_mark(grade(tmp_path, course, status=1)) == {name: queued for name, (_, queued) in LEARNERS.items()}
    with served(tmp_path / "out") as (url, _):
        for name, (_, queued) in LEARNERS.items():
            for question in queued:
                page = request(f"{url}answer?learner={name.replace(' ', '+')}&assignment=60&exercise={question}+v1")[1]
                assert MINE in Markup(page).striptags(), name


def test_a_notebook_without_cell_ids_gets_a_final_zero_only_if_it_is_untouched(course, tmp_path):
    def without_ids(cells):
        for cell in cells:
            del cell["id"]

    learners = {"blank": [], "one answer": [edit("when", MINE)], "no cell": [list.pop]}
    submit(tmp_path, course, {name: [*edits, without_ids] for name, edits in learners.items()})
    assert to_mark(grade(tmp_path, course, status=1)) == {"blank": [], "one answer": ALL, "no cell": ["60.4"]}
    pages = (tmp_path / "out" / "learners").iterdir()
    assert sum("its cell is missing" in page.read_text("utf-8") for page in pages) == 1


def test_a_misplaced_cell_keeps_its_type_and_its_pictures(course, tmp_path):
    in_colab = text(f"![](data:image/png;base64,{picture('teal', (300, 300), 'BMP')})\n\n{MINE}")
    cells = [nbformat.from_dict(pasted(picture("navy"))), in_colab, nbformat.v4.new_raw_cell("a\n  *b*")]
    submit(tmp_path, course, {"ada": [insert(cell, "why") for cell in cells]})
    grade(tmp_path, course, status=1)
    with served(tmp_path / "out") as (url, _):
        page = request(f"{url}answer?learner=ada&assignment=60&exercise=60.2+v1")[1]
    assert page.count('<img src="data:image/webp') == 2
    assert f"<p>{MINE}</p>" in page and "<pre>a\n  *b*</pre>" in page


def test_text_below_a_question_without_points_may_answer_the_next_one(tmp_path):
    course = tmp_path / "ours"
    survey = named("survey", text(f"How long did this take?\n{solution('An hour')}"))
    save(course / "solutions" / NAME, [survey, named("why", text(f"{WHY}\n{solution('Ours')}", "points-2"))])
    labsupport("release", "--extra", course)
    submit(tmp_path, course, {"ada": [insert(text(MINE), "why")], "ben": [edit("survey", "Two hours")]})
    assert to_mark(grade(tmp_path, course, status=1)) == {"ada": ["60.1"], "ben": []}


def test_the_setup_cell_does_not_separate_a_question_from_its_placeholder(tmp_path):
    course = tmp_path / "ours"
    cells = [named("question", text(f"# Quiz\n{WHY}")), named("why", text(solution("Ours"), "points-2"))]
    save(course / "solutions" / NAME, cells)
    labsupport("release", "--extra", course)
    submit(tmp_path, course, {"ada": [edit("question", f"# Quiz\n{WHY}\n{MINE}")], "ben": []})
    assert to_mark(grade(tmp_path, course, status=1)) == {"ada": ["60.1"], "ben": []}


def test_only_answers_with_the_same_added_cells_are_selected_together(course, tmp_path):
    handed_out = edit("question", "Why would a client wait before it retries?")
    pointer = edit("why", "See above.")
    learners = {
        "ada": [handed_out],
        "ben": [handed_out, insert(code(""), "why")],
        "cy": [pointer, insert(text(MINE), "why")],
        "di": [pointer, insert(text("To save power."), "why")],
        "ed": [pointer, insert(text(MINE), "why")],
    }
    submit(tmp_path, course, learners)
    grade(tmp_path, course, status=1)
    with served(tmp_path / "out") as (url, _):
        pages = [
            request(f"{url}exercise?assignment=60&exercise=60.2&learner={name}")[1] for name in ("ada", "cy", "di")
        ]
    selected = [re.findall(r" checked[^>]*>\s*<b>(\w+)", page) for page in pages]
    assert selected == [["ada", "ben"], ["cy", "ed"], ["di"]]


def test_an_earlier_releases_zero_stays_until_its_final_mark_is_removed(course, tmp_path):
    out = tmp_path / "out"
    submit(tmp_path, course, {"ada": [insert(text(MINE), "why")]})
    grade(tmp_path, course, status=1)
    # This makes the migrated ledger of a release that has exported the 0.
    ledger = json.loads((out / "record/ledger.json").read_text())
    ledger["rows"]["ada"]["60"] |= {"shown": "0 of 7", "exported": [[0, 7]], "is_unchecked": True}
    (out / "record/ledger.json").write_text(json.dumps(ledger))
    printed = labsupport("grade", "--out", out)
    assert "No mark has changed." in printed and "remove in the review: ada, 60" in printed
    marks = {"mark-60.2 v1": "1.5", "mark-60.3 v1": "0", "mark-60.4 v1": "0", "mark": ""}
    with served(out) as (url, _):
        page = request(f"{url}mark?learner=ada&assignment=60")[1]
        assert MINE in page and request(f"{url}mark", fields(page) | marks)[0] == 200
    assert "1.5 of 7" in labsupport("grade", "--out", out)
    assert MINE in (out / "learners" / "ada.html").read_text("utf-8")


def test_a_second_copy_with_only_an_added_cell_is_read(course, tmp_path):
    submit(tmp_path, course, {"ada": [insert(text(MINE), "why")]})
    folder = tmp_path / "class" / "ada"
    (folder / NAME).rename(folder / "mine.ipynb")
    submit(tmp_path, course, {"ada": [], "ben": []})
    assert to_mark(grade(tmp_path, course, status=1)) == {"ada": ALL, "ben": []}
    shutil.copy(folder / "mine.ipynb", tmp_path / "class" / "ben")
    assert to_mark(grade(tmp_path, course, status=1)) == {"ada": ALL, "ben": ALL}


def test_the_review_shows_the_cell_of_a_resubmission_that_does_not_count_yet(course, tmp_path):
    submit(tmp_path, course, {"ada": [edit("60-1", MAJORITY)]})
    grade(tmp_path, course, status=1)
    submit(tmp_path, course, {"ada": [insert(text(MINE), "why")]})
    assert grade(tmp_path, course, status=1)["ada"]["60.1"]["points"] == 1
    with served(tmp_path / "out") as (url, _):
        assert MINE in request(f"{url}mark?learner=ada&assignment=60")[1]


@pytest.mark.parametrize("own", [[], [edit("why", "See my calculation.")]], ids=["blank", "filled in"])
def test_a_resubmission_is_asked_about_only_if_an_added_cell_differs(course, tmp_path, own):
    submit(tmp_path, course, {"ada": [*own, insert(code("first_try = 1"), "why")]})
    grade(tmp_path, course, status=1)
    with served(tmp_path / "out") as (url, _):
        form = fields(request(f"{url}mark?learner=ada&assignment=60")[1])
        assert request(f"{url}mark", form | {"mark-60.2 v1": "1", "mark-60.3 v1": "0", "mark-60.4 v1": "0"})[0] == 200
    submit(tmp_path, course, {"ada": [*own, insert(code("first_try = 1"), "why"), insert(code(""), "why")]})
    assert grade(tmp_path, course)["ada"]["60.2"]["points"] == 1
    submit(tmp_path, course, {"ada": [*own, insert(code("second_try = 2"), "why")]})
    grade(tmp_path, course, status=1)
    with served(tmp_path / "out") as (url, _):
        page = request(f"{url}mark?learner=ada&assignment=60")[1]
    assert "first_try" in page and "second_try" in page


def test_the_learners_page_shows_the_answer_as_the_review_does(course, tmp_path):
    active = '<script>alert(1)</script> <img src="http://127.0.0.1:1/a"> ![b](http://127.0.0.1:1/b) [c](/c)'
    drawing = nbformat.from_dict(pasted(picture("navy")))
    edits = [edit("why", f"**Load** {active}"), edit("question", f"{WHY} {active}"), insert(drawing, "why")]
    submit(tmp_path, course, {"ada": [*edits, insert(code(active), "60-1")], "ben": [edit("why", MINE)]})
    grade(tmp_path, course, status=1)
    page = (tmp_path / "out" / "learners" / "ada.html").read_text("utf-8")
    answer = re.search(r'<div class="written-answer">.*?\n</div>', page, re.DOTALL)[0]
    with served(tmp_path / "out") as (url, _):
        assert answer in request(f"{url}answer?learner=ada&assignment=60&exercise=60.2+v1")[1]
    assert "<strong>Load</strong>" in answer and "<ins> &lt;script&gt;" in answer
    assert set(re.findall(r"<(?:script|a |img src=.[^;]*)", answer)) == {'<img src="data:image/webp'}
    assert "default-src 'none'" in page and "img-src data:" in page


def test_the_learners_page_has_each_picture_once_and_the_review_has_it_beside_each_answer(course, tmp_path):
    above, between, below = (nbformat.from_dict(pasted(picture(color))) for color in ("navy", "teal", "olive"))
    edits = [insert(above, "question"), insert(between, "how"), lambda cells: cells.append(below)]
    submit(tmp_path, course, {"ada": [*edits, insert(code("scratch_work"), "60-1")]})
    grade(tmp_path, course, status=1)
    page = (tmp_path / "out" / "learners" / "ada.html").read_text("utf-8")
    answers = page.split('<div class="written-answer">')[1:]
    pictures = [re.findall(r'<img src="(.*?)"', answer) for answer in answers]
    assert [len(own) for own in pictures] == [1, 1, 1] and len({own[0] for own in pictures}) == 3
    assert all("scratch_work" in answer for answer in answers)
    with served(tmp_path / "out") as (url, _):
        assert request(f"{url}mark?learner=ada&assignment=60")[1].count('<img src="data:image/webp') == 9


def test_the_learners_page_gives_no_zero_for_an_unmarked_answer_or_an_excuse(course, tmp_path):
    submit(tmp_path, course, {"ada": [edit("60-1", MAJORITY), edit("why", MINE)]})
    grade(tmp_path, course, status=1)
    with served(tmp_path / "out") as (url, _):

        def headings(typed=None):
            if typed:
                form = fields(request(f"{url}mark?learner=ada&assignment=60")[1])
                assert request(f"{url}mark", form | typed)[0] == 200
            return set(re.findall(r"<h[123]>(.*)</h", request(f"{url}feedback?learner=ada&assignment=60")[1]))

        assert {"ada: 1 of 7 points so far", "60.2: not marked yet, out of 2 points"} <= headings()
        assert {"ada: excused", "60.2: does not count"} <= headings({"excused": "on"})
        assert {"ada: 1 of 7 points", "60.2: 0 of 2 points"} <= headings({"excused": "", "mark-60.2 v1": "0"})


def test_pack_promises_no_mark_for_a_blank_cell(course, tmp_path):
    edition = tmp_path / "edition"
    labsupport("release", "--extra", course, "--for-learners", edition, "--lessons", "60")
    submit(tmp_path, course, {"ada": [edit("60-1", MAJORITY), insert(text(MINE), "why"), insert(text(MINE), "how")]})
    shutil.copy(tmp_path / "class" / "ada" / NAME, edition / "lessons")
    printed = labsupport("pack", "60", cwd=edition)
    assert "60.2 Written answer: no answer (the cell has not been filled in)" in printed
    assert "60.3 Written answer: for your instructor to mark" in printed
