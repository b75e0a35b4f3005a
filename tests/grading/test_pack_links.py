"""Each file that a learner's own text links to is packed or named, and `pack` takes an assignment's name."""

import json
import random
import types
import urllib.parse
import zipfile

import pytest

from labsupport import cli, locations
from labsupport.documents import edition_files
from labsupport.lessons import route
from labsupport.submissions import linked_files
from tests.grading.test_layouts import BLANK, RIGHT, write
from tests.grading.test_pack import START, WITH_MODULE, folder, graded_values  # noqa: F401 - It is a fixture.

pytestmark = pytest.mark.usefixtures("folder")
ARCHIVE = "00_start_here_submission.zip"
PACKED = ["diagram.png", "photos/my sketch.JPG", "図/größe (1).svg", "./photos/../same.webp"]
NAMED = ["../above.png", "notes.pdf", "missing.png", "shortcut.png", "elsewhere/private.png"]
NO_FILES = ["https://example.org/a.png", "attachment:pasted.png", "#heading", "mailto:ada@example.org", "photos"]
FORMS = [
    "![a]({quoted})",
    "[a](<{plain}> 'title')",
    '<img src="{plain}" width=9>',
    "![a][{number}]\n\n[{number}]: {quoted}",
]


def with_text(tmp_path, text):
    whole = json.loads(WITH_MODULE[START])
    whole["cells"].append({"cell_type": "markdown", "source": text})
    write(tmp_path, WITH_MODULE | {START: json.dumps(whole)})


def pack(capsys):
    """Return the packed files other than the answer, and the names of those that were left out."""
    assert cli.main(["pack", "00"]) == 0
    lines = [line for line in capsys.readouterr().out.splitlines() if line.startswith("Left out ")]
    with zipfile.ZipFile(ARCHIVE) as archive:
        packed = set(archive.namelist()) - set(WITH_MODULE)
    return packed, {line.removeprefix("Left out ").partition(", because")[0] for line in lines}


def in_lessons(links):
    return {urllib.parse.urljoin("/lessons/", link).removeprefix("/") for link in links}


@pytest.mark.parametrize("seed", range(8))
def test_a_linked_file_is_packed_or_named_and_no_other_is(tmp_path, capsys, seed):
    draw = random.Random(seed)
    existing = in_lessons([*PACKED, "../above.png", "notes.pdf", "unlinked.png", "../private/private.png"])
    write(tmp_path, dict.fromkeys(existing, "a picture"))
    (tmp_path / "lessons/shortcut.png").symlink_to("unlinked.png")
    (tmp_path / "lessons/elsewhere").symlink_to("../private")
    links = draw.sample([*PACKED, *NAMED, *NO_FILES], k=7)
    paragraphs = ["`![only code](unlinked.png)`", "[1]: Lamport"]
    for number, link in enumerate(links):
        quoted = urllib.parse.quote(link, safe="/:#@")
        paragraphs.append(draw.choice(FORMS).format(plain=link, quoted=quoted, number=number))
    with_text(tmp_path, "\n\n".join(paragraphs))
    assert pack(capsys) == (in_lessons(set(links) & set(PACKED)), in_lessons(set(links) & set(NAMED)))
    assert graded_values(tmp_path / ARCHIVE) == [1]


def test_a_picture_at_jupyterlabs_own_address_is_named_and_one_on_the_web_is_not(tmp_path, capsys):
    write(tmp_path, {"lessons/a.png": "a picture"})
    with_text(tmp_path, "![](http://127.0.0.1:8888/files/a.png?_xsrf=2) ![](https://example.org/files/b.png)")
    assert pack(capsys) == (set(), {"a.png"})


def test_a_picture_beyond_the_limit_is_named_and_a_smaller_one_still_fits(tmp_path, capsys):
    half = linked_files.MAX_PICTURE_BYTES // 2
    write(tmp_path, {"lessons/a.png": bytes(half), "lessons/b.png": bytes(half + 1), "lessons/c.png": bytes(half)})
    with_text(tmp_path, "![](a.png) ![](a.png) ![](b.png) ![](c.png)")
    assert pack(capsys) == ({"lessons/a.png", "lessons/c.png"}, {"lessons/b.png"})


def test_a_file_of_the_edition_is_the_learners_only_once_they_have_changed_it(tmp_path, capsys, monkeypatch):
    given = {"lessons/map.png": b"given", "lessons/sheet.png": b"given", "lessons/syllabus.pdf": b"given"}
    manifest = {name: edition_files.digest_in_manifest(name, data) for name, data in given.items()}
    write(tmp_path, given | {edition_files.MANIFEST: json.dumps(manifest), "lessons/sheet.png": b"filled in"})
    with_text(tmp_path, "![](map.png) ![](sheet.png) [syllabus](syllabus.pdf)")
    monkeypatch.setattr(linked_files, "locations", type(locations)("locations"))
    linked_files.locations.COURSE = tmp_path
    assert pack(capsys) == ({"lessons/sheet.png"}, set())


@pytest.mark.parametrize(("own", "packed"), [("", set()), ("See ![](sketch.png)", {"lessons/sketch.png"})])
def test_a_picture_is_the_learners_even_if_the_lesson_suggests_its_name(tmp_path, capsys, monkeypatch, own, packed):
    write(tmp_path, {"lessons/sketch.png": "a picture"})
    with_text(tmp_path, "Draw [a sketch](sketch.png).")
    original = (tmp_path / START).read_bytes()
    monkeypatch.setattr(linked_files, "conversion", types.SimpleNamespace(unedited=lambda lesson: original))
    with_text(tmp_path, f"Draw [a sketch](sketch.png). {own}")
    assert pack(capsys) == (packed, set())


@pytest.mark.parametrize("words", [["week-01"], ["Week-01"], ["00", "project"], ["00,project"]])
def test_an_assignment_stands_for_its_lessons(tmp_path, monkeypatch, words):
    term = (route.Assignment("week-01", ("00", "17.1")), route.Assignment("project", ("17.2", "17.3")))
    monkeypatch.setattr(route, "current", lambda: term)
    write(tmp_path / "lessons", BLANK)
    write(tmp_path, WITH_MODULE | {"raft.py": RIGHT})
    assert cli.main(["pack", *words]) == 0
    assert graded_values(tmp_path / "00_start_here_17_raft_project_submission.zip") == [1, 1]


def test_an_unknown_assignment_gets_the_names_of_the_term(monkeypatch, capsys):
    monkeypatch.setattr(route, "current", lambda: (route.Assignment("week-01", ("00",)),))
    assert cli.main(["pack", "week-1"]) == 2
    assert "one of week-01" in capsys.readouterr().err
