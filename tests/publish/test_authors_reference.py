"""Every name that docs/writing-an-exercise.md or one of its examples teaches has an entry in the reference."""

import ast
import functools
import re

import pytest

import labsupport
from labsupport import authoring, locations
from labsupport.instructor.api_reference.contents import FOR_AUTHORS
from labsupport.instructor.api_reference.entries import describe
from tests.support.manual import CODE_BLOCK, DOCS


def as_section(example):
    """Return an example file as a section of the guide, whose text is the file's docstring."""
    code = example.read_text("utf-8")
    text = ast.get_docstring(ast.parse(code)).replace("``", "`")
    return f"\n## {example.name}\n\n{text}\n\n```python\n{code}```\n"


EXAMPLES = "".join(map(as_section, sorted((DOCS / "example-checks").rglob("*.py"), reverse=True)))
# The page's last section is about a `Stage`, as is the last of the examples.
GUIDE = (DOCS / "writing-an-exercise.md").read_text("utf-8").replace("\n## Other kinds", f"{EXAMPLES}\n## Other kinds")
MODULE_OF = {name: module for module, names in FOR_AUTHORS.items() for name in names.split()}
# The class of each object whose members the guide uses. That of `self` depends on the section.
CLASS_OF = {
    "self.world": "ScriptedWorld",
    "self.wire": "Wiretap",
    "self.run": "Run",
    "self.inputs": "Inputs",
    "world": "ScriptedWorld",
    "held": "Stop",
    "event": "WireEvent",
    "packet": "Packet",
    "ctx": "Context",
    "Queues": "Queues",
}
# The guide's text also mentions a folder, commands, a cell's tag, a node, a driver's callback and the wiretap's kinds.
OTHER_WORDS = "release exercise n1 tell command reply publish ack retry refuse leave deliver fetch async bytes"


@functools.cache
def members_of(name):
    """Return the methods, attributes and arguments that a class's entry describes, or that of one of its bases."""
    entry = describe(MODULE_OF.get(name, "labsupport"), name)
    items = re.findall(r"^ {4}([\w, ]+): ", entry.docstring, re.M)
    own = {*(member.name for member in entry.members), *re.findall(r"\w+", " ".join(items))}
    return own.union(*map(members_of, entry.bases))


def undocumented(guide):
    """Return the names in a guide's code blocks and inline code that the reference does not describe."""
    missing = []
    for module, names in re.findall(r"^from (labsupport[\w.]*) import (.+)", guide, re.M):
        exported = dir(authoring) if module == "labsupport.authoring" else dir(labsupport)
        missing += [name for name in names.split(", ") if name not in exported]

    anywhere = {*dir(labsupport), *MODULE_OF, *OTHER_WORDS.split()}.union(*map(members_of, MODULE_OF))
    base = ""
    for section in re.split(r"^## ", guide, flags=re.M):
        blocks = "\n".join(code for language, code in CODE_BLOCK.findall(section) if language == "python")
        spans = re.findall(r"`([^`]+)`", CODE_BLOCK.sub("", section))
        defined = {*re.findall(r"(?:def|class) (\w+)", blocks), *re.findall(r"self\.(\w+) = ", blocks)}
        base = next(iter(re.findall(r"^class \w+\((\w*(?:Trial|Stage))\)", blocks, re.M)), base)
        anywhere |= defined | set(re.findall(r'"(\w+)"', blocks))

        receivers = "|".join(map(re.escape, [*CLASS_OF, "self"]))
        for receiver, member in re.findall(rf"(?<![\w.])({receivers})\.(\w+)", "\n".join([blocks, *spans])):
            kind = CLASS_OF.get(receiver, base)
            if member not in members_of(kind) and not (receiver == "self" and member in defined):
                missing.append(f"{kind}.{member}")
        bare = [match[1] for span in spans if (match := re.fullmatch(r"(?:@|raise )?([a-zA-Z]\w*)(?:\(.*\))?", span))]
        missing += [name for name in bare if name not in anywhere]
    return sorted(set(missing))


def test_every_name_that_the_guide_teaches_has_an_entry():
    assert undocumented(GUIDE) == []


def test_one_module_exports_every_name_also_to_editors():
    stub = (locations.PACKAGE / "authoring.pyi").read_text("utf-8")
    assert {name: module for module, name in re.findall(r"from (\S+) import (\w+) as", stub)} == MODULE_OF
    assert [getattr(authoring, name).__name__ for name in MODULE_OF] == list(MODULE_OF)
    assert MODULE_OF.keys().isdisjoint(dir(labsupport))


@pytest.mark.parametrize(
    ("addition", "name"),
    [
        ("Call `self.world.poll(step)`.", "ScriptedWorld.poll"),
        ("Call `self.go_on(2.0)`.", "Stage.go_on"),
        ("Use `launch_peer`.", "launch_peer"),
        ("```python\nfrom labsupport.authoring import situation, run_check\n```", "run_check"),
    ],
)
def test_a_name_without_an_entry_is_found(addition, name):
    assert undocumented(f"{GUIDE}\n{addition}\n") == [name]
