"""Both sides edit, add, delete, move and label cells. The merge keeps each change, or reports it as a conflict."""

import argparse
import copy
import itertools
import json
import random

import pytest

from labsupport.documents import conflicts, conversion
from labsupport.documents.versions import cell_digest, source_of
from labsupport.errors import LearnerError
from labsupport.instructor.edition import release
from labsupport.workspace import commands, merge, order, three_way
from labsupport.workspace.folder import opened
from tests.workspace.clones import commit, git, update, with_solutions, write
from tests.workspace.editions import LESSON, notebook, sources

SOLVED = LESSON.replace("lessons", "solutions")


def text(name):
    return {"id": name, "cell_type": "markdown", "source": name, "metadata": {"tags": ["old"]}}


BASE = {"cells": [text(f"c{number}") for number in range(12)], "metadata": {}}


def by_id(book):
    return {cell["id"]: cell for cell in book["cells"]}


def changed(dice, side):
    book = copy.deepcopy(BASE)
    cells = book["cells"]
    for step in range(7):
        index = dice.randrange(len(cells))
        action = dice.choice(["edit", "add", "delete", "move", "slide", "tag"])
        if action == "edit":
            cells[index]["source"] += f" {side}{step}"
        elif action == "add":
            cells.insert(index, text(f"{side}{step}"))
        elif action == "delete":
            del cells[index]
        elif action == "move":
            block = [cells.pop(index) for _ in cells[index : index + dice.randint(1, 3)]]
            position = dice.randint(0, len(cells))
            cells[position:position] = block
        elif action == "slide":
            cells[index]["metadata"]["slideshow"] = {"slide_type": dice.choice(["fragment", "skip"])}
        else:
            cells[index]["metadata"]["tags"] = dice.choice([[side], ["old", side]])
    return book


def assert_order(ours, theirs, result, warnings):
    """Each reversal of two cells is kept, and there is a warning exactly if no order can keep them all."""
    shared = by_id(ours).keys() & by_id(theirs).keys()
    old, left, right, found = (
        set(itertools.combinations([name for name in by_id(book) if name in shared], 2))
        for book in (BASE, ours, theirs, result)
    )
    wanted = (left & right) | ((left | right) - old)
    has_cycle = any({(b, c), (c, a)} <= wanted for a, b in wanted for c in shared)
    warning = "".join(one for one in warnings if "position" in one)
    assert bool(warning) == has_cycle
    assert all(a in warning or b in warning for a, b in wanted - found)
    for side in (ours, theirs):
        kept = [name for name in by_id(result) if name in by_id(side)]
        for first, second in itertools.pairwise(by_id(side)):
            if second not in by_id(BASE) and first in kept:
                assert kept.index(second) == kept.index(first) + 1


def test_no_change_of_an_instructor_or_of_the_course_is_lost():
    for seed in range(300):
        print("seed", seed)
        dice = random.Random(seed)
        ours, theirs = changed(dice, "ours"), changed(dice, "theirs")
        result, warnings = three_way.merge_notebooks(BASE, ours, theirs, by_line=False)
        assert_order(ours, theirs, result, warnings)
        found = by_id(result)
        notes = {}
        for cell in result["cells"]:
            if source_of(cell).startswith(conflicts.HEADING):
                notes[list(notes)[-1]] += source_of(cell)
            else:
                notes[cell["id"]] = ""
        for side, other in itertools.permutations(map(by_id, (ours, theirs))):
            for name in side.keys() | by_id(BASE).keys():
                old, cell = by_id(BASE).get(name), side.get(name)
                if other.get(name) in (old, cell):
                    assert found.get(name) == cell and not notes.get(name)
                elif cell is None:
                    assert found[name] == other[name] and "deleted" in notes[name]
                elif cell != old:
                    assert cell["source"] in source_of(found[name]) + notes[name]
                    metadata = found[name]["metadata"]
                    assert set(cell["metadata"]["tags"]) ^ {"old"} <= set(metadata["tags"]) ^ {"old"}
                    if slideshow := cell["metadata"].get("slideshow"):
                        assert slideshow == metadata["slideshow"] or slideshow["slide_type"] in notes[name]
        if not any("position" in warning for warning in warnings):  # An interrupted update repeats its merge.
            assert three_way.merge_notebooks(BASE, result, theirs, by_line=False)[0] == result


