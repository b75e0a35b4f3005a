"""A lecture shows what its lesson's slide types choose, follows edits, and contains no solution."""

from __future__ import annotations

import json
import random
import re

import nbformat
import pytest
from nbformat.v4 import new_code_cell, new_markdown_cell, new_notebook

from labsupport.documents import conversion
from labsupport.instructor.lectures import blocks, polls, slides
from labsupport.instructor.lectures.command import LAST_OF_PART_I
from labsupport.instructor.site import redaction
from labsupport.lessons import catalogue

PART_I = [lesson.number for lesson in catalogue.lessons() if lesson.number <= LAST_OF_PART_I]
VERDICT = re.compile(r"wrong on purpose|\b(is wrong|faulty|buggy|flawed|naive|incorrect)\b", re.IGNORECASE)
GAPS = ["\n", "\n\n", "\n\n### Another section\n\n"]


def solved(number):
    return nbformat.read(catalogue.solved_notebook(catalogue.lesson(number)), 4)


def lecture_of(lesson):
    warnings = []
    lecture = slides.lecture(json.dumps(lesson), warnings.append)
    nbformat.validate(lecture)
    return lecture, warnings


def cell(notebook, cell_id):
    return next(one for one in notebook.cells if one.id == cell_id)


def texts(lecture, slide_type="slide"):
    return [one.source for one in lecture.cells if one.metadata.slideshow.slide_type == slide_type]


def projected(lecture):
    """Return the text of each slide, with all its fragments."""
    found = []
    for one in lecture.cells:
        if one.metadata.slideshow.slide_type in ("slide", "subslide"):
            found.append(one.source)
        elif one.metadata.slideshow.slide_type not in ("notes", "skip"):
            found[-1] += f"\n\n{one.source}"
    return found


def positions(lecture, text):
    """Return the indexes of the cells that contain `text`, except for the speaker's notes."""
    cells = enumerate(lecture.cells)
    return [index for index, one in cells if text in one.source and one.metadata.slideshow.slide_type != "notes"]


def polls_of(lesson):
    return polls.find(list(blocks.split(json.dumps(lesson))), pytest.fail)


def small_lecture(order):
    """Return the lecture of a lesson that consists of the named cells."""
    demo = {"tags": ["demo"]}
    key = {"poll": {"answer": ["yes"], "reason": "REASON"}}
    cells = [
        new_code_cell('predict("p", "VOTE", ["yes", "no"])', id="predict", metadata=key),
        new_code_cell('print("RUN")', id="run", metadata=demo),
        new_code_cell('saw("p", "yes")', id="saw"),
        new_code_cell('from labsupport import saw\nsaw("p", "RUN")', id="run-and-saw", metadata=demo),
        new_code_cell("RUN(", id="broken", metadata=demo),
        new_code_cell('print("HELPER")', id="helper", metadata={"tags": ["demo-setup"]}),
        new_markdown_cell("## Another section", id="heading"),
        new_markdown_cell("### Your turn: choose the lease\n\nCHALLENGE", id="live-text"),
        new_code_cell('print("WIDGETS")', id="live", metadata=demo),
        new_markdown_cell("<details><summary>Why</summary>\n\nWHY\n\n</details>", id="live-why"),
    ]
    chosen = [one for name in order.split() for one in cells if one.id == name]
    return lecture_of(new_notebook(cells=[new_markdown_cell("# Title\n\nThe question."), *chosen]))[0]


def code_ids(lecture):
    return [one.id for one in lecture.cells if one.cell_type == "code"]


@pytest.mark.parametrize("number", PART_I)
def test_a_lecture_is_complete_and_has_no_solution(number):
    lesson = solved(number)
    source = "\n".join(one.source for one in lesson.cells)
    for one in lesson.cells:
        one.source = one.source.replace(catalogue.END, f"WITHHELD = 1\n{catalogue.END}")
    lesson.cells.insert(2, new_markdown_cell("WITHHELD", metadata={"tags": ["instructor-only"]}))
    lecture, warnings = lecture_of(lesson)
    shown = "\n".join(texts(lecture))

    assert warnings == []
    assert "WITHHELD" not in json.dumps(lecture)
    secret = redaction.solution_lines(lesson, nbformat.from_dict(conversion.converted(json.dumps(lesson))))
    assert [line for line in secret if any(line in one.source for one in lecture.cells)] == []
    assert "**The question:**" in texts(lecture)[0]
    assert set(cell(lesson, "summary").source.split()) - set(shown.split()) <= set(re.findall(r"\S*[\[\]]\S*", source))
    assert projected(lecture)[-1].startswith("## Summary")
    assert "## Demonstration: " in shown
    assert not any("panel.play(" in text for text in projected(lecture))  # The class need not read the widgets' code.
    assert lecture.cells[-1].source.endswith("clean_up()")


def test_the_side_topics_come_before_the_summary_without_their_directions():
    parts = [
        "# Title\n\nThe question.",
        "## Summary\n\n- LAST",
        "## Going further\n\nKERNEL",
        "### Side\n\n![a](a.svg)",
    ]
    lecture, _ = lecture_of(new_notebook(cells=[new_markdown_cell(text) for text in parts]))
    titles = [text.splitlines()[0] for text in projected(lecture)]
    assert titles == ["# Title", "## Side (optional)", "## Summary"]
    assert "KERNEL" not in json.dumps(lecture)


