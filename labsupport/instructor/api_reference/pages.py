"""Write the API reference: an index, a page per topic and, for the website, a page per lesson's library."""

from __future__ import annotations

import importlib
import inspect
import re
import textwrap
from collections.abc import Iterable, Iterator, Mapping
from pathlib import Path

from labsupport.instructor.api_reference.contents import (
    FOR_AUTHORS,
    INTRODUCED_IN,
    LESSON_LIBRARIES,
    PYTEST_PLUGIN,
    SUPPORTING_TYPES,
    TOPICS,
)
from labsupport.instructor.api_reference.entries import Entry, describe
from labsupport.lessons import catalogue

INDEX = "api.md"
FOLDER = "api"
AUTHORS_PAGE = f"{FOLDER}/checks.md"
PLUGIN_PAGE = f"{FOLDER}/pytest-plugin.md"
COMMAND = ".venv/bin/python -m labsupport.instructor.api_reference"

INTRODUCTION = f"""\
# API reference

<!-- `{COMMAND}` generates these pages from the docstrings. -->"""

SUPPORTING_TOPIC = "Supporting types"
NAMES_BY_TOPIC = {**TOPICS, SUPPORTING_TOPIC: " ".join(SUPPORTING_TYPES.values())}
SECTION_TITLES = {"Args:": "Arguments", "Attributes:": "Attributes", "Returns:": "Returns", "Raises:": "Raises"}
MAX_SIGNATURE_WIDTH = 100


def render() -> dict[str, str]:
    """Return the text of each page, by its path within the docs folder."""
    pages = {INDEX: _index(), AUTHORS_PAGE: _authors_page(), PLUGIN_PAGE: _plugin_page()}
    for topic in TOPICS:
        pages[f"{FOLDER}/{_topic_file(topic)}"] = _topic_page(topic)
    pages[f"{FOLDER}/{_topic_file(SUPPORTING_TOPIC)}"] = _supporting_types_page()
    return _joined(pages)


def for_website() -> dict[str, str]:
    """Return the pages of the lessons' libraries, which only the website has, and an index that also lists them."""
    modules = _modules_by_lesson()
    pages: dict[str, Iterable[str]] = {f"{FOLDER}/tour.md": _lesson_page("the tour", modules["tour"])}
    links = [f"- [The tour]({FOLDER}/tour.md)"]
    for lesson in catalogue.lessons():
        if lesson.number in modules:
            path = f"{FOLDER}/lesson-{lesson.number}.md"
            pages[path] = _lesson_page(f"lesson {lesson.number}", modules[lesson.number])
            links.append(f"- [{lesson.number} {lesson.title}]({path})")
    pages[INDEX] = [*_index(), "\n".join(links)]
    return _joined(pages)


def _joined(pages: Mapping[str, Iterable[str]]) -> dict[str, str]:
    return {path: "\n\n".join(blocks) + "\n" for path, blocks in pages.items()}


def write(docs: Path) -> None:
    """Write the pages to the folder `docs`, and delete the pages of topics that no longer exist."""
    pages = {docs / path: text for path, text in render().items()}
    (docs / FOLDER).mkdir(exist_ok=True)
    for outdated in set((docs / FOLDER).glob("*.md")) - set(pages):
        outdated.unlink()
    for path, text in pages.items():
        path.write_text(text, encoding="utf-8")


# The pages. Each function yields the Markdown blocks of one page.


def _index() -> Iterator[str]:
    yield INTRODUCTION

    yield "Import these names from the package root, for example `from labsupport import Node, World`."
    rows = ["| Topic | Names |", "|---|---|"]
    for topic, names in TOPICS.items():
        quoted_names = ", ".join(f"`{name}`" for name in names.split())
        rows.append(f"| [{topic}]({FOLDER}/{_topic_file(topic)}) | {quoted_names} |")
    yield "\n".join(rows)
    yield (
        f"- [{SUPPORTING_TOPIC}]({FOLDER}/{_topic_file(SUPPORTING_TOPIC)}) covers the classes that you receive or "
        "inherit from, such as `Service`, `Process` and `Trace`.\n"
        f"- [The pytest plugin]({PLUGIN_PAGE}) covers the fixture `fault_lab`, which tests your own service.\n"
        f"- [Checks]({AUTHORS_PAGE}) covers `Exercise`, `Trial`, `Stage` and the other names for writing an exercise."
    )

    yield "## Lesson libraries"
    yield (
        "Some lessons also import a library of their own, such as lesson 10's `Raft`. In a notebook, `Raft?` shows "
        "its documentation. The course's website has a page for each library."
    )


def _topic_page(topic: str) -> Iterator[str]:
    yield f"# {topic}"
    yield f"This page is part of the [API reference](../{INDEX}). Import these names from `labsupport`."
    for name in TOPICS[topic].split():
        yield f"## {_heading(name)}"
        yield from _entry_blocks(describe("labsupport", name), member_level=3)


def _supporting_types_page() -> Iterator[str]:
    yield f"# {SUPPORTING_TOPIC}"
    yield (
        f"The functions and classes of the [API reference](../{INDEX}) return, accept or inherit from these types. "
        "You do not need to import them."
    )
    for module, names in SUPPORTING_TYPES.items():
        for name in names.split():
            yield f"## {_heading(name)}"
            yield f"Defined in `{module}`."
            yield from _entry_blocks(describe(module, name), member_level=3, show_signature=False)


