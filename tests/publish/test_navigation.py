"""An edition's links, README, map, cards and `lab` follow one route, and lead only to what the edition has."""

from __future__ import annotations

import functools
import json
import random
import re
import types

import pytest
import tomlkit

from labsupport import locations
from labsupport.documents import conversion, directions
from labsupport.environment.lab import FIRST_LESSON
from labsupport.errors import LearnerError
from labsupport.instructor.edition import edition, navigation, selection, structure, term
from labsupport.lessons import catalogue, omissions, route
from labsupport.notebook import progress, record
from labsupport.submissions import pack
from labsupport.workspace import contents
from tests.publish import links
from tests.workspace.clones import write
from tests.workspace.editions import sources

IDS = {lesson.number: [one.id for one in lesson.exercises] for lesson in catalogue.lessons()}
READY_TERMS = {path.stem: path for path in sorted((edition.ROOT / "docs/terms").glob("*.toml"))}
SEEDED = [f"{kind} {seed}" for kind in ("lessons", "term") for seed in range(3)]
LAST_STOP = edition.file_of(catalogue.TOUR[-1])


@pytest.fixture(scope="module", autouse=True)
def read_the_course_once():
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(structure, "omissions_of", functools.cache(structure.omissions_of))
        yield


def term_file(folder, weeks):
    tables = {f"week-{number}": {"exercises": work} for number, work in enumerate(weeks, 1)}
    (folder / "term.toml").write_text(tomlkit.dumps({"assignments": tables}))
    return folder / "term.toml"


def generated_weeks(rng):
    """Return a term that reorders lessons, omits exercises, and puts other work between the parts of a lesson."""
    weeks = []
    for number in ["00", *rng.sample(sorted(IDS)[1:], 5)]:
        ids = [one for one in IDS[number] if rng.random() < 0.8]
        cut = rng.randint(0, len(ids))
        weeks += filter(None, [ids[:cut], ids[cut:]])
    rng.shuffle(weeks)
    return weeks


def files_of(lessons, plan=None):
    return edition.given_out([edition.file_of(one) for one in catalogue.lessons()[1:] if one not in lessons], plan)


@pytest.fixture(scope="module", params=[*READY_TERMS, *SEEDED])
def built(request, tmp_path_factory):
    """Return the files of an edition, and the IDs of the exercises in the order that its instructor intends."""
    rng = random.Random(request.param)
    if request.param.startswith("lessons"):
        work = sorted(rng.sample(sorted(IDS), rng.randint(1, 8)))
        files = files_of(catalogue.chosen_lessons(",".join(work)))
    else:
        path = READY_TERMS.get(request.param) or term_file(tmp_path_factory.mktemp("term"), generated_weeks(rng))
        tables = tomlkit.parse(path.read_text("utf-8")).unwrap()["assignments"].values()
        work = [item for table in tables for item in table.get("exercises", ())]
        files = files_of(*term.read(path))
    order = [one for item in work for one in IDS.get(item, [item])]
    return files, order if set(order) & set(IDS["00"]) else IDS["00"] + order


@pytest.fixture
def lessons(built, tmp_path):
    """Make this process run in the edition, and return its lessons/."""
    files, _ = built
    records = (route.FILE, omissions.FILE)
    write(tmp_path, {name: data for name, data in files.items() if name.endswith(".ipynb") or name in records})
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(locations, "COURSE", tmp_path)
        patch.setattr(locations, "PACKAGE", tmp_path / "labsupport")
        patch.setenv(record.ENVIRONMENT, str(tmp_path / "progress.jsonl"))
        patch.chdir(tmp_path / "lessons")
        catalogue.refresh()
        yield tmp_path / "lessons"
    catalogue.refresh()


def notebook_of(exercise):
    return f"{catalogue.lesson(exercise[:2]).notebook}.ipynb"


def read_on(lessons, exercise, order):
    """Return what a reader meets after an exercise: an assigned exercise's ID, a Next link's URL, or "" at the end."""
    cells = list(sources(lessons / notebook_of(exercise)).items())
    checks = {f"check-{one.replace('.', '-')}": one for one in order}
    for cell_id, text in cells[[checks.get(name) for name, _ in cells].index(exercise) + 1 :]:
        if cell_id in checks:
            return checks[cell_id]
        if "Next:" in text:
            [url] = links.targets(links.rendered(text.partition("Next:")[2]))
            return url
        if "reached the end" in text:
            return ""
    raise AssertionError(f"no directions follow {exercise}")


def test_every_link_of_an_edition_leads_somewhere(built):
    files, _ = built
    assert links.dead(files) == []
    assert [stop for stop in catalogue.TOUR if conversion.BEGIN.encode() in files[edition.file_of(stop)]] == []