def test_a_learner_keeps_their_text_and_moves_and_gets_the_whole_new_lesson():
    base = {name: cell_digest(cell) for name, cell in by_id(BASE).items()}
    for seed in range(200):
        print("seed", seed)
        dice = random.Random(seed)
        ours, theirs = changed(dice, "ours"), changed(dice, "theirs")
        merged = merge.merge(ours, theirs, base)
        result = json.loads(merged.data)
        assert_order(ours, theirs, result, merged.warnings)
        for name, cell in by_id(theirs).items():
            assert cell["source"] in by_id(result)[name]["source"]
            expected = by_id(ours).get(name, cell)["metadata"] | cell["metadata"]
            tags = cell["metadata"]["tags"] + by_id(ours).get(name, cell)["metadata"]["tags"]
            assert by_id(result)[name]["metadata"] == expected | {"tags": list(dict.fromkeys(tags))}
        for name, cell in by_id(ours).items():
            if "ours" in cell["source"]:
                assert cell["source"].encode() in merged.data
            else:
                assert (name in by_id(result)) == (name in by_id(theirs))


def test_a_learners_tag_stays_and_one_that_the_course_withdrew_goes():
    ours, theirs = (
        BASE | {"cells": [text("a") | {"metadata": {"tags": tags}}]} for tags in (["sitting", "04.1", "ask"], ["setup"])
    )
    [cell] = json.loads(merge.merge(ours, theirs, {"a": cell_digest(text("a"))}).data)["cells"]
    assert cell["metadata"]["tags"] == ["setup", "ask"]


def test_a_dragged_cell_is_named_and_a_move_by_the_course_is_not():
    base = {name: cell_digest(cell) for name, cell in by_id(BASE).items()}
    dragged = BASE | {"cells": BASE["cells"][-1:] + BASE["cells"][:-1]}
    assert "at the cell c11 " in merge.merge(dragged, BASE, base).summary()
    assert "at the cell c11 " in three_way.merge_notebooks(BASE, dragged, BASE, by_line=True)[1][0]
    assert merge.merge(BASE, dragged, base).warnings == []


@pytest.mark.parametrize(
    ("edited", "expected"),
    [
        ({"a": "A\n\nB\n\nC Ours"}, ["A", "Slide", "B", "C Ours"]),
        ({"a": "A\n\nB\n\nOurs\n\nC"}, ["A", "Slide", "B\n\nOurs", "C"]),
        ({"a": "A\n\nB\n\nC", "ours": "Ours"}, ["A", "Slide", "B", "C", "Ours"]),
        ({}, ["Slide"]),
    ],
)
def test_an_instructors_change_follows_the_text_of_a_cell_that_was_split(edited, expected):
    old, ours, theirs = (
        BASE | {"cells": [text(name) | {"source": source} for name, source in side.items()]}
        for side in ({"a": "A\n\nB\n\nC"}, edited, {"a": "A", "slide": "Slide", "b": "B", "c": "C"})
    )
    for _ in range(2):
        ours, warnings = three_way.merge_notebooks(old, ours, theirs, by_line=True)
        assert (list(map(source_of, ours["cells"])), warnings) == (expected, [])


def test_a_conflict_names_a_cell_that_only_instructors_see(tmp_path):
    cells = [text("a"), text("slide") | {"metadata": {"tags": ["instructor-only"]}}, merge.text_cell(conflicts.HEADING)]
    write(tmp_path, {SOLVED: merge.dumps({"cells": cells})})
    with pytest.raises(LearnerError, match="below the cell slide "):
        conflicts.require_resolved(tmp_path)


