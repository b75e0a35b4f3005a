"""``release --include`` hands out what the instructor names and nothing else, and every run lists what goes out."""

from __future__ import annotations

import argparse
import csv
import json
import random
import re
import zipfile

import pytest

from labsupport.documents import conversion, edition_files, shipped
from labsupport.errors import LearnerError
from labsupport.instructor.edition import inclusion, release, selection
from labsupport.instructor.edition.shelf import Shelf
from tests.publish.editing import append, change, text_cell
from tests.publish.test_edits import SOLVED, course  # noqa: F401
from tests.publish.test_selection import MARKED, notebook, write
from tests.questions.authoring import NAME, hidden, labsupport, save, solution, text
from tests.workspace.editions import snapshot

WEEK = {"lessons/week1/how.txt": MARKED, "lessons/week1/data.csv": b"1", "lessons/week1/images/a b.png": b"2"}


@pytest.fixture
def hand_out(course, capsys, monkeypatch):  # noqa: F811
    """Return a function that renews an edition, and returns the instructor's files in it, and the output."""
    monkeypatch.chdir(course / "solutions")

    def run(*include, lessons="00", **options):
        capsys.readouterr()
        arguments = argparse.Namespace(for_learners=course / "edition", lessons=[lessons], include=include, **options)
        assert release.main(arguments) == 0
        printed = capsys.readouterr().out
        names = {
            name for name in edition_files.read_manifest(course / "edition") if name.startswith(("lessons/", "docs/"))
        }
        names -= shipped.listed()
        lines = re.findall(r"^included your (.*)/(.*?)$", printed, re.MULTILINE)
        assert sorted(f"{folder}/{file}" for folder, files in lines for file in files.split(", ")) == sorted(names)
        return names, printed

    return run


@pytest.mark.parametrize("word", ["lessons/exam.ipynb", "exam.ipynb"])
def test_a_notebook_in_solutions_goes_out_once_it_is_named_and_without_its_solution(course, hand_out, word):  # noqa: F811
    write(course, {"solutions/exam.ipynb": notebook(text_cell("a", solution("SECRET")))})
    assert hand_out(word)[0] == hand_out()[0] == {"lessons/exam.ipynb"}
    assert b"SECRET" not in (course / "edition/lessons/exam.ipynb").read_bytes()
    names, printed = hand_out("none")
    assert names == set() and "left out lessons/exam.ipynb" in printed


def test_a_folder_stands_for_its_present_files_without_a_marker(course, hand_out):  # noqa: F811
    write(course, WEEK)
    names, printed = hand_out()
    assert names == set() and "left out lessons/week1/\n" in printed and "--include PATH" in printed
    assert hand_out("lessons/week1")[0] == WEEK.keys() - {"lessons/week1/how.txt"}
    write(course, {"lessons/week1/marks.csv": b"Ada"})
    assert hand_out(str(course / "lessons/week1/how.txt"))[0] == hand_out()[0] == WEEK.keys()
    assert hand_out("none", "lessons/week1/data.csv")[0] == {"lessons/week1/data.csv"}
    names, printed = hand_out("none")
    assert names == set() and "no longer has lessons/week1/data.csv" in printed
    assert not (course / "edition/lessons/week1").exists()


@pytest.mark.parametrize("is_linked", [False, True])
def test_the_real_exam_cannot_take_a_practice_papers_place(course, hand_out, is_linked):  # noqa: F811
    write(course, {"docs/paper.html": b"Practice", "README.md": b"<a href='docs/paper.html'>" * is_linked})
    hand_out("docs/paper.html")
    before = snapshot(course / "edition"), (course / "edition.zip").read_bytes()
    write(course, {"docs/paper.html": b"Final"})
    for _ in range(2):
        with pytest.raises(LearnerError, match=r"have changed.*/paper\.html"):
            hand_out()
    assert (snapshot(course / "edition"), (course / "edition.zip").read_bytes()) == before
    assert hand_out("docs/paper.html")[0] == hand_out()[0] == {"docs/paper.html"}


def test_a_remembered_file_is_free_to_change_once_it_is_on_the_list(course, hand_out):  # noqa: F811
    write(course, {"docs/plan.pdf": b"1"})
    hand_out("docs/plan.pdf")
    write(course, {"docs/plan.pdf": b"2", selection.LIST: b"docs/plan.pdf"})
    assert hand_out()[0] == {"docs/plan.pdf"}