def test_every_link_of_the_whole_course_and_of_a_working_folder_leads_somewhere(monkeypatch):
    assert links.dead(edition.given_out()) == []
    monkeypatch.setattr(contents.metadata, "distribution", lambda _: types.SimpleNamespace(version="1"))
    monkeypatch.setattr(contents, "_wheel", lambda _: b"")
    assert links.dead(contents.files()) == []


@pytest.mark.parametrize("link", ["[a](b.md)", "![a](b.png)", '<a href="#B">a</a>', "[a](#a)", "[a](../README.md)"])
def test_each_kind_of_dead_link_is_noticed(link):
    assert len(links.dead({"README.md": b"", "lessons/a.md": f"# A\n\n[a](#A) {link}".encode()})) == 1


def test_all_guides_lead_through_the_assigned_exercises_in_order(built, lessons):
    files, order = built
    entrances = [progress.way_back(lessons)[0] or FIRST_LESSON]
    assert entrances == [notebook_of(order[0])]
    assert [one["notebook"] for one in progress.standing()["lessons"]] == list(dict.fromkeys(map(notebook_of, order)))
    for exercise, following in zip(order, [*order[1:], ""], strict=True):
        record.add("check", exercise=exercise, outcome="pass")
        standing = progress.standing()
        assert standing["continue_at"] == standing["next"] == following
        on_card = links.targets(progress.after_pass(exercise).html())
        met = read_on(lessons, exercise, order)
        if met == following:
            assert on_card == []
            continue
        assert on_card == [met] == [progress.way_back(lessons)[0]]
        entrances.append(met)
        notebook, _, cell_id = met.partition("#cell-id=")
        assert notebook == notebook_of(following)
        if cell_id:
            ids = list(sources(lessons / notebook))
            below = [one[6:].replace("-", ".") for one in ids[ids.index(cell_id) :] if one.startswith("check-")]
            assert next(one for one in below if one in order) == following
    in_readme = re.findall(r"\(lessons/(\d\d_[^)]+)\)", files["README.md"].decode())
    assert list(dict.fromkeys(in_readme)) == list(dict.fromkeys(entrances))
    assert re.findall(r"-k (\d+)", files["README.md"].decode()) == [order[0][:2]]
    [work] = re.findall(r"labsupport pack (\S+) +#", files["README.md"].decode())
    together = next((one.work for one in route.read(lessons.parent) if one.work), order[:1])
    assert pack._lessons_in([work]) == sorted({item[:2] for item in together})


def test_the_readme_names_each_notebook_of_the_tour_before_the_first_lesson_that_builds_on_it(built):
    files, order = built
    expected = []
    for number in dict.fromkeys(one[:2] for one in order):
        title = sources(edition.ROOT / "solutions" / notebook_of(number))["title"]
        expected += [*sorted(re.findall(r"\((tour/\d)_", title.partition("*Builds on:*")[2])), number]
    table = files["README.md"].decode().partition("You check each exercise")[0]
    listed = re.findall(r"\(lessons/(tour/\d|\d\d)_", table)
    assert list(dict.fromkeys(listed)) == list(dict.fromkeys(expected))
    assert listed.count("tour/1") == 1


def test_in_a_term_each_notebook_of_the_tour_links_to_the_lesson_that_it_prepares():
    files = files_of(*term.read(READY_TERMS["12-weeks"]))
    endings = [links.targets(links.page_of(name, files[name]))[-2] for name in map(edition.file_of, catalogue.TOUR)]
    assert endings == [f"../{notebook_of(number)}" for number in ("00", "02", "04", "07", "09", "06", "12")]


def test_the_optional_tour_and_the_maps_lead_into_the_route(built, lessons):
    files, order = built
    first = notebook_of(order[0])
    assert progress.standing()["tour"]["in_lessons"]
    for stop in map(edition.file_of, catalogue.TOUR):
        assert links.dead_in(progress.end_stop(lessons.parent / stop).html(), stop, files) == []
        assert stop == LAST_STOP or progress.way_back(lessons)[0].startswith("tour/")
    assert (progress.way_back(lessons)[0] or FIRST_LESSON) == first
    assert links.targets(links.page_of(LAST_STOP, files[LAST_STOP]))[-1] == f"../{first}"
    maps = progress.map_page(lessons, LAST_STOP)
    assert f'Next:</b> <a href="{first}"' in maps
    assert sum("#cell-id=x-" in url for url in links.targets(maps)) == len(order)
    assert links.dead_in(maps, f"lessons/{first}", files) == []


def test_the_text_agrees_with_the_term(tmp_path):
    files = files_of(*term.read(term_file(tmp_path, [["01", "02", "05", "08", "11", "13", "09", "12"]])))
    text = "".join(links.page_of(name, data) for name, data in files.items() if name.endswith(".ipynb"))
    assert re.findall(r"Optional depth|instructor assigns|The (?:next|last) lesson\b", text) == []
    assert "(lesson 10 of the full course)" in text
    assert not re.search(r"\d+ lessons|opens the tour", files["README.md"].decode())


