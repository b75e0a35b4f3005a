"""Check the source of all checks for unknown misconception IDs, positional messages and multiple inheritance.

An unknown ID is also an error at run time, but only when an answer makes that particular mistake.
"""

import ast
import collections
import functools
import importlib.util
import pathlib
import re

import pytest

import labsupport.checks
from labsupport.lessons import catalogue

FRAMEWORK = sorted(pathlib.Path(labsupport.checks.__file__).parent.rglob("*.py"))
EXERCISES = [exercise for lesson in catalogue.lessons() for exercise in lesson.exercises]
ALL_IDS = {name for exercise in EXERCISES for name in exercise.misconceptions}
CHECK_FOLDERS = sorted(pathlib.Path(catalogue.__file__).parent.glob("*/checks"))
# The parameters with these names take a part of a verdict: its text, its diagnosis or a side of its comparison.
MESSAGE_PARAMETERS = {"what", "why", "when", "description", "sentence", "summary", "misconception", "expected", "got"}


@functools.cache
def parse(path):
    return ast.parse(path.read_text("utf-8"))


def path_of(module):
    return pathlib.Path(importlib.util.find_spec(module).origin)


def modules_of(exercise):
    """Return the module of an exercise's check, and the modules of its base classes in the same lesson."""
    path = path_of(exercise.module)
    bases = {
        base.id
        for node in ast.walk(parse(path))
        if isinstance(node, ast.ClassDef)
        for base in node.bases
        if isinstance(base, ast.Name)
    }
    imports = [node for node in parse(path).body if isinstance(node, ast.ImportFrom)]
    sources = [path_of(node.module) for node in imports if bases & {alias.name for alias in node.names}]
    return [path, *(source for source in sources if source.parent == path.parent)]


def takes_an_id(name, annotation):
    return name == "misconception" or bool(annotation and re.search("Misconception|Named", ast.unparse(annotation)))


def id_parameters(trees):
    """Map each function's name to the positions and the names of its parameters that take a misconception."""
    parameters = collections.defaultdict(set)
    for function in (node for tree in trees for node in ast.walk(tree) if isinstance(node, ast.FunctionDef)):
        positional = [one for one in function.args.args if one.arg not in ("self", "cls")]
        for parameter in (*positional, *function.args.kwonlyargs):
            if takes_an_id(parameter.arg, parameter.annotation):
                parameters[function.name].add(parameter.arg)
                if parameter in positional:
                    parameters[function.name].add(positional.index(parameter))
    return parameters


def literals(expression, assignments):
    """Return the IDs that an expression can select, following conditions, mappings and local variables."""
    match expression:
        case ast.Constant(value=str(value)):
            return {value}
        case ast.IfExp(body=body, orelse=orelse):
            parts = [body, orelse]
        case ast.Dict(keys=parts) | ast.BoolOp(op=ast.Or(), values=parts):
            pass
        case ast.Name(id=name):
            parts = assignments.get(name, [])
            assignments = {**assignments, name: []}
        case _:
            parts = []
    return {value for part in parts for value in literals(part, assignments)}


def ids_in(tree, parameters):
    """Return the strings that a module passes as misconceptions, and all others that are some exercise's ID."""
    found = {node.value for node in ast.walk(tree) if isinstance(node, ast.Constant)} & ALL_IDS
    for function in (node for node in ast.walk(tree) if isinstance(node, ast.FunctionDef)):
        assignments = collections.defaultdict(list)
        for node in ast.walk(function):
            if isinstance(node, ast.Assign):
                assignments[ast.unparse(node.targets[0])].append(node.value)
        for call in (node for node in ast.walk(function) if isinstance(node, ast.Call)):
            arguments = dict(enumerate(call.args)) | {keyword.arg: keyword.value for keyword in call.keywords}
            called = ast.unparse(call.func).rpartition(".")[2]
            for key in arguments.keys() & {"misconception", *parameters.get(called, ())}:
                found |= literals(arguments[key], assignments)
    return found - {""}


@functools.cache
def framework_parameters():
    return id_parameters(map(parse, FRAMEWORK))


