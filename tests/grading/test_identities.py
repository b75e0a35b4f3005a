"""No learner is merged, split or lost: either the owner of a mark is certain, or the run asks for a review."""

from __future__ import annotations

import pytest

from labsupport.errors import LearnerError
from labsupport.instructor.grading.intake import names
from labsupport.submissions import contents
from tests.grading.downloads import (
    FIRST,
    PARTLY,
    RIGHT,
    RIGHT_SECOND,
    SECOND,
    UNJUDGED,
    notebook,
    run,
    tarred,
    zipped,
)

BELONGS_TO = "learner,lesson,points,belongs_to\n"
CANVAS = {f"quillada_41_901_{FIRST}": RIGHT, f"okoroben_42_902_{FIRST}": PARTLY}
BLACKBOARD = {
    f"Lab_1_a_quill_attempt_2026-12-07-09-15-02_{FIRST}": RIGHT,
    "Lab_1_a_quill_attempt_2026-12-07-09-15-02.txt": b"Name: Ada Quill",
    f"Lab_1_a_quill_attempt_2026-12-06-09-15-02_{FIRST}": PARTLY,
    f"Lab_1_bokoro_attempt_2026-12-07-10-01-44_{FIRST}": PARTLY,
}
BRIGHTSPACE = {
    f"4711-90210 - Ada Quill - Dec 7, 2026 915 AM/{FIRST}": RIGHT,
    f"4711-90210 - Ada Quill - Dec 6, 2026 800 PM/{FIRST}": PARTLY,
    "4712-90210 - Ben Okoro-Li - 7 December 2026 10_01 - my - work.ipynb": PARTLY,
    "index.html": b"<html></html>",
}


def pair(first: str, second: str) -> dict[str, bytes]:
    return {first.replace("*", FIRST): RIGHT, second.replace("*", FIRST): PARTLY}


@pytest.mark.parametrize(
    ("files", "points"),
    [
        (pair("Section A/ada/*", "Section B/ben/*"), {"ada": 5, "ben": 3}),
        (pair("Fall 2026/sec-01/ada.ipynb", "Fall 2026/sec-02/ben.ipynb"), {"ada": 5, "ben": 3}),
        (pair("x/all/ada/*", "x/all/ben/*") | {f"x/all/cy/{FIRST}": RIGHT}, {"ada": 5, "ben": 3, "cy": 5}),
        (pair("late/ada/*", "ben/*"), {"ada": 5, "ben": 3}),
        (pair("late/ada/*", "ada/*"), {"ada": 5}),
        (pair("submitted/ada/ps1/*", "submitted/ben/ps1/*"), {"ada": 5, "ben": 3}),
        (pair("01/*", "02/*"), {"01": 5, "02": 3}),
        (pair("01/first try.ipynb", "02/mine.ipynb"), {"01": 5, "02": 3}),
        (pair("17.ipynb", "18.ipynb"), {"17": 5, "18": 3}),
        (pair("00/ada.ipynb", "00/ben.ipynb"), {"ada": 5, "ben": 3}),
        (pair("Li Wei/*", "Wei Li/*"), {"Li Wei": 5, "Wei Li": 3}),
        (pair("ada_v2.ipynb", "ada_v1.ipynb"), {"ada": 5}),
        (pair("ada/final/*", "ada/old/*"), {"ada": 5}),
        (pair("00_start_here_ada.ipynb", "ben - *"), {"ada": 5, "ben": 3}),
        (pair("ada_2026_12_05_a.ipynb", "ben/*"), {"ada_2026_12_05_a": 5, "ben": 3}),
        ({"ada.tar.gz": tarred({FIRST: RIGHT}), "ben.zip": zipped({FIRST: PARTLY})}, {"ada": 5, "ben": 3}),
        ({"Section A.tgz": tarred(pair("ada/*", "ben/*")), f"cy/{FIRST}": RIGHT}, {"ada": 5, "ben": 3, "cy": 5}),
        ({"from canvas.zip": zipped(CANVAS), f"cy/{FIRST}": RIGHT}, {"quillada": 5, "okoroben": 3, "cy": 5}),
        (
            {f"lms/{name}": data for name, data in CANVAS.items()} | pair("cy/*", "di/*"),
            {"quillada": 5, "okoroben": 3, "cy": 5, "di": 3},
        ),
        ({"gradebook.zip": zipped(BLACKBOARD)}, {"a_quill": 5, "bokoro": 3}),
        ({"Lab Download.zip": zipped(BRIGHTSPACE)}, {"Ada Quill": 5, "Ben Okoro-Li": 3}),
        ({"all.zip": zipped(pair("ada\\*", "ben\\*"))}, {"ada": 5, "ben": 3}),
        ({FIRST: RIGHT, "tools.py": b""}, {"in": 5}),
    ],
)
def test_a_layout_gives_one_row_per_learner(files, points, tmp_path):
    done = run(tmp_path, files)
    assert (done.points, done.status) == (points, 0), done.printed


