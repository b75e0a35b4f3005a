"""``release --include`` hands out what the instructor names and nothing else, and every run lists what goes out."""

from __future__ import annotations

import argparse
import json
import random
import re
import shutil

import pytest

from labsupport.errors import LearnerError
from labsupport.publish import edition, inclusion, release, shipped
from tests.publish.test_edits import SOLVED, course  # noqa: F401
from tests.publish.test_private import ANSWER, FORMATS, put_on_record, write
from tests.questions.authoring import NAME, labsupport, save, solution, text

MARKS = b"learner,mark,comment\nAda,1,\n"
QUOTE = b"Write below ### BEGIN SOLUTION"
PAPER = b'</style></head><body class="paper"><main><h1>'
WEEK = {"lessons/week1/example.ipynb": ANSWER, "lessons/week1/data.csv": b"1", "lessons/week1/images/a b.png": b"2"}


@pytest.fixture
def hand_out(course, capsys, monkeypatch):  # noqa: F811
    """Return a function that renews an edition, and returns the instructor's files in it, and the output."""
    monkeypatch.chdir(course / "solutions")

    def run(*include, lessons="00", **options):
        capsys.readouterr()
        arguments = argparse.Namespace(for_learners=course / "edition", lessons=[lessons], include=include, **options)
        assert release.main(arguments) == 0
        printed = capsys.readouterr().out
        names = {name for name in edition.read_manifest(course / "edition") if name.startswith(("lessons/", "docs/"))}
        names -= shipped.listed()
        lines = re.findall(r"^included your (.*)/(.*?)(?: because of --include.*)?$", printed, re.MULTILINE)
        assert sorted(f"{folder}/{file}" for folder, files in lines for file in files.split(", ")) == sorted(names)
        return names, printed

    return run


def test_a_notebook_in_solutions_is_listed_on_every_run(course, hand_out):  # noqa: F811
    write(course, {"solutions/exam.ipynb": b'{"cells": [], "metadata": {}, "nbformat": 4, "nbformat_minor": 5}'})
    assert hand_out()[0] == hand_out()[0] == {"lessons/exam.ipynb"}


def test_a_folder_frees_the_neighbors_and_the_recognized_file_must_be_named(course, hand_out):  # noqa: F811
    write(course, WEEK)
    names, printed = hand_out()
    assert names == set() and "--include PATH" in printed
    names, printed = hand_out("lessons/week1")
    assert names == WEEK.keys() - {"lessons/week1/example.ipynb"}
    assert "left out the rest of lessons/week1/ (example.ipynb)" in printed
    names, printed = hand_out(str(course / "lessons/week1/example.ipynb"))
    assert names == WEEK.keys() and "left out" not in printed
    write(course, {"lessons/week1/example.ipynb": ANSWER + b"\n"})
    names, printed = hand_out()
    assert names == WEEK.keys() and "warning: lessons/week1/example.ipynb has changed" in printed
    assert hand_out("none", "lessons/week1/data.csv")[0] == {"lessons/week1/data.csv"}
    names, printed = hand_out("none")
    assert names == set() and "replace every copy" in printed
    assert not (course / "edition" / inclusion.FILE).exists()


def test_a_folder_frees_nothing_that_was_graded_or_that_a_command_wrote(course, hand_out):  # noqa: F811
    write(course, WEEK | {"lessons/week1/graded/essay.txt": b"Ada's", "lessons/week1/graded/b.txt": b"Ben's"})
    put_on_record(course, "lessons/week1/graded")
    shutil.copytree(FORMATS[3], course / "lessons/week1/marks")
    others = ["in/ada.ipynb", "in/essay.txt", "in/images/a.png", "copy/run_autograder", "copy/solution.py"]
    write(course / "lessons/week1", {name: ANSWER if name.endswith(".ipynb") else b"x" for name in others})
    write(course / "lessons/week1", {"amesada_101_9001_work.ipynb": ANSWER, "bellben_102_9002_essay.pdf": b"x"})
    (course / "lessons/week1/link.txt").symlink_to(course / ".gitignore")
    folders = ("", "graded", "marks", "marks/record", "copy", "in/images")
    names, printed = hand_out("lessons", *(f"lessons/week1/{folder}" for folder in folders))
    assert names == {f"lessons/week1/{name}" for name in ("data.csv", "images/a b.png", "in/images/a.png")}
    assert "--include lessons/week1/marks/ adds nothing" in printed


@pytest.mark.parametrize(
    "before, after", [(b"1", MARKS), (b"1", ANSWER), (QUOTE, MARKS), (QUOTE, ANSWER), (PAPER, PAPER + b"Final")]
)
def test_a_remembered_file_that_has_become_something_else_stays_out(course, hand_out, before, after):  # noqa: F811
    write(course, WEEK | {"lessons/week1/file": before})
    assert hand_out("lessons/week1/file")[0] == {"lessons/week1/file"}
    write(course, {"lessons/week1/file": after})
    names, printed = hand_out()
    assert names == set() and "--include no longer applies to lessons/week1/file" in printed
    assert "replace every copy" not in printed  # Learners never got what the file holds now.


@pytest.mark.parametrize("before, again", [(PAPER, ["lessons/week1/file"]), (b"1", ["lessons/week1"]), (b"1", [])])
def test_every_change_of_an_included_file_gets_one_warning(course, hand_out, before, again):  # noqa: F811
    write(course, WEEK | {"lessons/week1/file": before})
    assert "warning" not in hand_out("lessons/week1/file")[1]
    write(course, {"lessons/week1/file": before + b"Final"})
    assert "warning: lessons/week1/file has changed" in hand_out(*again)[1]
    assert "warning" not in hand_out(*again)[1]


