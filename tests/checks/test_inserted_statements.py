"""Insert a `print` or a `raise` into the references on real servers, and require the result to show each one that ran.

The inserted code also writes to a journal, so the test knows without the recorder which lines ran, when and where.
"""

import ast
import json
import math
import random
import re
from typing import NamedTuple

import pytest

from labsupport.checks import lanes
from labsupport.checks.run import load_check, situations
from labsupport.lessons import catalogue
from labsupport.node.case_record import EventKind
from labsupport.node.verdict import Outcome
from labsupport.observe.record import assembly
from labsupport.processes import orphans
from labsupport.view.cards import VerdictCard
from tests.checks.own_exercises import once_known
from tests.lessons.copied import cell_id_of
from tests.support import judging
from tests.support.judging import answer_in

judge = judging.judge

EXERCISES = {one.id: one for lesson in catalogue.lessons() for one in lesson.exercises if one.needs_servers}
SAMPLE = {"02.1-SayHelloInEach", "04.2-handle_request", "08.1-update", "12.1-process", "04.1", "08.1"}
# The capstone's milestones share one reference. Each of its functions is tried in the first milestone that runs it.
MILESTONE_OF = dict.fromkeys(["open_queue", "enqueue", "relay", "settle", "work"], "21.3") | {
    "announce": "21.4",
    "report": "21.5",
}
ERROR = "ZeroDivisionError: inserted"  # No reference names this class.
NOW = "__import__('inspect').unwrap(__import__('time').monotonic)()"  # The answer's own clock can be ahead.
SESSION = "__import__('os').getsid(0)"  # A forked process and a Spark executor are in the session of their child.


class Entry(NamedTuple):
    """An inserted statement on this line has run between two times."""

    verb: str
    line: int
    began_at: float
    ended_at: float
    session: int


def functions_of(exercise):
    """Return a reference's functions by name. A repeated name gets a plus sign."""
    found = {}
    for node in ast.walk(ast.parse(catalogue.solution_of(exercise))):
        if isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef):
            found[node.name + "+" * (node.name in found)] = node
    return found


def new_functions_of(exercise):
    """Return the names of a reference's functions, without those that belong to another milestone."""
    if not exercise.id.startswith("21."):
        return list(functions_of(exercise))
    return [name for name in functions_of(exercise) if MILESTONE_OF.get(name, "21.1") == exercise.id]


def statements_of(node, has_branches):
    """Yield a function's own statements, in front of which another can be inserted."""
    for field in ("body", "orelse", "finalbody", "handlers", "cases") if has_branches else ("body",):
        for part in getattr(node, field, ()):
            is_elif = field == "orelse" and isinstance(part, ast.If) and part.col_offset == node.col_offset
            is_docstring = isinstance(part, ast.Expr) and isinstance(part.value, ast.Constant)
            if isinstance(part, ast.stmt) and not (is_elif or is_docstring or getattr(part, "decorator_list", ())):
                yield part
            is_definition = isinstance(part, ast.FunctionDef | ast.AsyncFunctionDef | ast.ClassDef)
            if not is_definition and (has_branches or not isinstance(part, ast.If)):
                yield from statements_of(part, has_branches)


def with_insertions(source, statements, raises, journal):
    def note(verb, line, began_at="began_at_"):
        fields = f"[{verb}, {line}, {began_at}, {NOW}, {SESSION}]"
        return f"open({str(journal)!r}, 'a').write(__import__('json').dumps({fields}) + chr(10))"

    # Python evaluates the class of an `except` clause only when an exception arrives there.
    catching = note("'catches ' + str(__import__('sys').exc_info()[1])", 0, NOW)
    source = re.sub(r"except ((?:Base)?Exception)\b", rf"except ({catching}, \1)[1]", source)
    indents = {statement.lineno: " " * statement.col_offset for statement in statements}
    lines = []
    for number, line in enumerate(source.splitlines(), 1):
        if number in indents:
            first = len(lines) + 1
            inserted = [f"began_at_ = {NOW}; print('inserted', {first}); {note(repr('prints'), first)}"]
            if raises:
                inserted += ["try:", "    raise ZeroDivisionError('inserted')"]
                inserted += [f"finally: {note(repr('raises'), first + 2)}"]
            lines += [indents[number] + text for text in inserted]
        lines.append(line)
    return "\n".join(lines)


@pytest.fixture
def journal():
    """Return a file that an answer can write even if it runs as another user, as it does when the tests run as root."""
    folder = orphans.private_directory("journal-")
    folder.chmod(0o711)
    path = folder / "journal"
    path.touch()
    path.chmod(0o666)
    yield path
    orphans.discard(folder)


