"""``lectures`` writes notebooks and decks, keeps them out of Git, and never loses what a lecturer typed."""

from __future__ import annotations

import json
import random
import subprocess

import nbformat
import pytest
from nbformat.v4 import new_code_cell, new_markdown_cell, new_notebook, new_output

from labsupport import cli, locations
from labsupport.documents import versions
from labsupport.environment import downloads, program_cache
from labsupport.instructor.lectures.command import generate
from tests.support import given


@pytest.fixture
def lesson(tmp_path):
    path = tmp_path / "05_small.ipynb"
    cells = [new_markdown_cell("# Small"), new_code_cell("print(1)", metadata={"tags": ["demo"]})]
    nbformat.write(new_notebook(cells=cells), path)
    return path


def append(path, text):
    notebook = nbformat.read(path, 4)
    notebook.cells[0].source += f"\n\n{text}"
    nbformat.write(notebook, path)


def rehearse(path, output):
    notebook = nbformat.read(path, 4)
    notebook.cells[2].outputs.append(new_output("stream", text=output))
    notebook.cells.append(new_code_cell())
    nbformat.write(notebook, path)


def test_the_command_writes_a_deck_with_figures_and_notes_that_git_ignores(tmp_path, monkeypatch):
    for name in ("lessons", "solutions"):
        (tmp_path / name).symlink_to(given.ROOT / name)
    monkeypatch.setattr(locations, "COURSE", tmp_path)
    monkeypatch.setattr(cli.environment, "enter", lambda argv: None)
    assert cli.main(["lectures", "--lessons", "10"]) == 0
    deck = (tmp_path / "lectures" / "lecture_10.slides.html").read_text("utf-8")
    assert 'src="data:image/svg+xml' in deck
    assert "../lessons/" not in deck
    assert "<details>" not in deck
    assert '<aside class="notes">' in deck
    subprocess.run(["git", "init", "-q"], cwd=tmp_path, check=True)
    assert b"lecture" not in subprocess.check_output(["git", "status", "--porcelain"], cwd=tmp_path)


def test_no_sequence_of_edits_loses_text_and_the_deck_follows_them(lesson, tmp_path, capsys):
    notebook = tmp_path / "lectures" / "lecture_05.ipynb"
    deck = notebook.with_suffix(".slides.html")
    generate([lesson], tmp_path)
    actions = ["rehearse", "lesson", "lecture", "lesson", "deck", "rename"]
    typed = []
    is_edited = False
    for step, action in enumerate(actions + random.Random(1).choices(actions, k=10)):
        text = f"typed{step}here"
        if action == "rename":
            notebook.rename(notebook.with_stem(f"mine{step}"))
        elif action == "deck":
            deck.write_text(deck.read_text("utf-8") + text, "utf-8")
        elif action == "rehearse":
            rehearse(notebook, text)
        else:
            append(lesson if action == "lesson" else notebook, text)
        typed += [] if action == "rename" else [text]
        is_edited = action == "lecture" or (is_edited and action != "rename")

        assert generate([lesson], tmp_path) == 0
        report = capsys.readouterr().out
        stored = "".join(path.read_text("utf-8") for path in tmp_path.rglob("*") if path.is_file())
        assert [one for one in typed if one not in stored] == []
        assert ("because you edited it" in report) == is_edited
        assert (text in deck.read_text("utf-8")) == (action == "lecture" or (action == "lesson" and not is_edited))
        if action == "lesson" and is_edited:
            assert "lacks the lesson's latest changes" in report


def test_a_second_run_writes_nothing(lesson, tmp_path, capsys):
    generate([lesson], tmp_path)
    assert "wrote" in capsys.readouterr().out
    generate([lesson], tmp_path)
    assert "wrote" not in capsys.readouterr().out


def test_a_damaged_lecture_is_kept_and_does_not_stop_the_others(lesson, tmp_path, capsys):
    generate([lesson], tmp_path)
    damaged = tmp_path / "lectures" / "lecture_05.ipynb"
    damaged.write_text('{"cells": [')
    other = lesson.with_stem("06_other")
    other.write_bytes(lesson.read_bytes())
    assert generate([lesson, other], tmp_path) == 1
    assert "repair or rename it" in capsys.readouterr().err
    assert damaged.read_text() == '{"cells": ['
    assert damaged.with_name("lecture_06.slides.html").exists()


def test_without_a_network_a_deck_uses_the_cache_or_says_what_it_lacks(lesson, tmp_path, monkeypatch, capsys):
    def refuse(*arguments):
        raise downloads.DownloadError("no route")

    deck = tmp_path / "lectures" / "lecture_05.slides.html"
    generate([lesson], tmp_path)
    monkeypatch.setattr(downloads.Downloader, "read", refuse)
    with monkeypatch.context() as patch:
        patch.setattr(program_cache, "user_cache", lambda: tmp_path / "empty")
        assert generate([lesson, lesson], tmp_path) == 0
    assert capsys.readouterr().err.count("will load it from the internet: no route") == 1
    assert 'src="https://' in deck.read_text("utf-8")

    generate([lesson], tmp_path)
    assert capsys.readouterr().err == ""
    assert 'src="https://' not in deck.read_text("utf-8")


@pytest.mark.parametrize(("text", "copies"), [("generated", []), ("edited", ["edited"])])
def test_a_deck_of_2_0_0_is_backed_up_only_if_it_was_edited(lesson, tmp_path, text, copies):
    deck = tmp_path / "lectures" / "lecture_05.slides.html"
    deck.parent.mkdir()
    deck.write_text(text)
    deck.with_name(".generated.json").write_text(json.dumps({deck.name: versions.digest(b"generated")}))
    assert generate([lesson], tmp_path) == 0
    append(lesson, "A correction")
    assert generate([lesson], tmp_path) == 0
    assert [path.read_text() for path in tmp_path.glob("backups/*/lectures/*")] == copies