def _plugin_page() -> Iterator[str]:
    yield "# The pytest plugin"
    yield (
        f"This page is part of the [API reference](../{INDEX}). [Testing your own service](../your-service.md) has a "
        "complete example."
    )
    for module, name in PYTEST_PLUGIN.items():
        yield f"## {_heading(name)}"
        yield f"Defined in `{module}`."
        yield from _entry_blocks(describe(module, name), member_level=3, show_signature=False)


def _authors_page() -> Iterator[str]:
    yield "# Checks"
    yield (
        f"This page is part of the [API reference](../{INDEX}). [Writing an exercise](../writing-an-exercise.md) has "
        "complete examples. Import every name from `labsupport.authoring`. Later releases keep the classes, "
        "functions and methods that have a heading here; the others are internal."
    )
    for module, names in FOR_AUTHORS.items():
        yield f"## `{module}`"
        for name in names.split():
            yield f"### {_heading(name)}"
            yield from _entry_blocks(describe(module, name), member_level=4)


def _lesson_page(owner: str, modules: list[str]) -> Iterator[str]:
    yield f"# The library of {owner}"
    yield f"This page is part of the [API reference](../{INDEX}). Import each name from the module in its heading."
    for module in modules:
        summary, _, _ = inspect.cleandoc(importlib.import_module(module).__doc__ or "").partition("\n\n")
        yield f"## `{module}`"
        yield summary
        for name in LESSON_LIBRARIES[module].split():
            yield f"### `{module.rpartition('.')[2]}.{name}`"
            yield from _entry_blocks(describe(module, name), member_level=4)


# File names and anchors


def _modules_by_lesson() -> dict[str, list[str]]:
    """Return the modules of the lesson libraries, by the number of their lesson."""
    modules: dict[str, list[str]] = {}
    for module in LESSON_LIBRARIES:
        number, _, _ = module.removeprefix("labsupport.lessons.l").partition("_")
        modules.setdefault(INTRODUCED_IN.get(module, number), []).append(module)
    return modules


def _topic_file(topic: str) -> str:
    return f"{_anchor(topic)}.md"


def _anchor(heading: str) -> str:
    """Return the anchor that GitHub generates for a heading."""
    return re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-")


def _heading(name: str) -> str:
    """Return the Markdown heading for a top-level name.

    A class gets the prefix "class", so that `linearizable` and `Linearizable` have different anchors.
    """
    return f"class `{name}`" if name[0].isupper() else f"`{name}`"


def _link_to_class(name: str) -> str:
    """Return a link from a page in `FOLDER` to a general-purpose class or a class for authors."""
    if name in " ".join(FOR_AUTHORS.values()).split():
        return f"[`{name}`]({Path(AUTHORS_PAGE).name}#{_anchor(_heading(name))})"
    topic = next(topic for topic, names in NAMES_BY_TOPIC.items() if name in names.split())
    return f"[`{name}`]({_topic_file(topic)}#{_anchor(_heading(name))})"


# Entries and docstrings


def _entry_blocks(entry: Entry, *, member_level: int, show_signature: bool = True) -> Iterator[str]:
    """Yield the Markdown blocks below an entry's heading. Its members get headings of level `member_level`."""
    if show_signature and entry.parameters is not None:
        lines = textwrap.wrap(_signature(entry), MAX_SIGNATURE_WIDTH, subsequent_indent="    ", break_on_hyphens=False)
        yield "\n".join(["```python", *lines, "```"])
    yield to_markdown(entry.docstring)
    if entry.bases:
        yield f"Inherits from {', '.join(_link_to_class(base) for base in entry.bases)}."
    for member in entry.members:
        yield f"{'#' * member_level} `{entry.name}.{_signature(member)}`"
        yield to_markdown(member.docstring)


def _signature(entry: Entry) -> str:
    if entry.parameters is None:
        return entry.name
    return f"{entry.name}({', '.join(entry.parameters)})"


def to_markdown(docstring: str) -> str:
    """Convert a Google-style docstring with doctest examples to Markdown."""
    blocks = []
    for block in re.split(r"\n{2,}", docstring):
        first_line, *rest = block.split("\n")
        if first_line.startswith(">>>"):
            blocks.append(f"```pycon\n{block}\n```")
        elif first_line in SECTION_TITLES:
            blocks.append(_section(SECTION_TITLES[first_line], rest))
        else:
            blocks.append(block)
    return "\n\n".join(blocks)


def _section(title: str, lines: list[str]) -> str:
    """Convert the lines of a section such as "Args:" to Markdown."""
    body = textwrap.dedent("\n".join(lines))
    if title == "Returns":
        return f"**Returns:** {' '.join(body.split())}"
    items = []
    for item in re.split(r"\n(?=\S)", body):
        names, _, description = " ".join(item.split()).partition(": ")
        quoted_names = ", ".join(f"`{name}`" for name in names.split(", "))
        items.append(f"- {quoted_names}: {description}")
    return "\n".join([f"**{title}**", "", *items])
