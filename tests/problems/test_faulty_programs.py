"""A faulty program's answer is in the key, and neither on the paper nor among the learners' files."""

import ast
import html
import re
import subprocess
import sys

import pytest

from labsupport.errors import LearnerError, SetupError
from labsupport.instructor.edition import edition
from labsupport.problems import faulty_programs, paper
from labsupport.problems.faulty_programs import FAMILIES, FOLDER
from labsupport.view.cards import prose
from tests.problems.programs import PROBLEMS, PROGRAMS, lessons_of
from tests.support import judging

EVERY_PROGRAM = [family for family, (_, names) in FAMILIES.items() for _ in names]


def test_each_program_is_short_has_no_commentary_and_makes_a_stored_answers_mistake():
    assert {path.stem for path in FOLDER.glob("*.toml")} == set(PROGRAMS)
    assert all(len(lessons_of(family)) == 1 for family in FAMILIES)
    for problem in PROBLEMS:
        assert len(problem.printed.splitlines()) <= 22
        assert "#" not in problem.printed
        statements = [node for node in ast.walk(ast.parse(problem.printed)) if isinstance(node, ast.Expr)]
        assert not any(isinstance(statement.value, ast.Constant) for statement in statements)
        assert problem.mistake.misconception in map(judging.misconception, judging.answer_files(problem.exercise))


def test_the_paper_lists_the_checked_program_and_only_the_key_has_the_answer(monkeypatch):
    monkeypatch.setattr(paper, "problems_of", lambda seed, families: PROBLEMS)
    pages = paper.render(1, [], "Exam")
    sections = [pages[name].split("<section>")[1:] for name in ("paper.html", "key.html")]
    for problem, question, key in zip(PROBLEMS, *sections, strict=True):
        (listing,) = re.findall(r"<pre>([^<]*)</pre>", question)
        assert [line[4:] for line in html.unescape(listing).splitlines()] == problem.printed.splitlines()
        mistake = problem.mistake
        assert mistake.misconception not in question
        for answer in (f": R{mistake.breaks}.", mistake.fault, mistake.effect, mistake.repair):
            assert prose(answer) in key and prose(answer) not in question


def test_the_statement_describes_no_call_that_only_the_repair_uses():
    for problem in PROBLEMS:
        of_the_repair = set(re.findall(r"\w+", problem.program)) - set(re.findall(r"\w+", problem.printed))
        described = set(re.findall(r"`(?:\w+\.)*([a-z_]+)[`(]", problem.statement))
        assert not described & of_the_repair, problem.statement


def test_seeds_reach_every_mistake_and_no_paper_shows_a_program_twice(monkeypatch):
    monkeypatch.setattr(faulty_programs, "read", lambda name, title: PROGRAMS[name])
    papers = [paper.problems_of(seed, EVERY_PROGRAM) for seed in range(40)]
    assert all(len({problem.program for problem in problems}) == len(PROGRAMS) for problems in papers)
    assert len({problem.printed for problems in papers for problem in problems}) == len(PROBLEMS)
    with pytest.raises(LearnerError, match="faulty-rpc too often"):
        paper.problems_of(1, [*EVERY_PROGRAM, "faulty-rpc"])


def test_a_seed_keeps_its_programs():
    assert "paper EF46AE" in paper.render(1, EVERY_PROGRAM, "Exam")["paper.html"]


@pytest.mark.parametrize(
    ("old", "new", "cause"),
    [
        ("stages = ", "stages ", "line 2"),
        ("program = ", "code = ", "'program' is missing"),
        ("breaks = 3", "breaks = 4", "no requirement 4"),
        ("ttl_s=2", "ttl_s=3", "exactly once"),
    ],
)
def test_a_wrongly_edited_program_is_refused(old, new, cause, tmp_path, monkeypatch):
    (tmp_path / "lease.toml").write_text((FOLDER / "lease.toml").read_text("utf-8").replace(old, new, 1), "utf-8")
    monkeypatch.setattr(faulty_programs, "FOLDER", tmp_path)
    with pytest.raises(SetupError, match=f"(?s)lease.toml.*{cause}"):
        paper.render(1, ["faulty-election"], "Exam")


def test_the_learners_edition_has_no_program_or_key_and_still_prints_the_theory(tmp_path):
    files = edition.given_out()
    everything = b"".join(files.values())
    for problem in PROBLEMS:
        assert problem.program.encode() not in everything
        assert problem.mistake.effect.encode() not in everything
    for name, data in files.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_bytes(data)
    script = (
        "from labsupport.problems import paper\nfor one in 'paxos', 'faulty-rpc': print(paper.render(1, [one], ''))"
    )
    done = subprocess.run([sys.executable, "-c", script], cwd=tmp_path, capture_output=True, text=True)
    assert "Total: 6 points" in done.stdout
    assert "no programs for faulty-rpc" in done.stderr
