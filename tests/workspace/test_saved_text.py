"""Text that was saved can be recovered from a bounded number of versions, and keeping them never blocks a save."""

import asyncio
import json
import logging
import random
import shutil
import subprocess
from unittest import mock

import nbformat
import pytest
from jupyter_events.logger import EventLogger
from jupyter_server.services.contents.filemanager import AsyncFileContentsManager
from nbformat.v4 import new_code_cell, new_notebook, new_output

from labsupport.cli.saved_text_routes import Keeper
from labsupport.instructor.grading.intake import submissions
from labsupport.workspace import saved_text

NAME = "lessons/tour/1_first.ipynb"
WORDS = ("for", "in", "self", "return", "message", "ctx.send(", "peer", "seen", "=", "if", "not", "term", "log[-1]")


def notebook_with(answer, notes=""):
    cells = [new_code_cell(answer, id="answer"), new_code_cell(notes, id="notes")]
    return new_notebook(cells=cells, metadata={"kernelspec": {"name": "python3", "display_name": "Python"}})


class Server:
    """Jupyter's own contents manager with the course's hook. Its root lies above the course."""

    def __init__(self, root, **options):
        self.course = root / "course"
        self.file = self.course / NAME
        self.file.parent.mkdir(parents=True)
        self.manager = AsyncFileContentsManager(root_dir=str(root), **options)
        self.manager.notary.db_file = ":memory:"
        self.manager.notary.secret = b"test"
        self.keeper = Keeper(root, self.course, logging.getLogger("server"))
        self.keeper.attach(self.manager)
        self.text = self.keeper.saved_text(f"course/{NAME}")

    def save(self, notebook, path=f"course/{NAME}"):
        asyncio.run(self.manager.save({"type": "notebook", "content": notebook}, path))

    def rename(self, old, new):
        async def rename():
            await self.manager.rename(old, new)
            await asyncio.sleep(0)  # Jupyter calls its listeners in a task.

        asyncio.run(rename())

    def history(self, path):
        versions = self.keeper.saved_text(path).versions()
        return ["".join(json.loads(version.read_bytes())["cells"][0]["source"]) for version in versions]

    def answers(self):
        return set(self.history(f"course/{NAME}"))

    def size(self):
        return sum(path.stat().st_size for path in self.course.glob("backups/**/*") if path.is_file())


@pytest.fixture
def server(tmp_path, monkeypatch):
    monkeypatch.setattr("os.fsync", lambda descriptor: None)  # These tests save a thousand times.
    return Server(tmp_path)


def new_answer(generator, lines=3):
    return "\n".join(f"{' '.join(generator.choices(WORDS, k=4))} {generator.getrandbits(32):x}" for _ in range(lines))


def typing(generator, saves):
    """Yield a cell's text at each save, while a learner types and corrects typos."""
    text = ""
    for _ in range(saves):
        if generator.random() < 0.3:
            text = text[: -generator.randint(1, 4)]
        text += "".join(generator.choices("abcdefghijklmnop \n", k=generator.randint(1, 8)))
        yield text


@pytest.mark.parametrize("seed", range(2))
def test_recent_answers_survive_any_mix_of_events_and_ten_times_the_saves_take_no_more_space(server, seed):
    generator = random.Random(seed)
    page = notebook_with("pass")
    server.save(page)
    answers = []
    sizes = []
    while len(sizes) < 10 * saved_text.MAX_VERSIONS:
        event = generator.choice(["save", "save", "reload", "revert", "overwrite"])
        if event != "reload":
            answers.append(new_answer(generator))
            page = notebook_with(answers[-1])
        if event != "save":
            answers.append(new_answer(generator))
            nbformat.write(notebook_with(answers[-1]), server.file)
        if event in ("reload", "revert"):
            server.text.keep(page)  # versions.js sends the text before and after a reload.
            page = nbformat.read(server.file, 4)
            server.text.keep(page)
        else:
            server.save(page)
        assert set(answers[-saved_text.RECENT_VERSIONS :]) <= server.answers()
        sizes.append(server.size())
    assert len(server.text.versions()) == saved_text.MAX_VERSIONS
    assert sizes[-1] < 1.1 * sizes[saved_text.MAX_VERSIONS]