def test_an_update_recognizes_a_lesson_that_release_refuses(tmp_path):
    solved = notebook(demo="### BEGIN PLAIN CODE\nassert True\n### END PLAIN CODE")
    given = conversion.learners_text(solved.decode()).encode()
    solved, given = (data.replace(b"PLAIN CODE", b"HIDDEN TESTS") for data in (solved, given))
    with pytest.raises(LearnerError):
        conversion.learners_text(solved.decode())
    write(tmp_path, {SOLVED: solved})
    with opened(tmp_path) as folder:
        commands._learn_checkout(folder)
    assert folder.is_unedited(LESSON, given)


def test_a_moved_section_takes_the_other_sides_changes_along():
    for sides in itertools.permutations(["defgabc", "baNcdefg"]):
        assert order.merged("abcdefg", *sides) == (list("defgbaNc"), [])


@pytest.mark.parametrize("incoming", ["New", "Old\n\nMore"])
def test_an_instructors_added_paragraph_survives_the_rewording_of_its_cell(incoming):
    old, ours, theirs = (json.loads(notebook(text=source)) for source in ("Old", "Old\n\nOurs", incoming))
    for _ in range(2):
        ours, warnings = three_way.merge_notebooks(old, ours, theirs, by_line=True)
        assert (list(map(source_of, ours["cells"])), warnings) == ([f"{incoming}\n\nOurs"], [])


@pytest.mark.parametrize("pulls_first", [False, True])
def test_an_adapted_clone_gets_the_new_order_and_its_conflict_blocks_the_release(tmp_path, pulls_first):
    def course(page, **cells):
        return with_solutions({LESSON: notebook(**cells)}) | ({"docs/teaching.md": page} if pulls_first else {})

    origin, work = tmp_path / "origin", tmp_path / "work"
    git(tmp_path, "init", "origin")
    commit(origin, course(b"old\n", text="One\n\nTwo", a="1", b="2"))
    git(tmp_path, "clone", "origin", "work")
    commit(origin, course(b"new\n", b="2", text="First\n\nTwo", a="3"))
    commit(work, course(b"ours\n", text="One\n\nTwo\n\nDue on Friday", a="4", b="2"))
    conflicts.require_resolved(work)
    if pulls_first:
        git(work, "pull", "--no-rebase", check=False)
    assert update(work).problems == []
    assert git(work, "ls-files", "--unmerged") == ""
    *cells, quote = sources(work / SOLVED).values()
    assert cells == ["2", "First\n\nTwo\n\nDue on Friday", "4"]
    assert "\n3\n" in quote
    with pytest.raises(LearnerError, match=f"{SOLVED}: below the cell a "):
        conflicts.require_resolved(work)


@pytest.mark.parametrize("how", ["--no-rebase", "--rebase"])
def test_an_instructors_text_moves_to_the_backups_when_the_course_removes_or_rewrites_its_page(tmp_path, how):
    course = with_solutions({LESSON: notebook(text="One")})
    origin, work = tmp_path / "origin", tmp_path / "work"
    git(tmp_path, "init", "origin")
    commit(origin, course | {"docs/planning.md": b"3 exercises\n", "docs/teaching.md": b"Old advice\n"})
    git(tmp_path, "clone", "origin", "work")
    git(origin, "rm", "docs/planning.md")
    commit(origin, course | {"docs/teaching.md": b"New advice\n"})
    commit(work, course | {"docs/planning.md": b"2 exercises\n", "docs/teaching.md": b"My advice\n"})
    git(work, "pull", how, check=False)
    assert update(work).problems == []
    assert git(work, "ls-files", "docs/planning.md") == ""
    (kept,) = work.rglob("planning.md")
    assert kept.is_relative_to(work / "backups") and kept.read_text() == "2 exercises\n"
    assert "My advice" in kept.with_name("teaching.md").read_text()
    assert (work / "docs/teaching.md").read_text() == "New advice\n"


def test_release_refuses_gits_markers_inside_a_cell(tmp_path, monkeypatch):
    write(tmp_path, {SOLVED: notebook(text="<<<<<<< ours\nOne\n=======\nTwo\n>>>>>>> theirs")})
    monkeypatch.setattr(release, "ROOT", tmp_path)
    with pytest.raises(LearnerError, match="markers in the cell text"):
        release.main(argparse.Namespace(for_learners=None, check=True))
