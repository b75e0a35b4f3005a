"""A learner hears once about a corrected starter or a changed helper, and their own code stays as it is."""

import json

import pytest

from labsupport.workspace import corrections, merge
from labsupport.workspace.folder import opened
from tests.workspace import clones
from tests.workspace.editions import LESSON, edit, notebook, snapshot, sources

STARTER = 'LIMIT = 1\n\ndef answer():\n    """Return seconds."""\n    raise NotImplementedError("reply")  # Here.'
ANSWER = "LIMIT = 1\n\ndef answer():\n    return LIMIT"


def course(version, **cells):
    content = json.loads(notebook(**cells))
    content["metadata"]["labsupport"] = {"version": version}
    return {LESSON: merge.dumps(content)}


def update(path, files):
    with opened(path) as folder:
        folder.update(files)
    return "\n".join(folder.notes)


@pytest.mark.parametrize("place", ["folder", "clone", "commit"])
def test_a_correction_is_shown_below_the_answer_once(tmp_path, place):
    old, new = (course("1", task=starter) for starter in (STARTER, STARTER.replace("= 1", "= 2")))
    work = tmp_path / "work"
    if place == "folder":
        update(work, old)
    else:
        clones.git(tmp_path, "init", "origin")
        clones.commit(tmp_path / "origin", clones.with_solutions(old))
        clones.git(tmp_path, "clone", "origin", "work")
        clones.commit(tmp_path / "origin", clones.with_solutions(new))
    edit(work / LESSON, task=ANSWER)
    if place == "commit":
        clones.commit(work, {})

    def updated():
        return update(work, new) if place == "folder" else "\n".join(clones.update(work).notes)

    assert updated().count("starter code of the cell task (“LIMIT = 2”) changed") == 1
    answer, note = sources(work / LESSON).values()
    assert answer == ANSWER
    assert "```diff\n-LIMIT = 1\n+LIMIT = 2\n" in note
    before = snapshot(work / "lessons")
    assert updated() == ""
    assert snapshot(work / "lessons") == before


def test_a_correction_names_an_instructors_question_by_its_number(tmp_path):
    def released(starter):
        content = json.loads(course("1", task=starter)[LESSON])
        content["cells"][0]["metadata"]["tags"] += ["60.1", "60.2"]
        return {LESSON: merge.dumps(content)}

    update(tmp_path, released(STARTER))
    edit(tmp_path / LESSON, task=ANSWER)
    assert "The starter code of 60.1, 60.2 changed" in update(tmp_path, released(STARTER.replace("= 1", "= 2")))


def test_corrections_are_listed_in_the_order_in_which_to_apply_them(tmp_path):
    update(tmp_path, course("1", task=STARTER))
    edit(tmp_path / LESSON, task=ANSWER)
    for limit in "2123":
        said = update(tmp_path, course("1", task=STARTER.replace("1", limit)))
        assert "0 other cell(s)" in said
    _, *notes = sources(tmp_path / LESSON).values()
    assert [note.partition("+LIMIT = ")[2][0] for note in notes] == list("2123")


@pytest.mark.parametrize(
    ("old", "new", "is_new_code"),
    [
        ("seconds", "minutes", False),
        ("Here", "There", False),
        ("reply", "respond", False),
        ("LIMIT = 1\n", "", False),
        ("# Here.", "\n    return LIMIT", False),
        ("= 1", "= 2", True),
        ("LIMIT", "import time\nLIMIT", True),
    ],
)
@pytest.mark.parametrize("version", ["1", "2"])
def test_a_new_release_shows_only_code_that_the_answer_lacks(tmp_path, version, old, new, is_new_code):
    update(tmp_path, course("1", task=STARTER))
    edit(tmp_path / LESSON, task=f"{ANSWER}\nunfinished(")
    update(tmp_path, course(version, task=STARTER.replace(old, new)))
    assert (corrections.HEADING in (tmp_path / LESSON).read_text()) == (is_new_code or version == "1")


@pytest.mark.parametrize(
    ("header", "breaks"),
    [
        ("def sell(order, crash=True, log=None)", False),
        ("def sell(order)", True),
        ("def sell(order, crash)", True),
        ("def sell(store, order, crash=False)", True),
        ("def sell(order, crash=False, *, store)", True),
        ("async def sell(order, crash=False)", True),
    ],
)
def test_a_helper_with_other_parameters_is_announced(tmp_path, header, breaks):
    update(tmp_path, course("1", setup="def sell(order, crash=False): pass\ndef unused(a): pass"))
    edit(tmp_path / LESSON, mine="sell(1)")
    said = update(tmp_path, course("2", setup=f"{header}: pass\ndef unused(): pass"))
    assert ("uses `sell(order, crash=False)`, which is now" in said) == breaks
    assert "unused" not in said


@pytest.mark.parametrize("client", ["", "import store"])
def test_a_renamed_server_gets_an_alias_or_is_announced(tmp_path, client):
    update(tmp_path, course("1", setup="store = Redis()\nstore.start()"))
    edit(tmp_path / LESSON, mine="store.kill()")
    said = update(tmp_path, course("2", setup=f"{client}\nserver = Redis.shared().start()"))
    assert ("uses `store`, which is now `server`" in said) == bool(client)
    assert ("store = server" in (tmp_path / LESSON).read_text()) == (not client)


def test_a_restored_statement_reaches_a_server_whose_old_name_now_means_the_client(tmp_path):
    update(tmp_path, course("1", setup="etcd = Etcd()\netcd.start()", cut="url = etcd.url"))
    edit(tmp_path / LESSON, mine="print(url)")
    said = update(tmp_path, course("2", setup="import client as etcd\nstore = Etcd.shared().start()"))
    assert list(sources(tmp_path / LESSON).values())[1] == f"{merge.RESTORED_COMMENT}\nurl = store.url"
    assert "which is now" not in said