@pytest.mark.parametrize("step", [1000, 5], ids=["at once", "with backspace"])
@pytest.mark.parametrize("seed", range(2))
def test_typing_on_does_not_push_out_a_deleted_answer(server, seed, step):
    generator = random.Random(seed)
    for _ in range(saved_text.MAX_VERSIONS):  # Earlier attempts have filled every place.
        server.text.keep(notebook_with(new_answer(generator)))
    answer = new_answer(generator)
    for length in [*range(0, len(answer), 7), *range(len(answer), 0, -step)]:
        server.text.keep(notebook_with(answer[:length]))
    for notes in typing(generator, saves=400):
        server.text.keep(notebook_with("", notes))
    assert answer in server.answers()


def test_a_version_is_a_valid_notebook_with_the_tags_and_without_outputs(server):
    notebook = notebook_with("print('Zoë')")
    notebook.cells[0].metadata.tags = ["instructor-only"]
    server.save(notebook)
    notebook.cells[0].update(outputs=[new_output("stream", text="a result")], execution_count=1)
    notebook.metadata.widgets = {"state": "a result"}
    server.save(notebook)
    [version] = server.text.versions()
    assert "a result" not in version.read_text("utf-8")
    kept = nbformat.read(version, 4)
    nbformat.validate(kept)
    assert (kept.cells[0].source, kept.cells[0].metadata.tags) == ("print('Zoë')", ["instructor-only"])


def test_the_list_of_versions_names_deleted_lines_but_not_unfinished_ones(server):
    before = server.text.keep(notebook_with("kept = 1\ndeleted = 2\nunfini"))
    assert server.text.earlier_versions(notebook_with("kept = 1\nunfinished = 3")) == [(before, ["deleted = 2"])]


def test_the_list_quotes_an_answer_before_its_starter_code(server):
    server.text.keep(notebook_with("def starter():"))
    answer = server.text.keep(notebook_with("def starter():\n    mine = 1"))
    assert server.text.earlier_versions(notebook_with(""))[-1] == (answer, ["mine = 1", "def starter():"])


def test_the_list_omits_the_present_text_however_it_was_folded_and_quotes_no_metadata(server):
    def keep(answer, **metadata):
        notebook = notebook_with(answer)
        notebook.cells[0].metadata.update(metadata)
        return server.text.keep(notebook)

    keep("present")
    keep("lost")
    lost = keep("lost", jupyter={"source_hidden": True})
    tagged = keep("present", tags=["mine"])
    keep("present", jupyter={"source_hidden": True})
    saved = keep("present")
    assert server.text.earlier_versions(notebook_with("present")) == [(lost, ["lost"]), (tagged, [])]
    assert server.text.earlier_versions(notebook_with("unsaved"))[-1] == (saved, ["present"])


@pytest.mark.parametrize("seed", range(3))
def test_versions_follow_any_renames_of_notebooks_and_folders_also_onto_names_that_had_versions(server, tmp_path, seed):
    generator = random.Random(seed)
    folders = ["course/a", "course/b", "course/a.v2"]
    names = [f"{folder}{rest}.ipynb" for folder in folders for rest in ("", "/a", "/é.1", "/a/deep")]
    histories = {name: [] for name in names}
    for step in range(80):
        event = generator.choice(["save", "save", "delete", "notebook", "notebook", "folder"])
        old, new = generator.sample(folders if event == "folder" else names, 2)
        if event == "save":
            (tmp_path / old).parent.mkdir(parents=True, exist_ok=True)
            server.save(notebook_with(f"answer {step}"), old)
            histories[old].append(f"answer {step}")
        elif event == "delete":
            (tmp_path / old).unlink(missing_ok=True)
        elif (tmp_path / old).exists():
            shutil.rmtree(tmp_path / new, ignore_errors=True)
            (tmp_path / new).unlink(missing_ok=True)
            (tmp_path / new).parent.mkdir(parents=True, exist_ok=True)
            server.rename(old, new)
            for name in [name for name in names if name == old or name.startswith(f"{old}/")]:
                histories[new + name.removeprefix(old)] += histories[name]
                histories[name] = []
        assert {name: server.history(name) for name in names} == histories