@pytest.mark.parametrize("exercise", EXERCISES, ids=lambda exercise: exercise.id)
def test_a_check_names_only_misconceptions_that_its_exercise_lists(exercise):
    trees = [parse(path) for path in modules_of(exercise)]
    parameters = framework_parameters() | id_parameters(trees)
    used = {name for tree in trees for name in ids_in(tree, parameters)}
    # The capstone's milestones share their audit, which drops a diagnosis that the current one does not list.
    sharing = catalogue.lesson("21").exercises if exercise.id.startswith("21.") else [exercise]
    assert used.difference(*(one.misconceptions for one in sharing)) == set()
    assert used, "no ID was found, so this test cannot read the check"


@pytest.mark.parametrize(
    "statement",
    [
        'self.must(ok, "typo", "text")',
        'self.must(ok, misconception={"typo": lost}, sentence="text")',
        'name = "" if lost else "typo"; self.must(ok, name, "text")',
        'self.run.reject("typo", "text")',
        'self.killed_before_its_effect(2, lost_one="typo")',
    ],
)
def test_a_misspelled_id_is_found(statement):
    assert ids_in(ast.parse(f"def case(self): {statement}"), framework_parameters()) == {"typo"}


def test_the_framework_takes_all_misconceptions_from_its_callers():
    assert {path.name: ids for path in FRAMEWORK if (ids := ids_in(parse(path), framework_parameters()))} == {}


def message_positions(trees):
    """Map each function's name to the positions at which it takes a message or an expectation."""
    positions = collections.defaultdict(set)
    for function in (node for tree in trees for node in ast.walk(tree) if isinstance(node, ast.FunctionDef)):
        # The arguments before *args cannot be passed by keyword. Only `must` has a keyword that replaces its *args.
        if function.args.vararg is None or function.name == "must":
            names = [one.arg for one in function.args.args if one.arg not in ("self", "cls")]
            positions[function.name] |= {index for index, name in enumerate(names) if name in MESSAGE_PARAMETERS}
    return positions


def is_text(expression):
    """Return whether an expression is a formatted string, a non-empty string literal or a choice between those."""
    match expression:
        case ast.IfExp(body=body, orelse=orelse):
            return is_text(body) or is_text(orelse)
        case ast.Constant(value=str(value)):
            return bool(value)
    return isinstance(expression, ast.JoinedStr)


def calls_with_positional_messages(tree, positions):
    """Yield the calls that pass a message by position, next to other positional arguments.

    Only text counts as a message, because unrelated functions can have the same name.
    """
    for call in (node for node in ast.walk(tree) if isinstance(node, ast.Call) and len(node.args) > 1):
        indexes = positions.get(ast.unparse(call.func).rpartition(".")[2], ())
        if any(is_text(argument) for index, argument in enumerate(call.args) if index in indexes):
            yield call


@pytest.mark.parametrize("folder", CHECK_FOLDERS, ids=lambda folder: folder.parent.name)
def test_a_check_passes_messages_and_expectations_by_keyword(folder):
    paths = sorted(folder.glob("*.py"))
    positions = message_positions(map(parse, [*FRAMEWORK, *paths]))
    calls = [(path, call) for path in paths for call in calls_with_positional_messages(parse(path), positions)]
    assert [f"{path.name}:{call.lineno}" for path, call in calls] == []


@pytest.mark.parametrize(
    ("statement", "is_found"),
    [
        ('self.until(is_done, "the job to finish")', True),
        ('self.until(is_done, what="the job to finish")', False),
        ('self.must(ok, "lost", "the job was lost")', True),
        ('self.kill(worker, held, "the ack is lost")', True),
        ('self.run.unknown("the machine is busy")', False),
    ],
)
def test_a_positional_message_is_found(statement, is_found):
    positions = message_positions(map(parse, FRAMEWORK))
    assert any(calls_with_positional_messages(ast.parse(statement), positions)) == is_found


def test_no_check_class_has_more_than_one_base():
    paths = {*FRAMEWORK, *(path for exercise in EXERCISES for path in modules_of(exercise))}
    classes = [node for path in paths for node in ast.walk(parse(path)) if isinstance(node, ast.ClassDef)]
    assert [node.name for node in classes if len(node.bases) > 1] == []
