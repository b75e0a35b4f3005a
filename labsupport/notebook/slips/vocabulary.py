"""Learn from a lesson's notebook how its names are spelled, and which of them are called or awaited."""

from __future__ import annotations

import ast
import dataclasses
import difflib
import functools
import json
import re
from collections.abc import Iterable

from labsupport.checks.exercise import Exercise, Lesson
from labsupport.documents import conversion, starters
from labsupport.lessons import catalogue
from labsupport.notebook.slips.code import Code, name_of


@dataclasses.dataclass(frozen=True)
class Vocabulary:
    """The names in the learners' version of a lesson, outside its exercise cells. It is empty without that file.

    Attributes:
        required: The words in the code spans of the exercise's statement.
        literals: Those that are quoted, or that are a whole span other than a class name such as `Error`.
        known: All strings in the lesson's code.
        attributes: All names that follow a dot.
        awaited: The functions and methods whose calls the lesson awaits.
        called: The methods that the lesson calls without arguments, as "object.method", or "method" in the statement.
        notes: The keyword arguments of each note that the statement requires.
        fields: The fields of each message class, in order.
        supplied: The lines of the exercise's starter code.
        given_cells: The text of the lesson's other code cells, without white space around it.
    """

    required: set[str]
    literals: set[str]
    known: set[str]
    attributes: set[str]
    awaited: set[str]
    called: set[str]
    notes: dict[str, list[str]]
    fields: dict[str, list[str]]
    supplied: list[str]
    given_cells: set[str]

    @staticmethod
    def of(exercise: Exercise) -> Vocabulary:
        return _read(exercise.id)

    def is_given(self, source: str) -> bool:
        """Return whether a cell is one of the lesson's, which the learner has not edited."""
        return source.strip() in self.given_cells


@functools.cache
def _read(exercise_id: str) -> Vocabulary:
    course = (*catalogue.complete_lessons(), *catalogue.UNGRADED)
    lesson = next((one for one in course if exercise_id in (e.id for e in one.exercises)), None)
    cells = _cells(lesson) if lesson else []
    heading = re.compile(rf"^#+ \w+ {re.escape(exercise_id)}\b", re.M)
    texts = [text for kind, text in cells if kind == "markdown"]
    # A code cell can separate the heading from the requirements, which end with the call for a hint.
    requirements = re.compile(rf'Requirements.*hint\("{re.escape(exercise_id)}"\)', re.S)
    statement = "\n".join(text for text in texts if heading.search(text) or requirements.search(text))
    spans = re.findall(r"`([^`\n]+)`", statement)
    quoted = "\n".join(spans)
    code = Code({str(index): text for index, (kind, text) in enumerate(cells) if kind == "code"})
    everything = "\n".join(text for _, text in cells)
    callees = {call.func for call in code.all(ast.Call)}
    values = {node.attr for node in code.all(ast.Attribute) if node not in callees}
    values.update(re.findall(r"\.(\w+)\b(?!\()", quoted))
    fields = message_fields(code)
    values.update(*fields.values())
    awaited = {name_of(node.value.func) for node in code.all(ast.Await) if isinstance(node.value, ast.Call)}
    notes = re.findall(r'\.note\("(\w+)"(.*)', quoted)
    return Vocabulary(
        required=set(re.findall(r"\w+", quoted)),
        literals={
            *re.findall(r'"([^"\n]+)"', statement),
            *(span for span in spans if re.fullmatch(r"(?![A-Z][a-z]+$)[\w./*-]+", span)),
        },
        known={text for _, text in code.strings if " " not in text},
        attributes=set(re.findall(r"\.(\w+)", everything)),
        awaited={*awaited, *re.findall(r"await (?:\w+\.)*(\w+)\((?!\)\.)", everything)},
        called={*re.findall(r"(\w+\.\w+)\(\)", everything), *({*re.findall(r"(\w+)\(\)", quoted)} - values)},
        notes={name: re.findall(r"(\w+)=", rest) for name, rest in notes},
        fields=fields,
        supplied=starters.of_lesson(lesson).get(exercise_id, "").splitlines() if lesson and cells else [],
        given_cells={source.strip() for source in code.sources.values()},
    )


def _cells(lesson: Lesson) -> list[tuple[str, str]]:
    """Return the type and the text of the lesson's cells. They are the unedited ones, if the course has them."""
    try:
        path = catalogue.notebook_folder(lesson) / f"{lesson.notebook}.ipynb"
        cells = json.loads(conversion.unedited(lesson) or path.read_bytes())["cells"]
        given = [cell for cell in cells if "exercise" not in cell["metadata"].get("tags", [])]
        return [(cell["cell_type"], "".join(cell["source"])) for cell in given]
    except (OSError, ValueError, LookupError, TypeError, AttributeError):
        return []


def message_fields(code: Code) -> dict[str, list[str]]:
    """Return the annotated fields of each class, in order."""
    return {
        kind.name: [name_of(field.target) for field in kind.body if isinstance(field, ast.AnnAssign)]
        for kind in code.all(ast.ClassDef)
    }


def misspelling_of(word: str, names: Iterable[str]) -> str:
    """Return the name from which `word` differs only in case, separators, an ending or about one letter, or ""."""
    plain = _letters(word)
    candidates = {_letters(name): name for name in sorted(names) if name != word}
    for other in difflib.get_close_matches(plain, candidates, cutoff=0.7) if len(plain) > 2 else ():
        shorter, longer = sorted((plain, other), key=len)
        common = sum(block.size for block in difflib.SequenceMatcher(None, plain, other).get_matching_blocks())
        tolerance = (len(longer) > 3) + (len(shorter) > 17)
        is_close = len(longer) - common <= tolerance or longer in (f"{shorter}ed", f"{shorter}ing")
        if is_close and plain[0] == other[0] and re.findall(r"\d", plain) == re.findall(r"\d", other):
            return candidates[other]
    return ""


def _letters(word: str) -> str:
    return re.sub(r"[-_. ]", "", word).lower()