@pytest.mark.parametrize(
    ("files", "reason"),
    [
        (pair("Smith/ada/*", "Smith/ben/*") | {f"Jones/cy/{FIRST}": RIGHT}, "under several names (ada, ben)"),
        (pair("x/all/ada/*", "x/all/ben/*"), "under several names (ada, ben)"),
        (pair("Section A/alex/*", "Section B/alex/*"), "in several places"),
        (pair("week 1/Ada Quill/*", "week 2/ada_quill/*"), "may be the same learner"),
        (pair("bob (1).ipynb", "bob (2).ipynb"), "may be the same learner"),
        ({"lms.zip": zipped(CANVAS), f"Ada Quill/{FIRST}": RIGHT}, "may be the same learner"),
        (pair("*", "00_start_here (1).ipynb"), "no learner is named"),
        (pair("*", "ben/*"), "no learner is named"),
        ({"ada_00.ipynb": RIGHT, "ada_01.ipynb": RIGHT_SECOND}, "may stand for lessons"),
        ({"eve.zip": zipped({f"vera_13_999_{FIRST}": RIGHT})} | pair("ada/*", "ben/*"), "has named for vera"),
        ({"all.zip": zipped({"lms.zip": zipped(CANVAS), f"cy/{FIRST}": RIGHT})}, "under several names"),
        (pair("ada_2026_1_x.ipynb", "ben_2026_1_x.ipynb"), "several names have the user ID"),
    ],
)
def test_an_ambiguous_layout_needs_a_review(files, reason, tmp_path):
    done = run(tmp_path, files)
    assert done.status == 1 and reason in done.printed


@pytest.mark.parametrize(
    ("submitted", "listed"),
    [
        ("jose_garcia", "José García"),
        ("Jose\u0301 Garci\u0301a", "José García"),
        ("Anna Maria Berg", '"Berg, Anna Maria"'),
        ("berg-anna", "Anna Maria Berg"),
        ("Anna Maria Berg", "Anna Berg"),
        ("zoe mueller", "Zoë Müller"),
        ("lukasz.oneill", "Łukasz O’Neill"),
        ("王 小明", "王小明"),
        ("lab1-aquill", "Ada Quill,,aquill@example.org"),
        ("0017", "Ada Quill,17"),
        ("7", "Ada Quill,007"),
    ],
)
def test_a_name_is_found_on_the_class_list_in_another_spelling(submitted, listed, tmp_path):
    done = run(tmp_path, pair(f"{submitted}/*", "Ben Okoro/*"), listed=f"learner,id,email\n{listed}\nBen Okoro\n")
    assert (sorted(done.points.values()), done.points["Ben Okoro"], done.status) == ([3, 5], 3, 0)


@pytest.mark.parametrize("layout", ["Smith/{}/*", "01/{}/*", "2026/Smith/{}.ipynb", "{}/work/*"])
def test_the_class_list_selects_the_folder_level(layout, tmp_path):
    files = pair(layout.format("ada"), layout.format("ben")) | {f"Jones/cy/{FIRST}": RIGHT}
    done = run(tmp_path, files, listed="learner,id\nada,1\nben,2\ncy,3\ndi,4\n")
    assert (done.points, done.status) == ({"ada": 5, "ben": 3, "cy": 5, "di": 0}, 0)


def test_an_exact_match_wins(tmp_path):
    done = run(tmp_path, pair("Wei Li/*", "Li Wei/*"), listed="learner\nLi Wei\nWei Li\n")
    assert (done.points, done.status) == ({"Wei Li": 5, "Li Wei": 3}, 0)


