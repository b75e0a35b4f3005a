"""The `problems` command writes a paper that reveals nothing, and a key that it never replaces by accident."""

import html
import re
import subprocess

import pytest

from labsupport import cli, environment, practice
from labsupport.problems import paper
from labsupport.problems.catalogue import FAMILIES
from tests.problems.programs import PROBLEMS
from tests.support.machine import chromium_program

SEED = 918273645546372819


@pytest.fixture
def problems(tmp_path, monkeypatch):
    monkeypatch.setattr(environment, "enter", lambda argv: None)
    return lambda *options: cli.main(["problems", "--out", str(tmp_path / "exam"), *map(str, options)])


def written(tmp_path):
    return {path.name: path.read_text("utf-8") for path in tmp_path.glob("exam/*.html")}


def test_only_the_key_has_the_answers_and_the_seeds(problems, tmp_path):
    assert problems("--seed", SEED, "--title", "<i>Final</i>") == 0
    pages = written(tmp_path)
    assert "&lt;i&gt;Final" in pages["paper.html"]
    assert not re.search(r"\d{12}|seed|Answer:", pages["paper.html"])
    key = html.unescape(pages["key.html"])
    calls = re.findall(r'practice\("(.+?)", seed=(\d+)\)', key)
    assert [family for family, _ in calls] == list(FAMILIES)
    for family, seed in calls:
        problem = practice(family, int(seed))
        assert problem.picture in pages["paper.html"]
        assert all(f"Answer: {part.key}." in key for part in problem.parts)


def test_each_problem_has_a_header_points_that_add_up_and_a_reason_that_only_the_key_gives():
    for name, page in paper.render(SEED, list(FAMILIES), "Exam").items():
        part_points = re.compile(r'class="points">(\d+)')
        assert f"Total: {sum(map(int, part_points.findall(page)))} points" in page
        for family, section in zip(FAMILIES, page.split("<section>")[1:], strict=True):
            assert re.match(r"<header>(Key: )?Exam · paper \w{6}", section)
            assert f"({sum(map(int, part_points.findall(section)))} points)</h2>" in section
            assert section.count("Explain why") == 1
            assert (html.escape(paper.REASONS[family].rule) in section) == (name == "key.html")


def test_a_released_seed_keeps_its_paper():
    assert "paper 19333C" in paper.render(SEED, [*FAMILIES, "paxos"], "Exam")["paper.html"]


def test_a_paper_has_a_duration_and_a_student_number_on_each_page(problems, tmp_path):
    options = ("--families", "paxos,faulty-rpc", "--replace")
    assert problems(*options) == 0
    assert "Duration: 25 minutes. Total: 12 points." in written(tmp_path)["paper.html"]
    assert written(tmp_path)["paper.html"].count("Student number:") == 2
    assert problems(*options, "--minutes", 45) == 0
    assert problems(*options, "--minutes", 0) == 2
    assert all("Duration: 45 minutes" in page for page in written(tmp_path).values())


def test_the_key_also_explains_the_servers_that_cannot_win():
    part = practice("raft-logs", 1).parts[-1]
    assert part.refute(f"n1, {part.key}").removeprefix("Your answer includes n1. ") in part.explanation != ""
    assert "n1" not in part.key


@pytest.mark.parametrize("own_rules", [None, "*.log", "*.log\r\n!*.html\r\n"])
def test_git_takes_neither_the_paper_nor_the_key_but_the_instructors_own_files(problems, tmp_path, own_rules):
    rules = tmp_path / "exam/.gitignore"
    rules.parent.mkdir()
    (tmp_path / "exam/notes.html").write_text("mine")
    if own_rules:
        rules.write_bytes(own_rules.encode())
    assert problems("--families", "paxos") == 0
    first = rules.read_bytes()
    assert problems("--families", "paxos", "--replace") == 0
    assert rules.read_bytes() == first and first.startswith((own_rules or "").encode())
    subprocess.run(["git", "init", "-q"], cwd=tmp_path, check=True)
    taken = subprocess.check_output(["git", "ls-files", "--others", "--exclude-standard"], cwd=tmp_path, text=True)
    assert taken.split() == ["exam/.gitignore", "exam/notes.html"]


def test_a_second_run_replaces_a_different_paper_only_on_request(problems, tmp_path, capsys):
    assert problems("--families", "paxos") == 0
    first = written(tmp_path)
    seed = re.search(r"seed of the paper is (\d+)", first["key.html"])[1]
    assert problems("--families", "paxos", "--seed", seed) == 0
    assert capsys.readouterr().err == ""
    assert problems("--families", "paxos") == 2
    assert "--replace" in capsys.readouterr().err
    assert written(tmp_path) == first
    assert problems("--families", "paxos", "--seed", 7, "--replace") == 0
    assert "could guess" in capsys.readouterr().err
    assert all(page != first[name] for name, page in written(tmp_path).items())


def test_a_repeated_family_gives_new_problems_that_differ_from_the_lessons():
    assert len({problem.picture for problem in [*paper.problems_of(1, ["paxos"] * 3), practice("paxos", 1)]}) == 4


@pytest.mark.parametrize("families", ["paxos,raft", ","])
def test_an_unknown_family_writes_nothing(problems, tmp_path, capsys, families):
    assert problems("--families", families) == 2
    assert "raft-logs" in capsys.readouterr().err
    assert not (tmp_path / "exam").exists()


def test_a_file_in_place_of_the_folder_is_explained(problems, tmp_path, capsys):
    (tmp_path / "exam").write_text("notes")
    assert problems("--families", "paxos", "--replace") == 2
    assert "writable folder" in capsys.readouterr().err
    assert (tmp_path / "exam").read_text() == "notes"


@pytest.mark.long
def test_each_problem_prints_on_one_page(monkeypatch):
    from playwright.sync_api import sync_playwright

    program = chromium_program()
    with sync_playwright() as playwright:
        options = ["--no-sandbox", "--disable-gpu", "--disable-background-networking"]
        page = playwright.chromium.launch(executable_path=program, args=options).new_page()
        families = ["schedules", *FAMILIES]  # The tallest problem shares the first page with the title.
        problems = [*paper.problems_of(SEED, families), *PROBLEMS]
        monkeypatch.setattr(paper, "problems_of", lambda seed, families: problems)
        page.set_content(paper.render(SEED, families, "Exam")["paper.html"])
        for size in ("A4", "Letter"):
            assert len(re.findall(rb"/Type /Page\b", page.pdf(format=size))) == len(problems)
