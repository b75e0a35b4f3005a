"""Name what learners would miss: the target of an instructor's link, or a file in solutions/ that their code reads.

`references` leaves out the course's own text. `questions` reports on the code of a notebook with questions, because it
has run that code and knows what it writes.
"""

from __future__ import annotations

import dataclasses
import posixpath
import re
from collections.abc import Collection, Iterator, Mapping
from pathlib import Path

from labsupport.documents import links, shipped
from labsupport.instructor.edition import references, selection
from labsupport.instructor.edition.references import Text
from labsupport.instructor.edition.shelf import Shelf
from labsupport.lessons import catalogue
from labsupport.questions import beside

NOT_RELATIVE = re.compile(r"[a-z][a-z\d+.-]*:|/", re.IGNORECASE)
# A formula, a footnote or a script may look as if it had a link.
HAS_NO_LINK = re.compile(
    r"\$\$.*?\$\$|\$(?=\S)[^$\n]*[^\s$]\$|^\[\^[^\]\n]*\]:|<script\b.*?</script>", re.MULTILINE | re.DOTALL
)
NAMED_PATH = re.compile(r"""^[ \t]*(\w+) *= *((?:[\w.]*Path\()?["'][^"'\n]+["']\)?)[ \t]*$""", re.MULTILINE)


def warnings(shelf: Shelf, files: Mapping[str, bytes]) -> Iterator[str]:
    """Yield a line for each file that the `files` for learners need and do not include."""
    present = {*files, "."}
    for name in files:
        present.update(name[: slash.start()] for slash in re.finditer("/", name))
    private: dict[str, Path] = {}
    for root in shelf.roots:
        private |= {f"lessons/{name}": path for name, path in beside.listed(root / "solutions").items()}
    absent = {name for name in private.keys() - present if not selection.COMPILED.search(name)}
    has_questions = {selection.file_of(one) for one in catalogue.lessons() if selection.record_of(one).questions}
    # A helper's pattern also fits the files of the hidden tests, which learners must lack.
    hidden = {
        key for one in catalogue.lessons() for each in selection.record_of(one).questions for key in each.hidden_files
    }
    unexplained = {name for name in absent if beside.key(name.removeprefix("lessons/")) not in hidden}
    texts = [Text.of(name, files[name]) for name in sorted(files) if not references.is_courses_code(name)]
    texts = [text for text in texts if text.prose or "/" in text.name]  # No cell runs a program at the course's top.
    written: set[str] | None = None
    for text in texts:
        linked = _targets(text) - present
        read = set() if text.name in has_questions else text.uses(absent)
        matched = set() if text.name in has_questions else text.reaches(unexplained) - read
        if not (linked or read or matched):
            continue
        if written is None:  # This reads every solved notebook, so it waits until something seems to be missing.
            written = selection.outputs_of_rehearsal(shelf).union(*(one.outputs() for one in texts))
        code = _with_solutions(text, shelf)
        outputs = written | code.outputs()
        # If the code names a file that the instructor does not have either, running it creates that file.
        created = code.uses(linked if text.name in has_questions else linked - private.keys() - shelf.links)
        for name in sorted(linked - outputs - created):
            yield f"warning: {text.name} links to {name}, which learners lack; {_advice(name, private, shelf)}"
        for name in sorted(read - linked - outputs):
            yield f"warning: {text.name} uses {name}, which learners lack; {_advice(name, private, shelf)}"
        for names in selection.by_folder(matched - linked - outputs):
            yield (
                f"warning: {text.name} may read {names}, which learners lack; only if they should get such a "
                f"file, save it in lessons/, and name it in {selection.LIST}"
            )


def _targets(text: Text) -> set[str]:
    """Return the files and the folders to which a text has a relative link."""
    paths = [path for path in links.linked(HAS_NO_LINK.sub("", text.prose)) if not NOT_RELATIVE.match(path)]
    return {posixpath.normpath(posixpath.join(posixpath.dirname(text.name), path)) for path in paths if path}


def _with_solutions(text: Text, shelf: Shelf) -> Text:
    """Return the code that a learner will run, with each variable that holds a path replaced by that path."""
    cells = list(text.code)
    for root in shelf.roots:
        solved = root / text.name.replace("lessons/", "solutions/", 1)
        if solved.suffix == ".ipynb" and solved.is_file():
            cells += Text.of_solved(text.name, solved.read_bytes()).code
    paths = dict(NAMED_PATH.findall("\n".join(cells)))
    spelled_out = [re.sub(r"\w+", lambda word: paths.get(word[0], word[0]), cell) for cell in cells]
    return dataclasses.replace(text, code=cells + spelled_out)


def _advice(name: str, private: Collection[str], shelf: Shelf) -> str:
    if name in private:  # Only a run could tell whether a call such as `draw("plot.png")` reads or writes.
        return f"if they should get the file in solutions/, save it as {name}; if the code writes it, delete it there"
    if any(one.startswith(f"{name}/") for one in (*private, *shelf.paths)):
        return f"save the folder's files in {name}/, and name each in {selection.LIST}"
    if name.partition("/")[0] in shipped.FOLDERS:
        return f"correct the link, or save the file as {name}"
    return "save the file in lessons/, and link to it there"
