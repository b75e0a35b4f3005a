"""Every word that a learner types is shown beside each written answer, and nothing else is. All are model-written."""

import base64
import json
import random

import pytest
from markupsafe import Markup
from nbformat.v4 import new_code_cell, new_markdown_cell, new_raw_cell

from labsupport.checks.exercise import Lesson
from labsupport.documents.conversion import TEXT_STUB, WRITTEN_ANSWER
from labsupport.instructor.grading.reports import pages
from labsupport.lessons import catalogue
from labsupport.submissions import added_cells, notebooks, pack, written
from labsupport.submissions.assemble import Pristine
from labsupport.submissions.contents import FileRequest
from labsupport.submissions.reader import Reader
from labsupport.submissions.written_cells import Shrinker
from labsupport.workspace import merge
from tests.grading.review.test_prose import pasted, picture
from tests.questions.authoring import NAME, labsupport, save, solution, text

QUESTIONS = ("why", "when", "how")


def placeholder(name):
    return new_markdown_cell(TEXT_STUB, metadata={"tags": [WRITTEN_ANSWER]}) | {"id": name}


GIVEN = [
    new_markdown_cell("# Quiz\nWhy?") | {"id": "title"},
    placeholder("why"),
    placeholder("when"),
    new_code_cell("nodes = 5") | {"id": "given"},
    new_markdown_cell("How?") | {"id": "question"},
    placeholder("how"),
]


def parsed(cells):
    return notebooks.parse(json.dumps({"nbformat": 4, "cells": cells}).encode())


def answers(cells):
    given = parsed(GIVEN)
    pristine = Pristine(Lesson("Quiz", "60_quiz", ()), tuple(given.cells), {}, {}, given.prose)
    found, added = written.read_written(pristine, parsed(cells), (), Shrinker())
    return {one.cell: one.with_added(added) for one in found}


def shown(answer):
    return Markup(pages.environment().filters["written"](answer)).striptags()


@pytest.mark.parametrize("seed", range(60))
def test_each_typed_word_is_beside_every_answer_unless_it_is_in_another_questions_cell(seed):
    generator = random.Random(seed)
    cells = [dict(cell) for cell in GIVEN]
    owners = {}
    for word in (f"word{number}x" for number in range(generator.randint(1, 5))):
        if generator.random() < 0.5:
            cell = generator.choice([new_code_cell, new_markdown_cell, new_raw_cell])(word)
            cells.insert(generator.randint(0, len(cells)), cell)
        else:
            cell = generator.choice(cells)
            cell["source"] += f" {word}"
        owners[word] = cell["id"] if cell["id"] in QUESTIONS else None
    if generator.random() < 0.3:
        generator.shuffle(cells)
    has_ids = generator.random() < 0.8
    for name, answer in answers([cell if has_ids else cell | {"id": ""} for cell in cells]).items():
        expected = {word for word, owner in owners.items() if owner in (None, name) or not has_ids}
        assert {word for word in owners if word in shown(answer)} == expected


def test_two_answers_are_the_same_only_with_the_same_added_cells():
    def digest(*above, below=()):
        return answers([*GIVEN[:-1], *above, GIVEN[-1] | {"source": "See my other cell."}, *below])["how"].digest

    long = "x" * written.MAX_LENGTH
    cells = [new_code_cell("1"), new_code_cell("2"), new_raw_cell("1"), new_code_cell(f"{long}1")]
    cells += [new_code_cell(f"{long}2"), pasted(picture("red")), pasted(picture("blue"))]
    digests = [digest(), digest(below=cells[:1]), *map(digest, cells)]
    assert len(set(digests)) == len(digests)
    assert digest(new_code_cell(""), new_code_cell("1\n")) == digest(new_code_cell("1"))
    other_answer = [GIVEN[0], GIVEN[1] | {"source": "Mine"}, *GIVEN[2:]]
    assert answers(other_answer)["how"].digest == answers(GIVEN)["how"].digest


@pytest.mark.parametrize(("count", "length"), [(5000, 10), (30, 30_000)])
def test_a_flood_of_cells_is_cut_with_a_notice(count, length):
    answer = answers([*GIVEN, *(new_code_cell(f"{number:x<{length}}") for number in range(count))])["why"]
    assert len(answer.added) <= written.MAX_ADDED_CELLS + 1 and answer.added[-1].cell.text == written.CUT.strip()
    assert sum(len(one.cell.text) for one in answer.added) < 2 * written.MAX_ADDED_LENGTH