def test_learners_do_not_get_the_keys():
    lesson = solved("05")
    cell(lesson, "predict-acks").metadata.poll.answer = ["WITHHELD"]
    assert "WITHHELD" not in conversion.learners_text(json.dumps(lesson))


@pytest.mark.parametrize("number", PART_I)
def test_polls_are_few_and_the_order_is_vote_demonstration_answer(number):
    lesson = solved(number)
    lecture, _ = lecture_of(lesson)
    questions = polls_of(lesson)
    assert 0 < len(questions) <= len(projected(lecture)) / 4
    assert sum(text.startswith("## Poll: ") for text in projected(lecture)) == len(questions)
    for poll in questions:
        assert poll.key and poll.explanation
        vote = positions(lecture, poll.question)[0]
        [answer] = positions(lecture, f"Answer: {poll.key}  \n{poll.explanation}")
        runs = [index for block in poll.experiment[1:] if block.is_code for index in positions(lecture, block.text)]
        assert vote < answer and all(vote < run < answer for run in runs), poll.question
        # The lesson's figures show what happens, so they must wait too.
        assert not any(vote < figure < answer for figure in positions(lecture, "![")), poll.question


@pytest.mark.parametrize("number", PART_I)
def test_no_slide_calls_a_polls_program_wrong_before_the_answer(number):
    shown = projected(lecture_of(solved(number))[0])
    for index, text in enumerate(shown):
        if text.startswith("## Poll: "):
            introduction = [one for one in shown[max(0, index - 2) : index] if "\nAnswer: " not in one]
            while_open = "\n".join(shown[index:]).partition("\nAnswer: ")[0]
            assert not VERDICT.search("\n".join([*introduction, while_open])), text


@pytest.mark.parametrize(
    ("order", "expected"),
    [
        ("predict run saw", "VOTE RUN VOTE REASON"),
        ("predict run heading saw", "VOTE RUN VOTE REASON"),
        ("predict run", "VOTE RUN VOTE REASON"),
        ("predict run-and-saw", "VOTE RUN VOTE REASON"),
        ("predict saw run", "VOTE REASON RUN"),
        ("predict broken saw", "VOTE REASON"),
        ("predict saw live-text live live-why", "VOTE REASON CHALLENGE WHY"),
        ("predict live-text live live-why saw", "VOTE CHALLENGE VOTE REASON WHY"),
        ("predict run saw live-text live live-why", "VOTE RUN VOTE REASON CHALLENGE WHY"),
        ("run live-text live-why", "RUN"),
    ],
)
def test_a_poll_stays_open_only_for_the_demonstration_that_answers_it(order, expected):
    lecture = small_lecture(order)
    assert re.findall(r"[A-Z]{3,}", "\n".join(projected(lecture))) == expected.split()
    assert len(positions(lecture, slides.CUE)) == (expected.count("VOTE") == 2)


def test_a_live_experiment_projects_its_challenge_and_keeps_its_code_in_the_notebook():
    lecture = small_lecture("run helper live-text live live-why")
    _, _, challenge, explanation = projected(lecture)
    assert challenge == "## Demonstration: Choose the lease\n\nCHALLENGE"
    assert explanation.startswith("<details>") and explanation.count("<summary>") == 1
    assert code_ids(lecture)[:-1] == ["run", "helper", "live"]
    assert positions(lecture, "CHALLENGE") < positions(lecture, "WIDGETS") < positions(lecture, "WHY")


def test_a_figure_on_a_written_slide_gets_no_second_slide():
    written = new_markdown_cell("## Claim\n\n![A](a.svg)", metadata={"slideshow": {"slide_type": "slide"}})
    prose = new_markdown_cell("## Topic\n\n![A](a.svg)\n\n*Figure: First.*\n\n![B](b.svg)\n\n*Figure: Second.*")
    lecture, _ = lecture_of(new_notebook(cells=[new_markdown_cell("# Title"), prose, written]))
    assert re.findall(r"\w\.svg|First|Second", json.dumps(lecture)) == ["b.svg", "Second", "a.svg"]