@pytest.mark.parametrize(
    ("files", "listed", "decided"),
    [
        (pair("Anna Berg/*", "ben/*"), "Anna Maria Berg\nAnna Lena Berg\nben", {"ben": 3}),
        (pair("Anna Berg/*", "Anna Maria Berg/*"), "Anna Maria Berg", {"Anna Maria Berg": 3}),
        (pair("Section A/alex/*", "Section B/alex/*"), "alex", {}),
        (pair("Wei Li/*", "Li Wei/*"), "Li Wei", {"Li Wei": 3}),
        (pair("Jo Roe/*", "ben/*"), "Jo Roe\nJo Roe\nben", {"ben": 3}),
        (pair("liwei_41_901_*", "ben_42_902_*"), "Li Wei\nWei Li\nben", {"ben": 3}),
        (pair("Jo Roe_7_assignsubmission_file/*", "Jo Roe_8_assignsubmission_file/*"), "Jo Roe", {}),
    ],
)
def test_a_name_that_matches_no_single_list_entry_needs_a_review(files, listed, decided, tmp_path):
    done = run(tmp_path, files, listed=f"learner\n{listed}\n")
    assert (done.points, done.status) == (decided, 1)


def test_an_unmatched_submission_holds_back_the_zeros_until_it_is_assigned(tmp_path):
    files = pair("laptop/*", "ben/*")
    listed = "learner\nAda Quill\nben\ncy\n"
    done = run(tmp_path, files, listed=listed)
    assert (set(done.results.open), done.status) == ({"laptop", "Ada Quill", "cy"}, 1)
    assert done.column() == {"laptop": "", "Ada Quill": "", "ben": "3", "cy": ""}
    done = run(tmp_path, files, listed=listed, changes=f"{BELONGS_TO}laptop,,,ada quill\n")
    assert (done.points, done.status) == ({"Ada Quill": 5, "ben": 3, "cy": 0}, 0)
    done = run(tmp_path, files, listed=listed, changes=f"{BELONGS_TO}laptop,00,0,\n")
    assert (done.points, done.status) == ({"laptop": 5, "Ada Quill": 0, "ben": 3, "cy": 0}, 0)
    with pytest.raises(LearnerError, match="assigns a submission to Eve"):
        run(tmp_path, files, listed=listed, changes=f"{BELONGS_TO}laptop,,,Eve\n")


def test_two_spellings_can_be_joined_without_a_class_list(tmp_path):
    files = {f"Ada Quill/{FIRST}": RIGHT, f"ada_quill/{SECOND}": RIGHT_SECOND}
    done = run(tmp_path, files, changes=f"{BELONGS_TO}ada_quill,,,Ada Quill\n")
    assert (done.points, done.status) == ({"Ada Quill": 15}, 0)


def test_two_moodle_learners_with_the_same_name_get_exactly_two_marks(tmp_path):
    files = pair("Jo Roe_7_assignsubmission_file/*", "Jo Roe_8_assignsubmission_file/*")
    done = run(
        tmp_path, files, listed="First name,Last name,Email address\nJo,Roe,a@example.org\nJo,Roe,b@example.org\n"
    )
    assert (done.points, done.status) == ({"Jo Roe (7)": 5, "Jo Roe (8)": 3}, 0)
    assert "grading worksheet" in done.printed and not list(done.out.glob("moodle*"))


def test_a_moodle_participant_number_is_not_mistaken_for_a_class_list_id(tmp_path):
    files = pair("Ada Quill_2_assignsubmission_file/*", "Ben Okoro_1_assignsubmission_file/*")
    done = run(tmp_path, files, listed="learner,id\nAda Quill,1\nBen Okoro,2\n")
    assert done.points == {"Ada Quill": 5, "Ben Okoro": 3}
    done = run(tmp_path, files, listed="Identifier,Full name\nParticipant 2,Ada Quill\nParticipant 1,Ben Okoro")
    assert done.moodle() == {"Participant 2": "5.00", "Participant 1": "3.00"}


def test_a_learner_with_a_different_moodle_number_in_each_assignment_gets_one_row(tmp_path):
    files = {
        "a.zip": zipped({f"Ada Quill_17_assignsubmission_file/{FIRST}": RIGHT}),
        "b.zip": zipped({f"Ada Quill_31_assignsubmission_file/{SECOND}": RIGHT_SECOND}),
    }
    done = run(tmp_path, files, listed="Identifier,Full name\nParticipant 31,Ada Quill")
    assert done.points == {"Ada Quill": 15} and not (done.out / "moodle_00.csv").exists()
    assert done.moodle(name="moodle_01.csv") == {"Participant 31": "10.00"}


@pytest.mark.parametrize(
    ("files", "listed"),
    [
        (BLACKBOARD, "Last Name,First Name,Username\nQuill,Ada,a_quill\nOkoro-Li,Ben,bokoro\n"),
        (BRIGHTSPACE, "OrgDefinedId,Last Name,First Name,End-of-Line Indicator\n#1,Quill,Ada,#\n#2,Okoro-Li,Ben,#\n"),
    ],
)
def test_the_gradebook_exports_of_blackboard_and_brightspace_are_class_lists(files, listed, tmp_path):
    done = run(tmp_path, {"download.zip": zipped(files)}, listed=listed, place="download.zip")
    assert (done.points, done.status) == ({"Ada Quill": 5, "Ben Okoro-Li": 3}, 0)