def test_a_remembered_file_stays_out_once_it_is_graded_or_a_link(course, hand_out):  # noqa: F811
    write(course, WEEK)
    hand_out("lessons/week1/example.ipynb", "lessons/week1/data.csv")
    (course / "lessons/week1/data.csv").unlink()
    (course / "lessons/week1/data.csv").symlink_to(course / ".gitignore")
    put_on_record(course, "lessons/week1")
    assert hand_out()[0] == set()


@pytest.mark.parametrize(
    "word, message",
    [
        ("lessons/week2", "does not exist"),
        ("", "does not exist"),
        (SOLVED, "lies outside"),
        ("lessons/../.gitignore", "lies outside"),
        ("lessons/link", "symbolic link"),
        ("lessons/link/00_start_here.ipynb", "symbolic link"),
        ("lessons/00_start_here.ipynb", "does not apply"),
        ("lessons/.secret", "does not apply"),
    ],
)
def test_a_path_that_cannot_be_included_is_refused(course, hand_out, word, message):  # noqa: F811
    (course / "lessons/link").symlink_to(course / "solutions")
    write(course, {"lessons/.secret": b"x"})
    with pytest.raises(LearnerError, match=message):
        hand_out(word)
    assert not (course / "edition").exists()


def test_naming_what_was_not_withheld_says_so(course, hand_out):  # noqa: F811
    write(course, {"lessons/data/a.csv": b"1"})
    printed = hand_out("lessons/data/a.csv", "lessons/data")[1]
    assert "lessons/data/a.csv was not withheld" in printed and "lessons/data adds nothing" in printed


def test_check_accepts_an_included_handout(course, hand_out):  # noqa: F811
    write(course, {"lessons/handout.md": QUOTE})
    assert hand_out("lessons/handout.md", check=True)[0] == {"lessons/handout.md"}


def test_a_workshop_has_a_linked_picture_with_a_space_and_an_included_one(course, hand_out):  # noqa: F811
    write(course, {f"lessons/images/{name}.png": b"x" for name in ("our cluster", "named", "unused")})
    write(course, {"docs/plan.md": b"![](../lessons/images/our%20cluster.png)"})
    names = hand_out("lessons/images/named.png", lessons="tour")[0]
    assert names == {"docs/plan.md", "lessons/images/our cluster.png", "lessons/images/named.png"}


def test_the_pictures_that_a_question_links_to_go_out_and_no_other(tmp_path):
    pictures = {f"solutions/our {name}.png": name.encode() for name in ("cluster", "ring", "shop", "key")}
    write(tmp_path / "ours", pictures)
    links = '![](our%20cluster.png) ![](<our ring.png>) <img src="our shop.png">\n' + solution("![](our%20key.png)")
    save(tmp_path / "ours/solutions" / NAME, [text(links), solution("n = 3"), "assert n == 3"])
    labsupport("release", "--extra", tmp_path / "ours", "--for-learners", tmp_path / "edition", "--lessons", "60")
    given = {path.stem for path in tmp_path.glob("edition/lessons/our *")}
    assert given == {"our cluster", "our ring", "our shop"}


def test_a_question_can_use_included_files(tmp_path):
    write(tmp_path / "ours", WEEK | {"lessons/how.md": QUOTE})
    links = text("[How](how.md) ![](no%20such.png)")
    cells = [links, "n = open('week1/data.csv').read()", solution("m = int(n)"), "assert m == 1"]
    save(tmp_path / "ours/solutions" / NAME, cells)
    command = ("release", "--extra", tmp_path / "ours", "--for-learners", tmp_path / "edition", "--lessons", "60")
    assert "--include PATH" in labsupport(*command, status=2)
    labsupport(*command, "--include", "lessons/week1", "lessons/how.md")
    assert "will not see the image no such.png" in labsupport(*command)
    assert {"lessons/week1/data.csv", "lessons/how.md"} < edition.read_manifest(tmp_path / "edition").keys()


@pytest.mark.parametrize("seed", range(6))
def test_over_a_term_learners_get_only_what_is_harmless_or_was_named(course, hand_out, seed):  # noqa: F811
    generator = random.Random(seed)
    folders = ["lessons/a/", "lessons/a/b/", "docs/c/"]
    paths = [f"{folder}{name}" for folder in ("lessons/", *folders) for name in ("x.txt", "y z.txt")]
    files, overruled = {}, {}

    def is_beside_submission(name, below=""):
        around = [folder for folder in folders if name.startswith(folder) and not below.startswith(folder)]
        return any(data == ANSWER and other.startswith(tuple(around)) for other, data in files.items())

    for _ in range(10):
        files |= {
            name: generator.choice([b"1", b"2", b"3", ANSWER, MARKS, QUOTE]) for name in generator.sample(paths, 3)
        }
        write(course, files)
        present = [name for name in (*folders, *paths, "none") if name == "none" or (course / name).exists()]
        words = generator.sample(present, generator.randrange(3))
        harmless = {name for name, data in files.items() if data.isdigit()}
        still = {name: data for name, data in overruled.items() if name in harmless or files[name] == data}
        overruled = {} if "none" in words else still
        for word in words:
            inside = (name for name in harmless if name.startswith(word) and is_beside_submission(name))
            freed = [word] if word in files else [name for name in inside if not is_beside_submission(name, word)]
            overruled |= {name: files[name] for name in freed}

        assert hand_out(*words)[0] == {name for name in harmless if not is_beside_submission(name)} | overruled.keys()
        record = course / "edition" / inclusion.FILE
        assert set(json.loads(record.read_bytes()) if record.exists() else ()) == overruled.keys()