@pytest.mark.parametrize("seed", range(30))
def test_every_cell_appears_once_and_in_order_where_its_slide_type_says(seed):
    dice = random.Random(seed)
    cells = [new_markdown_cell("# Title\n\nThe question.")]
    expected = {slide_type: [] for slide_type in blocks.SLIDE_TYPES}
    for number in range(15):
        slide_type = dice.choice([*blocks.SLIDE_TYPES, "", "-"])
        tags = dice.choice([[], ["instructor-only"]])
        metadata = {"tags": tags, "slideshow": {"slide_type": slide_type}}
        words = [f"word{number}a", f"word{number}b"]
        source = "\n\n".join([*words, f"{catalogue.BEGIN}\nWITHHELD\n{catalogue.END}"])
        is_code = dice.random() < 0.3
        if not is_code:
            source = dice.choice(["", "## Topic\n\n", "#### Detail\n"]) + source.replace("\n\n", dice.choice(GAPS), 1)
        cells.append((new_code_cell if is_code else new_markdown_cell)(source, metadata=metadata))
        expected.get(slide_type, expected["skip" if tags or is_code else "notes"]).append(words)
    lecture, _ = lecture_of(new_notebook(cells=cells))

    assert "WITHHELD" not in json.dumps(lecture)
    for slide_type in ("slide", "subslide", "fragment", "notes"):
        found = re.findall(r"word\w+", " ".join(texts(lecture, slide_type)))
        assert found == [word for words in expected[slide_type] for word in words]
    assert len(projected(lecture)) == 1 + len(expected["slide"]) + len(expected["subslide"])


def test_a_demonstration_uses_code_above_the_title_but_no_skipped_private_cell():
    private = {"tags": ["instructor-only"], "slideshow": {"slide_type": "skip"}}
    cells = [
        new_code_cell("x = 0", id="public"),
        new_markdown_cell("# Title\n\nThe question."),
        new_code_cell("x = 1", metadata=private),
        new_code_cell("print(x)", id="shown", metadata={"tags": ["demo"]}),
    ]
    lecture, _ = lecture_of(new_notebook(cells=cells))
    assert projected(lecture)[0] == cells[1].source
    assert code_ids(lecture)[:-1] == ["public", "shown"]


def test_a_poll_can_quote_the_lesson():
    poll = {"answer": ["yes"], "context": ["We crash ... leader."]}
    cells = [
        new_markdown_cell("# Title"),
        new_markdown_cell("## Loss\n\nRun this. We crash the leader. Then look.\n\nAn aside."),
        new_code_cell('predict("p", "Lost?", ["yes", "no"])', metadata={"poll": poll}),
    ]
    lecture, _ = lecture_of(new_notebook(cells=cells))
    assert projected(lecture)[1].startswith("## Poll: Loss\n\nWe crash the leader.\n\n**Lost?**")


def test_the_notebook_hides_answers_and_notes_and_prepares_the_demonstration():
    lecture, _ = lecture_of(solved("05"))
    [answer] = [text for text in texts(lecture, "fragment") if "Answer: **C.** ten" in text]
    assert "Key: **C.** ten" in "".join(texts(lecture, "notes"))
    assert all(text.startswith("<details>") for text in [answer, *texts(lecture, "notes")])
    assert code_ids(lecture)[:6] == ["setup", "ahead", "cluster", "everything", "acks-harness", "acks-run"]


@pytest.mark.parametrize(
    ("deleted", "reason"),
    [({"acks-run", "acks-all", "live"}, 'no code cell has the tag "demo"'), ({"everything"}, "uses read_partition")],
)
def test_deleting_a_needed_cell_removes_only_the_demonstration_and_says_why(deleted, reason):
    lesson = solved("05")
    lesson.cells = [one for one in lesson.cells if one.id not in deleted]
    lecture, [warning] = lecture_of(lesson)
    assert reason in warning
    assert code_ids(lecture) == []
    assert "How many are lost?" in "".join(projected(lecture))


@pytest.mark.parametrize(("source", "reason"), [("Log()", "x-05-3, which is an exercise"), ("f(", "not valid Python")])
def test_a_demonstration_that_cannot_run_is_left_out(source, reason):
    lesson = solved("05")
    lesson.cells.append(new_code_cell(source, metadata={"tags": ["demo"]}))
    lecture, [warning] = lecture_of(lesson)
    assert reason in warning
    assert code_ids(lecture) == []


def test_a_reworded_poll_gets_no_stale_key_or_context():
    lesson = solved("05")
    cell(lesson, "predict-acks").source = 'predict("05-acks", "How many?", options=["<b>", "*.*"])'
    cell(lesson, "predict-acks").metadata = {"poll": {"answer": ["ten"], "context": ["Deleted words"]}}
    lesson.cells.insert(lesson.cells.index(cell(lesson, "predict-acks")), new_markdown_cell("We crash the leader."))
    lecture, [no_key, no_passage] = lecture_of(lesson)
    [poll] = [text for text in texts(lecture) if "We crash the leader." in text]
    assert "&lt;b&gt;" in poll and "&#42;.&#42;" in poll
    assert "** ten" not in json.dumps(lecture)
    assert "predict-acks has no key" in no_key
    assert "no longer has the passage" in no_passage


def test_an_added_section_with_a_pasted_image_becomes_a_slide_with_notes():
    lesson = solved("05")
    fence = "```\n# A comment\n\nx = 1\n```"
    source = f"## Our cluster\n{fence}\n\n![Racks](attachment:a.png)"
    lesson.cells.insert(1, new_markdown_cell(source, attachments={"a.png": {"image/png": "AAAA"}}))
    lecture, _ = lecture_of(lesson)
    assert cell(lecture, "lecture-2").source == "## Our cluster\n\n![Racks](data:image/png;base64,AAAA)"
    assert fence in cell(lecture, "lecture-2-notes").source