def rerouted(lesson, cell_id, text):
    """Return the ending of a lesson, or of the tour, on a route that continues with lesson 00."""
    cells = [navigation.markdown_cell(cell_id, text)]
    taken = [one for one in (lesson, catalogue.lesson("00")) if one.number in IDS]
    navigation.add_directions(cells, lesson, [route.Visit(one, IDS[one.number]) for one in taken])
    return "\n\n".join(cell["source"] for cell in cells)


def test_rerouting_removes_our_previews_and_keeps_what_an_instructor_added():
    added = "The next lesson is in room 4. Bring a laptop."
    lessons = [*catalogue.lessons()[1:], catalogue.TOUR[-1]]
    endings = [sources(edition.ROOT / edition.file_of(one))["next"] for one in lessons]
    assert [one for one in directions.PREVIEWS if one not in "".join(endings)] == []
    # What is said of these lessons holds on any route.
    related = {"14": ["21"], "20": ["10"], catalogue.TOUR[-1].number: ["21"]}
    for lesson, ending in zip(lessons, endings, strict=True):
        text = rerouted(lesson, "next", f"{ending} {added}")
        assert added in text
        assert re.findall(r"(\d\d)_\w+\.ipynb", text) == [*related.get(lesson.number, []), "00"]
        assert not re.search(r"If you came|last notebook", text)


@pytest.mark.parametrize("cell_id", ["next", "5f3a"])
@pytest.mark.parametrize(
    ("ending", "kept"),
    [
        ("Next: [03](03_thrift.ipynb). Read chapter 4.", "Read chapter 4."),
        ("Next: [03](03_thrift.ipynb), my favorite.", "See also: [03](03_thrift.ipynb), my favorite."),
        ("Next: [our quiz](quiz.ipynb).", "Next: [our quiz](quiz.ipynb)."),
    ],
)
def test_an_instructors_own_directions_survive(cell_id, ending, kept):
    assert rerouted(catalogue.lesson("02"), cell_id, ending).partition("\n\nNext: [00")[0] == kept


def test_an_instructors_notebook_loses_only_its_links_to_missing_lessons(monkeypatch):
    text = "[Lesson 00](00_start_here.ipynb), [lesson 03](03_thrift.ipynb#Summary)"
    code = {"cell_type": "code", "source": f"# {text}", "outputs": [{"text": "1"}]}
    untouched = {"lessons/empty.ipynb": b"", "lessons/list.ipynb": b"[]", "lessons/plain.ipynb": b'{"cells":[]}'}
    own = {"lessons/quiz.ipynb": json.dumps({"cells": [{"cell_type": "markdown", "source": text}, code]}).encode()}
    read = selection._course_files
    monkeypatch.setattr(selection, "_course_files", lambda *arguments: read(*arguments) | own | untouched)
    files = files_of([])
    assert json.loads(files["lessons/quiz.ipynb"])["cells"] == [
        {"cell_type": "markdown", "source": ["[Lesson 00](00_start_here.ipynb), lesson 03 of the full course"]},
        code,
    ]
    assert {name: files[name] for name in untouched} == untouched


def test_a_renewed_edition_keeps_its_term_and_leads_on_to_the_new_lessons(tmp_path):
    course = tmp_path / "course"

    def listed():
        return re.findall(r"\(lessons/(\d\d)_", (course / "README.md").read_text("utf-8"))

    edition.write(course, *term.read(term_file(tmp_path, [["07"], ["02.1"]])))
    edition.write(course, catalogue.chosen_lessons("01"))
    assert listed() == ["00", "07", "02", "01"]
    assert "(01_why" in sources(course / "lessons/02_grpc.ipynb")["next"]

    (course / route.FILE).write_text("[]")
    with pytest.raises(LearnerError, match=r"route\.json is damaged"):
        edition.write(course, [])
    (course / route.FILE).unlink()  # Release 1.4.0 recorded only the unassigned exercises.
    edition.write(course, [])
    assert listed() == ["00", "01", "02", "07"]
    assert json.loads((course / omissions.FILE).read_text())["unassigned"] == IDS["02"][1:]


@pytest.mark.parametrize(
    ("name", "tour", "expected"),
    [("week-1", (), "week-1"), ("01", (), "01 02"), ("01", ("T.1",), "tour 01 02"), ("tour", ("tour",), "tour 01 02")],
)
def test_the_example_of_pack_takes_the_whole_first_assignment(name, tour, expected):
    assignments = [route.Assignment("exam", ()), route.Assignment(name, (*tour, "01", "02.1"))]
    visits = route.visits(catalogue.chosen_lessons("00-02"), assignments)
    assert f"labsupport pack {expected} " in navigation.readme("# Course\n", visits, assignments)