def test_a_folder_does_not_name_the_files_of_its_namesake_in_the_course(course):  # noqa: F811
    write(course, {"lessons/data/marks.csv": b"", "ours/lessons/data/a.csv": b""})
    choice = inclusion.choose([str(course / "ours/lessons/data")], None, {}, Shelf(course, course / "ours"))
    assert choice.names == {"lessons/data/a.csv"}


def test_a_remembered_file_that_has_become_a_link_is_withdrawn(course, hand_out):  # noqa: F811
    write(course, WEEK)
    hand_out("lessons/week1/data.csv")
    (course / "lessons/week1/data.csv").unlink()
    (course / "lessons/week1/data.csv").symlink_to(course / ".gitignore")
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


def as_written_by_1_9(folder, included):
    """Turn an edition into one of 1.9.0, which remembered only the `included` files, and none of the others."""
    manifest = edition_files.read_manifest(folder)
    del manifest[inclusion.FILE]
    (folder / inclusion.FILE).unlink()
    record = json.dumps(dict.fromkeys(included, "51f3a0c2d9e7b864")).encode()
    manifest[inclusion.FILE_OF_1_9] = edition_files.digest_in_manifest(inclusion.FILE_OF_1_9, record)
    write(folder, {inclusion.FILE_OF_1_9: record, edition_files.MANIFEST: json.dumps(manifest).encode()})


def test_an_edition_of_1_9_keeps_its_unchanged_files_as_if_they_were_named(course, hand_out):  # noqa: F811
    files = WEEK | {"docs/syllabus.md": b"[Solutions](../solutions/)", "lessons/linked.png": b"1"}
    write(course, files)
    append(course / SOLVED, text_cell("ours", "![](linked.png) [How](week1/how.txt)"))
    hand_out(*files)
    as_written_by_1_9(course / "edition", ["lessons/week1/how.txt"])
    write(course, {"lessons/week1/data.csv": b"marks", "lessons/new.csv": b"1", "lessons/linked.png": b"2"})
    with pytest.raises(LearnerError, match=r"have changed.*: lessons/week1/data\.csv\n"):
        hand_out()
    write(course, WEEK)
    names, printed = hand_out()
    assert names == files.keys() and "syllabus.md from the previous edition" in printed
    write(course, {"lessons/linked.png": b"3"})  # A file that a lesson needs stays free to change.
    assert hand_out()[0] == files.keys()


def test_a_named_notebook_has_not_changed_when_the_course_has_a_new_version(course, hand_out, monkeypatch):  # noqa: F811
    write(course, {"solutions/extra.ipynb": notebook(text_cell("a", "Reading"))})
    hand_out("lessons/extra.ipynb")
    monkeypatch.setitem(conversion.NOTEBOOK_METADATA["labsupport"], "version", "9.0.0")
    assert hand_out()[0] == {"lessons/extra.ipynb"}


def top_folder(archive):
    with zipfile.ZipFile(archive) as file:
        [name] = {name.partition("/")[0] for name in file.namelist()}
        return name, file.read(f"{name}/README.md")


def test_a_zip_file_unpacks_to_another_folder_than_one_with_other_content(course, hand_out):  # noqa: F811
    write(course, {"README.md": b"# Course\n"})
    workflow = course / "edition" / edition_files.WORKFLOW
    edits = [
        lambda: change(course / SOLVED, "smallest", source="Corrected"),
        lambda: change(course / SOLVED, "smallest", source="Corrected again"),
        lambda: workflow.write_bytes(edition_files.REQUIRED_LINE.sub(b'  LAB_REQUIRED: "00"', workflow.read_bytes())),
    ]
    for _ in range(2):
        hand_out()
        name, readme = top_folder(course / "edition.zip")
        assert name == "edition" and readme.startswith(b"# Course\n")
    folders = {"edition"}
    for edit in edits:
        edit()
        hand_out()
        name, readme = top_folder(course / "edition.zip")
        assert name not in folders and readme.count(b"labsupport update ~/Downloads/edition.zip") == 1
        assert readme.index(b"update") < readme.index(b"# Course")
        folders.add(name)
        archive = (course / "edition.zip").read_bytes()
        hand_out()
        assert (course / "edition.zip").read_bytes() == archive


def release_questions(tmp_path, *options, lessons="60", status=0):
    folders = ("--extra", tmp_path / "ours", "--for-learners", tmp_path / "edition")
    return labsupport("release", *folders, "--lessons", lessons, *options, status=status)