@pytest.fixture
def run(judge, journal, monkeypatch):
    """Return a function that judges a reference with insertions.

    It returns the verdict, and the verb, line and process of each inserted statement that ran. The verb ends with
    "earlier" if that was before the last case.
    """
    monkeypatch.setattr(lanes, "has_spare_memory", lambda: False)  # The time then tells to which case a line belongs.
    scenes = []
    assemble = assembly.assemble
    monkeypatch.setattr(
        assembly, "assemble", lambda *given, **more: scenes.append(given[0]) or assemble(*given, **more)
    )

    def run(exercise, statements, raises, only=None):
        notebook = json.loads(catalogue.solved_notebook(catalogue.lesson(exercise.id[:2])).read_text("utf-8"))
        [cell] = [cell for cell in notebook["cells"] if cell["id"] == cell_id_of(exercise)]
        cell["source"] = with_insertions(catalogue.solution_of(exercise), statements, raises, journal)
        answers = []

        def judged():
            journal.write_text("")
            answers.append(answer_in(json.dumps(notebook).encode(), exercise))
            return judge.verdict(exercise, answers[-1], seed=2, only=only, once=True)

        verdict = once_known(judged)
        names = {child.pid: child.name for child in answers[-1].children}
        entries = [Entry(*json.loads(line)) for line in journal.read_text().splitlines()]
        _, began_at = scenes[-1].cases[-1] if scenes[-1].cases else ("", -math.inf)
        if scenes[-1].children:  # The first case of a lane has no start time, but it follows the earlier lanes.
            began_at = max(began_at, scenes[-1].children[0].began)
        return verdict, {
            (entry.verb + " earlier" * (entry.began_at < began_at), entry.line, names[entry.session])
            for entry in entries
            if entry.ended_at <= scenes[-1].ended_at
        }

    return run


def case(name, *values):
    tier = [] if name in SAMPLE else [pytest.mark.long]
    return pytest.param(*values, id=name, marks=[*tier, pytest.mark.xdist_group(name[:4])])


def test_the_sample_names_existing_cases():
    names = {f"{one.id}-{name}" for one in EXERCISES.values() for name in new_functions_of(one)}
    assert names | EXERCISES.keys() >= SAMPLE and len(EXERCISES) >= 28


@pytest.mark.parametrize(
    ("exercise", "name"),
    [case(f"{one.id}-{name}", one, name) for one in EXERCISES.values() for name in new_functions_of(one)],
)
def test_a_print_and_a_raise_are_shown_and_the_exception_leads_unless_the_code_catches_it(run, exercise, name):
    statements = list(statements_of(functions_of(exercise)[name], has_branches=False))
    chosen = random.Random(f"{exercise.id} {name}").choice(statements)
    for statement in dict.fromkeys([chosen, statements[0]]):  # The check may never reach the chosen line.
        verdict, ran = run(exercise, [statement], raises=True)
        if raised := {(line, process) for verb, line, process in ran if verb == "raises"}:
            break
        if not verdict and (earlier := [line for verb, line, _ in ran if verb == "raises earlier"]):
            # A process that starts before its test case may have ended by then.
            text = VerdictCard(verdict).text()
            assert f"line {earlier[0]}" in text and ERROR in text, text
            return
    text = VerdictCard(verdict).text()
    assert raised, f"the function did not run in the last case\n{text}"
    is_caught = any(verb == "catches inserted" for verb, _, _ in ran)
    for line, process in raised:
        assert f"{process}, line {line - 2} prints: inserted {line - 2}" in text, text
        assert re.search(rf"{re.escape(process)}, line {line} raises (and catches )?{ERROR}", text), text
        if not is_caught:
            assert verdict.summary.startswith(f"Look at line {line} of your cell: `raise ZeroDivisionError"), text
    assert "Traceback" not in text and "\tat " not in text and "in <module>" not in text, text


@pytest.mark.parametrize("exercise", [case(name, one) for name, one in EXERCISES.items()])
def test_a_replay_shows_a_print_before_every_line_that_ran(run, exercise):
    functions = functions_of(exercise).values()
    statements = [statement for function in functions for statement in statements_of(function, has_branches=True)]
    titles = exercise._staircase.ordered(situations(load_check(exercise).__self__))
    for count in (random.Random(exercise.id).randint(1, len(titles)), 1):  # Some cases only examine an earlier one.
        verdict, ran = run(exercise, statements, raises=False, only=titles[:count])
        if printed := {(process, line, f"prints: inserted {line}") for verb, line, process in ran if verb == "prints"}:
            break
    assert printed and verdict.outcome is Outcome.PASS, VerdictCard(verdict).text()
    outputs = [event for event in verdict.record.events if event.kind is EventKind.OUTPUT and event.place]
    assert printed - {(event.process, event.place.line, event.text) for event in outputs} == set()