def test_joining_two_full_histories_removes_no_version_and_the_next_save_replaces_only_one(server):
    for path in (f"course/{NAME}", "course/copy.ipynb"):
        (server.course.parent / path).write_text(f"damaged {path}")
        for number in range(saved_text.MAX_VERSIONS):
            server.save(notebook_with(f"{path} {number}"), path)
    server.file.unlink()
    server.rename("course/copy.ipynb", f"course/{NAME}")
    assert len(server.answers()) == 2 * saved_text.MAX_VERSIONS
    assert len(list(server.course.glob("backups/**/unreadable.txt"))) == 2
    server.save(notebook_with("next"))
    assert len(server.answers()) == 2 * saved_text.MAX_VERSIONS


@pytest.mark.parametrize("place", ["outside.ipynb", "course/as_text.json", "course/blocked.ipynb"])
def test_versions_that_cannot_follow_stay_until_the_notebook_returns(server, place):
    server.save(notebook_with("answer"))
    (server.course / "backups" / "saved-text" / "blocked").write_text("a file in the way")
    server.rename(f"course/{NAME}", place)
    assert server.answers() == {"answer"}
    server.rename(place, f"course/{NAME}")
    assert server.answers() == {"answer"}


def test_saves_are_kept_if_an_old_jupyter_events_refuses_the_listener(tmp_path):
    with mock.patch.object(EventLogger, "add_listener", side_effect=Exception("the signature differs")):
        server = Server(tmp_path)
    server.save(notebook_with("answer"))
    assert server.answers() == {"answer"}


def test_a_version_is_read_only_and_as_private_as_its_notebook(server):
    nbformat.write(notebook_with("private"), server.file)
    server.file.chmod(0o600)
    server.save(notebook_with("still private"))
    assert [path.stat().st_mode & 0o777 for path in server.text.versions()] == [0o400, 0o400]


@pytest.mark.parametrize("damaged", [b'<<<<<<< HEAD\n{"cells": [', b'{"cells": [1]}', b"\xff\xfe\xfd"])
def test_a_damaged_file_is_kept_as_it_is_when_a_save_overwrites_it(server, damaged):
    server.file.write_bytes(damaged)
    server.save(notebook_with("new"))
    assert [path.read_bytes() for path in server.course.glob("backups/**/*.txt")] == [damaged]
    assert server.answers() == {"new"}


def test_a_repair_in_the_text_editor_keeps_the_file_that_it_replaces_and_the_result(server):
    def save_as_text(text):
        asyncio.run(server.manager.save({"type": "file", "format": "text", "content": text}, f"course/{NAME}"))

    server.file.write_text("<<<<<<< mine\nan answer\n=======")
    save_as_text("=======")
    [damaged] = server.course.glob("backups/**/*.txt")
    assert "an answer" in damaged.read_text()
    save_as_text(nbformat.writes(notebook_with("repaired")))
    assert server.answers() == {"repaired"}


@pytest.mark.filterwarnings("ignore:Overriding existing pre_save_hook")  # Jupyter warns about any configured hook.
def test_a_failing_copy_warns_once_and_neither_blocks_the_save_nor_the_users_hook(tmp_path, caplog):
    seen = []
    server = Server(tmp_path, pre_save_hook=lambda path, **_: seen.append(path))
    (server.course / "backups").write_text("a file in the way")
    server.save(notebook_with("first"))
    server.save(notebook_with("second"))
    assert "second" in server.file.read_text() and len(seen) == 2
    assert caplog.text.count("cannot be kept") == 1


def test_only_the_courses_notebooks_get_versions_and_the_backups_of_an_update_stay(server, tmp_path):
    update = server.course / "backups" / "2020-01-01_120000" / NAME
    update.parent.mkdir(parents=True)
    for path in (update, tmp_path / "other.ipynb"):
        server.save(notebook_with("elsewhere"), path.relative_to(tmp_path).as_posix())
    assert not list(tmp_path.rglob("version-*"))
    for number in range(2 * saved_text.MAX_VERSIONS):
        server.save(notebook_with(f"answer = {number}"))
    assert "elsewhere" in update.read_text()


def test_git_ignores_the_versions_in_any_repository(server):
    server.save(notebook_with("answer"))
    subprocess.run(["git", "init", "-q"], cwd=server.course, check=True)
    listed = subprocess.check_output(["git", "status", "--porcelain", "-uall"], cwd=server.course, text=True)
    assert NAME in listed and "backups" not in listed


def test_the_grader_skips_the_versions_when_a_learner_submits_the_whole_folder(server):
    server.save(notebook_with("answer"))
    assert [path.as_posix() for path in submissions.files_in(server.course, ignored=None)] == [NAME]