def versions(wrong: int) -> dict[str, bytes]:
    files = {f"ada/v{number:02}.ipynb": notebook(FIRST, "WRONG_ANSWER", number) for number in range(wrong)}
    return files | {f"ada/v{wrong:02}.ipynb": RIGHT}


def test_every_version_up_to_the_limit_is_graded(tmp_path):
    done = run(tmp_path, versions(contents.MAX_VERSIONS - 1))
    assert (done.points, done.status) == ({"ada": 5}, 0)


def test_more_versions_than_the_limit_need_a_review(tmp_path):
    done = run(tmp_path, versions(contents.MAX_VERSIONS))
    assert done.status == 1 and "submitted 11 different notebooks for lesson 00, and only 10 are graded" in done.printed


@pytest.mark.parametrize("other", [("v2.ipynb", RIGHT[:500]), ("v2.ipynb", UNJUDGED), ("v2.rar", b"Rar!")])
def test_a_version_without_a_verdict_needs_a_review_unless_another_has_full_marks(other, tmp_path):
    name, data = other
    done = run(tmp_path, {"ada/v1.ipynb": PARTLY, f"ada/{name}": data, "ben/v1.ipynb": RIGHT, f"ben/{name}": data})
    assert (list(done.results.open), done.points) == (["ada"], {"ben": 5})


def test_an_unreadable_notebook_of_another_lesson_is_not_lost(tmp_path):
    done = run(
        tmp_path, {f"ada/{FIRST}": RIGHT, f"ada/{SECOND}": b"", f"ben/{FIRST}": RIGHT}, listed="learner\nada\nben\n"
    )
    assert (list(done.results.open), done.points) == (["ada"], {"ben": 5})


@pytest.mark.parametrize(
    ("name", "data", "advice"),
    [
        ("a.pdf", b"%PDF-1.7", "submit the .ipynb file"),
        ("a.ipynb", b"", "submit the file again"),
        ("a.ipynb", RIGHT[:500], "submit the file again"),
        ("a.ipynb", b"<<<<<<< HEAD\n{}", "resolve the conflict"),
        ("a.ipynb", b'{"nbformat": 3}', "open the notebook in JupyterLab"),
        ("a.ipynb", b'{"nbformat": 4, "cells": []}', "submit the course's notebook"),
        (
            "a.zip",
            zipped({"b.zip": zipped({"c.zip": zipped({"d.zip": zipped({FIRST: RIGHT})})})}),
            "submit the notebook",
        ),
        ("a.7z", b"7z\xbc\xaf", "submit the notebook itself or a zip file"),
        ("a.zip", zipped({"essay.docx": b""}), "submit the .ipynb file"),
        ("a.zip", zipped({FIRST: RIGHT})[:200], "submit the file again"),
    ],
    ids=lambda value: value if isinstance(value, str) else "",
)
def test_each_rejected_file_gets_specific_advice(name, data, advice, tmp_path):
    done = run(tmp_path, {f"ada/{name}": data})
    [reason] = done.results.open["ada"]
    assert f"ask the learner to {advice}" in reason and "--learner" not in done.printed


@pytest.mark.parametrize("name", ["1-2 - " + "a - 2026 " * 6000, "a_" * 30_000, "a_1_2_" + "9" * 9000 + "_"], ids=len)
def test_a_very_long_name_in_an_archive_harms_no_other_learner(name, tmp_path):
    done = run(tmp_path, {"eve.zip": zipped({f"{name}\n.ipynb": b""})} | pair("ada/*", "ben/*"))
    assert done.points == {"ada": 5, "ben": 3}


def test_the_work_of_matching_grows_linearly_with_the_class(tmp_path, monkeypatch):
    calls = []
    split = names._words
    monkeypatch.setattr(names, "_words", lambda name: calls.append(name) or split(name))

    def work(size: int) -> int:
        people = [f"Ada{number} Marie Quill{number}" for number in range(size)]
        files = {f"Section {number % 4}/{name.lower()}/a.ipynb": b"" for number, name in enumerate(people)}
        calls.clear()
        done = run(tmp_path / str(size), files, listed="\n".join(["learner", *people]))
        assert len(done.results.learners) == size
        return len(calls)

    assert work(200) <= 11 * work(20)
