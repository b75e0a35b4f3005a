"""The manual's commands, options and headings exist, as do the pages that other files name. Its examples are true."""

import argparse
import datetime
import itertools
import re
import shlex
from xml.etree import ElementTree

import pytest
import tomlkit

import labsupport
from labsupport import cli, formats, locations
from labsupport.environment import ROOT
from labsupport.instructor.grading.policy.file import PolicyFile
from labsupport.lessons import catalogue
from labsupport.node.verdict import Outcome
from labsupport.submissions.reader import MAX_NOTEBOOKS
from tests.support import given
from tests.support.manual import CODE_BLOCK, DOCS, PAGES, code_blocks, code_lines

URL = re.compile(r"https?://\S+")
PAGE_NAME = re.compile(r"\bdocs/[\w/-]+\.(?:md|html|toml)(?:#[\w-]+)?")
# The website generates the first of these pages, and `update` finds the second in an older clone.
PAGES_ELSEWHERE = {
    ("labsupport/instructor/site/book/templates/landing.md.jinja", "docs/teaching/outlines.md"),
    ("labsupport/documents/edition_files.py", "docs/planning.md"),
}


@pytest.fixture
def parsers(monkeypatch):
    """Return the parser of each command that a clone or an installed package has."""
    found = {}
    for is_installed in (True, False):
        monkeypatch.setattr(locations, "INSTALLED", is_installed)
        (commands,) = [action for action in cli._parser()._actions if isinstance(action, argparse._SubParsersAction)]
        found |= commands.choices
    return found


def test_help_describes_every_option(parsers):
    options = [(name, action) for name, parser in parsers.items() for action in parser._actions]
    assert [(name, action.dest) for name, action in options if action.option_strings and not action.help] == []


def test_the_commands_in_code_blocks_parse(parsers):
    text = "\n".join(line for page in PAGES for line in code_lines(page))
    lines = re.findall(r"^(?:python3 -m )?labsupport (.+)", text, re.M)
    assert lines
    for line in lines:
        name, *words = shlex.split(line, comments=True)
        arguments, unknown = parsers[name].parse_known_args(words)
        assert arguments.passes_on or unknown == [], line


def test_the_options_that_the_text_gives_a_command_exist(parsers):
    text = "\n".join(page.read_text("utf-8") for page in PAGES)
    # The command `maelstrom` parses its own options.
    names = "|".join(parsers.keys() - {"maelstrom"})
    mentions = re.findall(rf"(?:`|labsupport )({names}) ([^`#\n]+)", text)
    options = {(name, option) for name, words in mentions for option in re.findall(r"--[a-z-]+", words)}
    assert ("test", "--second") in options
    assert [(name, option) for name, option in options if option not in parsers[name]._option_string_actions] == []


