"""The path of a file identifies its owner, and no learner can submit under the name of another."""

from __future__ import annotations

import pytest

from labsupport.errors import LearnerError
from labsupport.instructor.grading.intake import submissions

LESSONS = ("00_start_here", "12_work_queues")


def owners(*names, outer="class"):
    return {one.member: (one.owner.name, one.owner.id, one.late) for one in submissions.owners(names, outer, LESSONS)}


@pytest.mark.parametrize(
    ("name", "owner"),
    [
        ("doejane_4711_98765_00_start_here.ipynb", ("doejane", "4711", False)),
        ("doejane_LATE_4711_98765_00_start_here-2.ipynb", ("doejane", "4711", True)),
        ("ivanovaira_LATE_1009_90010_lesson.zip", ("ivanovaira", "1009", True)),
        ("ann_1_2_Lab_vera_attempt_2026-12-07-09-15-02_a.ipynb", ("ann", "1", False)),
        ("Lab_ann_attempt_2026-12-07-09-15-02_Vera_5_assignsubmission_file_a.ipynb", ("ann", "", False)),
        ("team_rocket_1024_90100_work.zip", ("team_rocket", "1024", False)),
        ("mu\u0308ller_LATE_1025_90101_work.zip", ("m\u00fcller", "1025", True)),  # macOS unpacks it in NFD form.
        ("anon_Ab3Cd_90101_work 1.ipynb", ("anon_Ab3Cd", "", False)),
        ("LATE_anon_Xy9Zz_97_00_start_here.ipynb.txt", ("anon_Xy9Zz", "", True)),
        ("Ann van Dam_17_assignsubmission_file_/deep/a.ipynb", ("Ann van Dam", "17", False)),
        ("Ann van Dam_17_assignsubmission_file_a.ipynb", ("Ann van Dam", "17", False)),
    ],
)
def test_an_lms_file_name_identifies_the_learner(name, owner):
    assert owners(name) == {name: owner}


@pytest.mark.parametrize(
    "name",
    [
        "mallory_6_7_victimvera_5555_99999_00_start_here-9.ipynb",
        "mallory_6_7_homework/victimvera_5555_99999_00_start_here-9.ipynb",
        "mallory_6_7_homework/Victim Vic_5556_assignsubmission_file_/a.ipynb",
        "mallory_6_assignsubmission_file_/Victim Vic_5556_assignsubmission_file_a.ipynb",
    ],
)
def test_only_the_outermost_name_counts(name):
    assert owners(name) == {name: ("mallory", "6", False)}


@pytest.mark.parametrize(
    "tree",
    [
        {"ann/00_start_here.ipynb": "ann", "ann/deep/12_work_queues.ipynb": "ann", "bob/x.ipynb": "bob"},
        {"ann.ipynb": "ann", "bob (1).ipynb": "bob", "cy_00_start_here.ipynb.txt": "cy", "dan-2.zip": "dan"},
        {"week1/zoe/a.ipynb": "zoe", "week1/yuri/a.ipynb": "yuri", "week1/ulf_12_work_queues.ipynb": "ulf"},
        {"week 1/zoe/a.ipynb": "zoe", "week 2/zoe/a.ipynb": "zoe", "week 2/yuri/a.ipynb": "yuri"},
        {"monday/zoe/a.ipynb": "zoe", "monday/yuri/b/a.ipynb": "yuri"},
        {"ann/lesson 00/a.ipynb": "ann", "ann/lesson 12/a.ipynb": "ann"},
        {"team_5_12_work_queues.ipynb": "team_5", "team_6_12_work_queues.ipynb": "team_6"},
        {"jane.doe.ipynb": "jane.doe", "jane.roe.ipynb.txt": "jane.roe", "jane.poe.tar.gz": "jane.poe"},
        {"team-1.ipynb": "team-1", "team-2.zip": "team-2", "dan.zip": "dan", "dan-2.zip": "dan"},
        {"monday/team-1/a.ipynb": "team-1", "monday/team-2/a.ipynb": "team-2"},
        {"ann/a.ipynb": "ann", "bob.ipynb": "bob", "mallory/b/vera_13_999_a.ipynb": "mallory"},
        {"group a/annlee_1_2_a.ipynb": "annlee", "group b/benlee_LATE_3_4_a.ipynb": "benlee"},
        {"Zoe\u0308/a.ipynb": "Zo\u00eb", "bob/a.ipynb": "bob"},
        {"00_start_here.ipynb": "class", "lessons/12_work_queues.ipynb": "class"},
    ],
)
def test_a_folder_or_file_name_identifies_the_learner(tree):
    assert {name: owner for name, (owner, _, _) in owners(*tree).items()} == tree


@pytest.mark.parametrize(
    ("name", "reply"),
    [
        ("doejane_LATE_4711_98765_00_start_here-2.ipynb", "doejane_LATE_4711_98765_"),
        ("Ann van Dam_17_assignsubmission_file_/deep/a.ipynb", "Ann van Dam_17_assignsubmission_file_/"),
        ("Ann van Dam_17_assignsubmission_file_a.ipynb", "Ann van Dam_17_assignsubmission_file_"),
        ("ann/a.ipynb", ""),
    ],
)
def test_the_feedback_name_keeps_the_prefix_that_the_lms_needs_to_return_it(name, reply):
    assert [one.reply for one in submissions.owners([name], "class", LESSONS)] == [reply]


def test_class_lists_notes_and_hidden_files_are_not_submissions():
    assert set(owners("ann/notes.txt", "bob.html", "cy.7z", "class.csv", "read me.txt", ".DS_Store", "ann/.x")) == {
        "ann/notes.txt",
        "bob.html",
        "cy.7z",
    }


def test_submissions_are_found_in_folders_in_zip_files_and_as_single_files(tmp_path):
    for name in ("in/ann/a.ipynb", "in/.git/a.ipynb", "in/bob.ipynb", "class.zip", "dan.ipynb"):
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_bytes(b"{}")
    (tmp_path / "in" / "ann" / "more").symlink_to(tmp_path)
    folder, archive, alone = str(tmp_path / "in"), str(tmp_path / "class.zip"), str(tmp_path / "dan.ipynb")
    found = submissions.find(
        [folder, archive, alone], lambda _: {archive: ["cy/a.ipynb", "../../etc/eve/a.ipynb"]}, LESSONS
    )
    assert [(one.owner.name, one.path.removeprefix(str(tmp_path)), one.member) for one in found] == [
        ("ann", "/in/ann/a.ipynb", ""),
        ("ann", "/in/ann/more", ""),
        ("bob", "/in/bob.ipynb", ""),
        ("cy", "/class.zip", "cy/a.ipynb"),
        ("etc", "/class.zip", "../../etc/eve/a.ipynb"),
        ("dan", "/dan.ipynb", ""),
    ]


def test_paths_passed_individually_keep_similar_learner_names_distinct(tmp_path):
    for name in ("team-1.ipynb", "team-2.ipynb", "jane.doe/00_start_here.ipynb", "jane.roe/00_start_here.ipynb"):
        (tmp_path / name).parent.mkdir(exist_ok=True)
        (tmp_path / name).touch()
    found = submissions.find(sorted(map(str, tmp_path.iterdir())), lambda _: {}, LESSONS)
    assert {one.owner.name for one in found} == {"team-1", "team-2", "jane.doe", "jane.roe"}


def test_a_missing_path_is_an_error(tmp_path):
    with pytest.raises(LearnerError, match="no file or folder"):
        submissions.find([str(tmp_path / "nowhere")], lambda _: {}, LESSONS)