@pytest.mark.parametrize("selection", [["--lessons", "60,03,09"], ["--term", "docs/terms/10-weeks.toml"]])
def test_what_an_edition_changes_is_no_edit(tmp_path, selection):
    course = tmp_path / "ours"
    link = "Recall [lesson 04](04_nats.ipynb).\n\nNext: [05 · Kafka](05_kafka.ipynb)."
    save(course / "solutions" / NAME, [text(f"Why?\n{solution('Ours')}", "points-2"), text(link)])
    labsupport("release", "--extra", course)
    labsupport("release", "--extra", course, "--for-learners", tmp_path / "edition", *selection)
    compared = 0
    for path in (tmp_path / "edition" / "lessons").rglob("*.ipynb"):
        name = path.relative_to(tmp_path / "edition")
        original = course / name if path.name == NAME else catalogue.SOLUTIONS.parent / name
        given = notebooks.parse(original.read_bytes())
        pristine = Pristine(Lesson("", "", ()), tuple(given.cells), {}, {}, given.prose)
        submitted = notebooks.parse(path.read_bytes()).in_order
        assert list(added_cells.added_or_edited(pristine, submitted, ())) == [], name
        compared += given.in_order != submitted
    assert compared > 2


def test_an_answer_in_a_code_cell_without_its_tags_is_shown():
    cells = [*GIVEN[:-1], new_code_cell("print('mine')") | {"id": "how"}]
    assert answers(cells)["how"].text == "print('mine')"


def test_an_overwritten_cell_stays_in_one_piece_and_a_small_edit_is_marked():
    def edited(source):
        return pages.environment().filters["written"](answers([GIVEN[0] | {"source": source}, *GIVEN[1:]])["why"])

    assert "<ins>A node is spare</ins>" in edited("A node is spare")
    assert "Why?<ins> A node is spare</ins>" in edited("# Quiz\nWhy? A node is spare")


@pytest.mark.parametrize("position", range(len(GIVEN) + 1))
@pytest.mark.parametrize("typed", ["", " \r\n", "\n\nmy answer", "\n\n```\nmy answer\n```"])
@pytest.mark.parametrize("line", [4, 100], ids=["in the diff", "at the end"])
def test_the_note_on_a_changed_starter_is_the_learners_only_if_they_wrote_in_it(position, typed, line):
    note = merge._correction("limit = 1", new_code_cell("limit = 2  # ```"), new_code_cell("mine"), True)
    note["source"].insert(line, typed)
    found = answers([*GIVEN[:position], note, *GIVEN[position:]]).values()
    assert all(bool(one.text or one.added) == bool(typed.strip()) for one in found)


@pytest.mark.parametrize(
    "link", ["![a](figs/my%20plan.png)", "![a](<./figs/my plan.png>)", '<img src="figs/my plan.png">']
)
def test_a_packed_picture_is_shown_and_tells_answers_and_versions_apart(tmp_path, link):
    given = parsed([*GIVEN, new_code_cell("pass", metadata={"tags": ["exercise"]}) | {"id": "x-60-1"}])
    pristine = Pristine.of_cells(Lesson("Quiz", "60_quiz", ()), given.cells, given.prose)
    cells = [GIVEN[0], placeholder("why") | {"source": f"See {link}"}, *GIVEN[2:]]
    notebook = json.dumps({"nbformat": 4, "cells": cells}).encode()

    def read(color):
        files = {"week/60_quiz.ipynb": notebook, "week/figs/my plan.png": base64.b64decode(picture(color))}
        (tmp_path / "work.zip").write_bytes(pack._zipped(files))
        with open(tmp_path / "work.zip", "rb") as file:
            [found] = Reader([pristine]).read(FileRequest(file.name, "work.zip"), file).notebooks
        return found

    red, blue = read("red"), read("blue")
    page = pages.environment().filters["written"](red.written_answers[0])
    assert page.count("<img ") == 1 and "cannot be shown" not in page
    assert red.digest != blue.digest and red.written_answers[0].digest != blue.written_answers[0].digest
    assert read("red") == red
