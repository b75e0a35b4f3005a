"""The manual's commands, options and headings exist, and the README lists every page."""

import argparse
import re
import shlex

import pytest

from labsupport import cli, locations
from labsupport.environment import ROOT
from tests.manual import CODE_BLOCK, DOCS, PAGES, code_lines


@pytest.fixture
def parsers(monkeypatch):
    """Return the parser of each command that a clone or an installed package has."""
    found = {}
    for is_installed in (True, False):
        monkeypatch.setattr(locations, "INSTALLED", is_installed)
        (commands,) = [action for action in cli._parser()._actions if isinstance(action, argparse._SubParsersAction)]
        found |= commands.choices
    return found


def test_the_commands_page_lists_every_command(parsers):
    table = (DOCS / "commands.md").read_text("utf-8").partition("| Task |")[2].partition("\n\n")[0]
    assert set(re.findall(r"`(.+?)`", table)) == set(parsers)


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


def test_links_into_a_page_lead_to_one_of_its_headings():
    links = [
        (page.name, page.parent / (name or page.name), anchor)
        for page in [*PAGES, ROOT / "lessons/examples/README.md"]
        for name, anchor in re.findall(r"\]\(([\w./-]+\.md)?#([^)]+)\)", page.read_text("utf-8"))
    ]
    assert links
    assert [(source, anchor) for source, target, anchor in links if anchor not in anchors_of(target)] == []


def test_the_readme_links_to_every_page():
    linked = set(re.findall(r"\(docs/([\w-]+\.md)", (ROOT / "README.md").read_text("utf-8")))
    assert linked == {path.name for path in DOCS.glob("*.md")}