def anchors_of(page):
    headings = re.findall(r"^#+ (.+)", CODE_BLOCK.sub("", page.read_text("utf-8")), re.M)
    return {re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-") for heading in headings}


def leads_somewhere(folder, address):
    name, _, anchor = address.partition("#")
    return (folder / name).exists() and (not anchor or anchor in anchors_of(folder / name))


def test_links_into_a_page_lead_to_one_of_its_headings():
    # test_tidy.py follows the links to whole files.
    links = [
        (page, f"{name or page.name}#{anchor}")
        for page in map(ROOT.joinpath, given.files())
        if page.suffix == ".md"
        for name, anchor in re.findall(r"\]\(([\w./-]+\.md)?#([^)]+)\)", page.read_text("utf-8"))
    ]
    assert links
    assert [(page, address) for page, address in links if not leads_somewhere(page.parent, address)] == []


def test_the_pages_that_code_and_notebooks_name_exist():
    named = set()
    for name in given.files():
        text = given.source_of(name).read_text("utf-8", "ignore")
        if name.startswith("tests/"):  # Tests invent file names, so only their prose counts.
            text = re.sub(r"""["']docs/|\\n *docs/""", "", text)
        named |= {(name, address.replace(".html", ".md")) for address in PAGE_NAME.findall(URL.sub("", text))}
    assert ("labsupport/browser/recordings.py", "docs/install.md") in named
    assert [(name, address) for name, address in named - PAGES_ELSEWHERE if not leads_somewhere(ROOT, address)] == []


def test_the_source_files_that_the_guide_for_contributors_names_exist():
    pages = (DOCS / "contributing.md", DOCS / "architecture.md", ROOT / "solutions" / "README.md")
    guide = "".join(page.read_text("utf-8") for page in pages)
    names = re.findall(r"`((?:labsupport|tests)/[a-z\d_/.]+)`", guide)
    # The reader writes this file in the guide's example.
    assert [name for name in names if not (ROOT / name).exists()] == ["labsupport/services/web.py"]


def test_the_pages_that_released_lessons_name_keep_their_names():
    assert {DOCS / "servers.md", DOCS / "your-service.md"} <= set(PAGES)


def test_only_the_page_on_upgrading_names_an_earlier_release():
    upgrading = DOCS / "upgrading.md"
    assert re.findall(r"^## (.+)", upgrading.read_text("utf-8"), re.M)[0] == formats.VERSION
    names = re.compile(r"(?<![\d.])1\.\d\.0(?!\.?\d)|\b(?:[Rr]elease|Preview)\s\d")
    assert [page for page in [*PAGES, *DOCS.glob("api/*.md")] if names.search(page.read_text("utf-8"))] == [upgrading]


def test_the_readme_links_to_every_page():
    linked = set(re.findall(r"\(docs/([\w-]+\.md)", (ROOT / "README.md").read_text("utf-8")))
    assert linked == {path.name for path in DOCS.glob("*.md")}


def rows_of_packages():
    """Return the group and the packages of each row of the architecture's table."""
    table = (DOCS / "architecture.md").read_text("utf-8").split("| Group | Package | Job |")[1].split("\n\n")[0]
    rows = []
    for group, names in re.findall(r"^\| (\w*) ?\| (`.+?) \|", table, re.M):
        rows.append((group or rows[-1][0], set(re.findall(r"`(\w+)", names))))
    return rows


def test_import_linter_forbids_every_import_that_does_not_point_down_the_table_of_packages():
    contracts = tomlkit.parse((ROOT / "pyproject.toml").read_text("utf-8"))["tool"]["importlinter"]["contracts"]
    layers = [layer.split(" | ") for layer in contracts[0]["layers"] if layer != "__main__"]
    layer_of = {name: number for number, layer in enumerate(layers) for name in layer}
    row_of = {name: number for number, (_, names) in enumerate(rows_of_packages()) for name in names}
    assert row_of.keys() == layer_of.keys()
    allowed = [(upper, lower) for upper in layer_of for lower in layer_of if layer_of[upper] < layer_of[lower]]
    assert [(upper, lower) for upper, lower in allowed if row_of[upper] >= row_of[lower]] == []


def test_the_picture_and_the_docstring_have_the_groups_of_the_table_of_packages():
    picture = ElementTree.parse(ROOT / "lessons/images/architecture.svg")
    drawn = []
    for label in picture.iterfind("{*}text"):
        if label.get("class") == "bold left":
            group = label.text
        elif label.get("id"):
            drawn.append((float(label.get("y")), group, label.text))
    rows = itertools.groupby(sorted(drawn), key=lambda label: label[:2])
    assert [(group, {name for *_, name in labels}) for (_, group), labels in rows] == rows_of_packages()

    groups = {}
    for group, names in rows_of_packages():
        groups.setdefault(group, set()).update(names)
    listed = re.findall(r"^ *([A-Z]\w+)   .+\n +\(([^)]+)\)", labsupport.__doc__, re.M)
    assert [(group, set(re.findall(r"\w+", names))) for group, names in listed] == list(groups.items())


def test_the_example_of_partial_credit_has_the_points_of_its_exercise():
    exercise = catalogue.lesson("12").exercises[0]
    rows = [
        f"| {number} {stage.title} | {exercise.stages[stage.title].kind} | {stage.share * exercise.points:g} |"
        for number, stage in enumerate(exercise._staircase.results([], Outcome.PASS), 1)
    ]
    assert "\n".join(["|---|---|---|", *rows, "\n"]) in (DOCS / "grading.md").read_text("utf-8")


def test_the_limit_on_notebooks_is_the_graders():
    assert f"| Notebooks in one archive | {MAX_NOTEBOOKS} |" in (DOCS / "formats.md").read_text("utf-8")


def test_the_recipe_for_jupyterhub_opens_the_first_notebook_of_the_tour():
    assert f'/lessons/{catalogue.TOUR[0].notebook}.ipynb"' in (DOCS / "hosting.md").read_text("utf-8")


def test_the_example_of_a_policy_deducts_what_the_text_says(tmp_path):
    page = DOCS / "grading.md"
    (tmp_path / "term.toml").write_text(code_blocks(page, "toml")[0])
    policy = PolicyFile(tmp_path).policy({lesson.number: lesson for lesson in catalogue.lessons()})
    rules = policy.assignments[0].rules
    example = re.search(r"earns (\d+) points .* submits (\d+) hours late gets (\d+)", page.read_text("utf-8"))
    earned, hours, left = map(int, example.groups())
    lateness = rules.lateness(rules.due + datetime.timedelta(hours=hours), is_flagged=False)
    assert earned * (100 - lateness.percent) / 100 == left