def test_the_pictures_that_a_question_links_to_go_out_and_no_other(tmp_path):
    pictures = {f"solutions/our {name}.png": name.encode() for name in ("cluster", "ring", "shop", "key")}
    write(tmp_path / "ours", pictures)
    links = '![](our%20cluster.png) ![](<our ring.png>) <img src="our shop.png">\n' + solution("![](our%20key.png)")
    save(tmp_path / "ours/solutions" / NAME, [text(links), solution("n = 3"), "assert n == 3"])
    release_questions(tmp_path, lessons="tour")
    assert [
        name for name in edition_files.read_manifest(tmp_path / "edition") if re.search("/our |lab_checks", name)
    ] == []
    release_questions(tmp_path)
    given = {path.stem for path in tmp_path.glob("edition/lessons/our *")}
    assert given == {"our cluster", "our ring", "our shop"}


def test_a_question_gets_a_marked_file_or_one_that_it_writes_only_if_that_is_named(tmp_path):
    write(tmp_path / "ours", WEEK | {"lessons/log.txt": b"1"})
    links = text("[How](week1/how.txt) ![](no%20such.png)")
    given = "n = open('log.txt').read()\nprint(2, file=open('log.txt', 'a'))"
    save(tmp_path / "ours/solutions" / NAME, [links, given, solution("m = int(n)"), "assert m == 1"])
    assert "--include PATH" in release_questions(tmp_path, status=2)
    assert selection.LIST in release_questions(tmp_path, "--include", "lessons/week1/how.txt", status=2)
    write(tmp_path / "ours", {selection.LIST: b"lessons/log.txt"})
    release_questions(tmp_path, "--include", "lessons/week1/how.txt")
    assert "links to lessons/no such.png, which learners lack" in release_questions(tmp_path)
    names = edition_files.read_manifest(tmp_path / "edition").keys()
    assert {"lessons/log.txt", "lessons/week1/how.txt"} < names and "lessons/week1/data.csv" not in names


@pytest.mark.parametrize("places", [["lessons"], ["lessons", "solutions"]], ids="+".join)
def test_a_file_that_only_hidden_tests_read_stays_out_and_still_grades(tmp_path, places):
    write(tmp_path / "ours", {f"{place}/expected.txt": b"7" for place in places})
    save(tmp_path / "ours/solutions" / NAME, [solution("n = '7'"), hidden("assert n == open('expected.txt').read()")])
    release_questions(tmp_path)
    assert [path for path in (tmp_path / "edition/lessons").rglob("*.*") if b"expected.txt" in path.read_bytes()] == []
    assert not (tmp_path / "edition/lessons/expected.txt").exists()
    book = json.loads((tmp_path / "edition/lessons" / NAME).read_bytes())
    next(cell for cell in book["cells"] if "exercise" in cell["metadata"].get("tags", ()))["source"] = "n = '7'"
    write(tmp_path, {f"week/ada/{NAME}": json.dumps(book).encode()})
    labsupport(
        "grade", tmp_path / "week", "--out", tmp_path / "results", "--extra", tmp_path / "ours", "--allow-unsandboxed"
    )
    [row] = csv.DictReader((tmp_path / "results/grades.csv").read_text("utf-8-sig").splitlines())
    assert float(row["points"]) == 1


@pytest.mark.parametrize("seed", range(6))
def test_over_a_term_learners_get_only_the_content_that_was_named(course, hand_out, seed):  # noqa: F811
    generator = random.Random(seed)
    folders = ["lessons/a/", "lessons/a/b/", "docs/c/"]
    paths = [f"{folder}{name}" for folder in ("lessons/", *folders) for name in ("x.txt", "y z.txt")]
    files, approved = {}, {}
    for _ in range(10):
        files |= {name: generator.choice([b"1", b"2", MARKED]) for name in generator.sample(paths, 2)}
        write(course, files)
        present = [name for name in (*folders, *paths, "none") if name == "none" or (course / name).exists()]
        words = generator.sample(present, generator.randrange(3))
        wanted = {} if "none" in words else dict(approved)
        for word in words:
            named = [word] if word in files else [one for one in files if one.startswith(word) and files[one] != MARKED]
            wanted |= {name: files[name] for name in named}

        if wanted.items() <= files.items():
            assert hand_out(*words)[0] == wanted.keys()
            approved = wanted
        else:
            with pytest.raises(LearnerError, match="have changed"):
                hand_out(*words)
        handed = {name: course / "edition" / name for name in paths}
        assert {name: path.read_bytes() for name, path in handed.items() if path.exists()} == approved
