"""Find names that nearly match a handler, a note, a saved key, a timer, a variable or a string of the statement."""

from __future__ import annotations

import ast
import builtins
import collections
import difflib
import re
from collections.abc import Iterator

from labsupport.notebook.slips.code import Code, Slip, is_own, name_of
from labsupport.notebook.slips.statements import BUILTIN_METHODS
from labsupport.notebook.slips.vocabulary import Vocabulary, message_fields, misspelling_of

HOOKS = {"__init__", "on_start", "on_timer"}
WHOLE_NAME = re.compile(r"[\w/][\w./*-]{1,40}[\w*/]")  # This excludes a fragment such as the end of f"{topic}-workers".


def methods(code: Code, vocabulary: Vocabulary) -> Iterator[Slip]:
    """Find a method that nothing calls, because of its name or its indentation."""
    used = {*map(name_of, code.nodes), *(text for _, text in code.strings)}
    messages = [*vocabulary.fields, *message_fields(code)]
    handlers = {"on" + re.sub("([A-Z])", r"_\1", name).lower() for name in messages}
    expected = HOOKS | handlers | (vocabulary.required - set(messages))
    variables = {node.id for node in code.all(ast.Name)}
    for function in code.functions:
        name = function.name
        parameters = [parameter.arg for parameter in function.args.args]
        owner = code.parent(function)
        if isinstance(owner, ast.ClassDef) and not (function.decorator_list or function.args.posonlyargs):
            counts = [len(call.args + call.keywords) for call in code.calls(name) if is_own(call.func)]
            if "self" not in parameters and len(parameters) in counts and not function.args.vararg:
                yield code.slip(function, f"`{name}` is a method, so its first parameter must be `self`.")
        if parameters[:1] != ["self"] or function.decorator_list:
            continue
        if not isinstance(owner, ast.ClassDef):
            if name not in variables and not isinstance(owner, ast.If):
                yield code.slip(function, f"`{name}` is not a method of your class. Indent it like the other methods.")
            continue
        siblings = [other for other in code.functions if code.parent(other) is owner]
        if any(other.name == name and other.lineno < function.lineno for other in siblings):
            yield code.slip(function, f"This second `{name}` replaces the first one. Rename it, or merge the two.")
        if name in HOOKS | handlers or (name in used and name not in ("start", "timer")):
            continue
        if any(is_own(node) and node.attr == name for node in code.all(ast.Attribute)):
            continue
        absent = expected - {other.name for other in siblings}
        meant = "" if name in expected or name.startswith("on_") else misspelling_of(name, absent)
        if "ctx" in parameters and "_" not in meant:
            meant = f"on_{name}" if f"on_{name}" in absent else misspelling_of(name, absent & (HOOKS | handlers))
        if meant:
            is_answer = bool(owner.bases) or owner.name in vocabulary.required or meant in HOOKS
            yield code.slip(
                function, f"Nothing calls `{name}`, and `{owner.name}` has no `{meant}`. Rename it.", is_answer
            )


def _first_arguments(code: Code, method: str) -> dict[str, ast.Call]:
    """Map each string that is passed to a method of ``ctx`` to its call. The key "" stands for any computed value."""
    found = {}
    for call in code.calls(method):
        if name_of(getattr(call.func, "value", None)) == "ctx":
            value = getattr(call.args[0], "value", "") if call.args else ""
            found[value if isinstance(value, str) else ""] = call
    return found


def saved_keys(code: Code, vocabulary: Vocabulary) -> Iterator[Slip]:
    """Find a value that is saved under one name and loaded under another."""
    saved = {keyword.arg or "": keyword for call in code.calls("save") for keyword in call.keywords}
    loaded = _first_arguments(code, "load")
    if "" in saved or "" in loaded:
        return
    never_saved = sorted(loaded.keys() - saved.keys())
    for key in sorted(saved.keys() - loaded.keys()):
        if other := misspelling_of(key, loaded) or "".join(never_saved[:1]):
            text = f'Your code loads `"{other}"`, but saves `{key}`, which it never loads. Use the same name for both.'
            yield code.slip(loaded[other] if other in never_saved else saved[key], text)


def timers(code: Code, vocabulary: Vocabulary) -> Iterator[Slip]:
    """Find a timer that is set under one name, and canceled or recognized under another."""
    started = _first_arguments(code, "set_timer")
    used: dict[str, ast.AST] = {**_first_arguments(code, "cancel_timer")}
    for node, text in code.strings:
        function = code.function_of(node)
        if function and function.name == "on_timer" and len(function.args.args) > 1:
            compared = getattr(code.parent(node), "left", None)
            if isinstance(compared, ast.Name) and compared.id == function.args.args[1].arg:
                used[text] = node
    if "" in started or "" in used:
        return
    never_set = sorted(used.keys() - started.keys())
    for name in never_set:
        similar = misspelling_of(name, started)
        if other := similar or min(started.keys() - used.keys(), default=""):
            text = f'Your code sets no timer `"{name}"`, but it sets `"{other}"`. Use one name for each timer.'
            yield code.slip(used[name], text, is_certain=bool(similar) or len(started) == len(used) == 1)
    for name in sorted(started.keys() - used.keys()):
        if other := misspelling_of(name, started.keys() & used.keys()):
            yield code.slip(started[name], f'This timer is called `"{other}"` elsewhere. Use one name for each timer.')


def notes(code: Code, vocabulary: Vocabulary) -> Iterator[Slip]:
    """Find a required note that has another name or other keyword arguments."""
    written = _first_arguments(code, "note")
    for name, fields in vocabulary.notes.items():
        wanted = ", ".join([f'"{name}"', *(f"{field}=..." for field in fields)])
        for other, call in written.items():
            keywords = {keyword.arg for keyword in call.keywords}
            is_similar = other == name or bool(misspelling_of(other, [name]))
            if other == name:
                is_wrong = None not in keywords and not keywords.issuperset(fields)
            else:
                is_wrong = not {name, ""} & written.keys() and other not in vocabulary.notes
            if is_wrong and (is_similar or keywords == set(fields)):
                text = f"The check does not recognize this note. It looks for `ctx.note({wanted})`."
                yield code.slip(call, text, is_certain=is_similar)


def strings(code: Code, vocabulary: Vocabulary) -> Iterator[Slip]:
    """Find a string that is spelled almost like one in the statement, or like a key elsewhere in the code."""
    counts = collections.Counter(text for _, text in code.strings)
    identifiers = {*map(name_of, code.nodes), *(keyword.arg for keyword in code.all(ast.keyword))}
    identifiers.update(getattr(node, "name", "") for node in code.nodes)
    wanted = {text for text in vocabulary.literals if text not in identifiers or text in vocabulary.known | {*counts}}
    keys = {
        text for node, text in code.strings if isinstance(code.parent(node), ast.Dict | ast.Subscript | ast.Compare)
    }
    for node, text in code.strings:
        parent = code.parent(node)
        callee = name_of(getattr(parent, "func", None))
        if text in vocabulary.literals or not WHOLE_NAME.fullmatch(text):
            continue
        if isinstance(parent, ast.JoinedStr) or callee in ("print", "note", "load", "set_timer", "cancel_timer"):
            continue
        is_new = text not in vocabulary.known | vocabulary.required
        if meant := misspelling_of(text, wanted):
            # "charged" is probably a word of its own if the code also has "charge".
            is_other_word = text.startswith(meant) or meant.startswith(text) or counts[text] > 1
            is_present = meant in counts or (meant in identifiers and not isinstance(parent, ast.Subscript | ast.Dict))
            is_certain = is_new and text not in identifiers and not (is_present and is_other_word)
            is_key = isinstance(parent, ast.Subscript) or node in getattr(parent, "keys", ())
            if is_certain or (counts[text] == 1 and (meant not in counts or is_key)):
                yield code.slip(node, f'Did you mean `"{meant}"`, as in the exercise, and not `"{text}"`?', is_certain)
        elif counts[text] == 1 and is_new and text not in ("None", "True", "False"):
            meant = misspelling_of(text, keys | {*filter(WHOLE_NAME.fullmatch, vocabulary.known)})
            if meant and not (isinstance(parent, ast.Tuple) and meant.startswith(text)):
                advice = f'This line has `"{text}"`, but `"{meant}"` is used elsewhere. Is one of them a typo?'
                yield code.slip(node, advice, is_certain=False)


def lost_assignments(code: Code, vocabulary: Vocabulary) -> Iterator[Slip]:
    """Find an assignment that misses its variable, because of a typo or a missing ``self.`` or ``nonlocal``.

    An unfinished answer often has a harmless unused variable, so a similar name alone does not make a slip certain.
    """
    attributes = code.all(ast.Attribute)
    read = {node.attr for node in attributes if not isinstance(code.parent(node), ast.Assign) or _is_read(node)}
    own = {node.attr for node in attributes if is_own(node)} - {function.name for function in code.functions}
    for assignment in code.all(ast.Assign):
        target = assignment.targets[0]
        name = name_of(target)
        function = code.function_of(assignment)
        if function is None or not name.strip("_") or isinstance(code.parent(assignment), ast.ClassDef):
            continue
        if is_own(target) and name not in read and (meant := misspelling_of(name, own & read)):
            is_other_word = name.removesuffix("s") == meant.removesuffix("s")
            text = f"Nothing reads `self.{name}`. You probably meant `self.{meant}`."
            yield code.slip(target, text, is_certain=not is_other_word or _updates(assignment, f"self.{meant}"))
        elif is_own(target) and name not in read | vocabulary.attributes | vocabulary.required:
            for meant in difflib.get_close_matches(name, own & read | vocabulary.required, n=1, cutoff=0.8):
                yield code.slip(target, f"Your code never reads `self.{name}`. Did you mean `self.{meant}`?", False)
        if not isinstance(target, ast.Name):
            continue
        inside = list(ast.walk(function))
        used = {node.id for node in inside if isinstance(node, ast.Name) and _is_read(node)}
        used.update(*(node.names for node in inside if isinstance(node, ast.Global | ast.Nonlocal)))
        updates_own = _updates(assignment, f"self.{name}")
        is_stored = any(is_own(node) and name_of(node) == name and not _is_read(node) for node in inside)
        outer = code.function_of(function)
        if _looks_up(assignment, f"self.{name}"):
            continue
        if name in own and (name not in used or (updates_own and not is_stored)):
            text = f"This assigns a local variable, so `self.{name}` does not change. Write `self.{name} = ...`."
            is_never_set = all(_is_read(node) for node in attributes if node.attr == name)
            is_setup = function.name in ("__init__", "on_start") and is_never_set
            if name not in used and not is_stored and (updates_own or is_setup):
                yield code.slip(target, text)
            else:
                yield code.slip(target, f"This assigns a local variable. Did you mean `self.{name}`?", False)
        elif name in used:
            continue
        elif outer and any(node.id == name and code.function_of(node) is outer for node in code.all(ast.Name, outer)):
            text = f"This creates a new `{name}` inside `{function.name}`. To set the outer one, add `nonlocal {name}`."
            yield code.slip(target, text, is_certain=isinstance(assignment.value, ast.Constant))
        elif meant := misspelling_of(name, used - {name_of(node) for node in code.all(ast.Name) if node.id.istitle()}):
            if not _looks_up(assignment, meant):
                text = f"Nothing reads `{name}`. Did you mean `{meant}`?"
                yield code.slip(target, text, is_certain=_updates(assignment, meant))
        else:
            yield code.slip(target, f"`{name}` is assigned, but never used or returned.", is_certain=False)


def _updates(assignment: ast.Assign, variable: str) -> bool:
    """Return whether the assigned value has the form ``variable + 1``, with any operator."""
    return isinstance(assignment.value, ast.BinOp) and ast.unparse(assignment.value.left) == variable


def _looks_up(assignment: ast.Assign, variable: str) -> bool:
    """Return whether the assigned value is `variable` or one of its items, and so not a new value for it."""
    match assignment.value:
        case ast.Subscript(slice=ast.Slice()):
            return False
        case ast.Subscript(value=owner) | ast.Call(func=ast.Attribute(value=owner, attr="get" | "pop" | "setdefault")):
            return ast.unparse(owner) == variable
    return ast.unparse(assignment.value) == variable


def _is_read(node: ast.AST) -> bool:
    return isinstance(getattr(node, "ctx", None), ast.Load)


def undefined(code: Code, vocabulary: Vocabulary) -> Iterator[Slip]:
    """Find a name that is defined nowhere. The learner's own ``except`` clause may have hidden the NameError."""
    defined = {*code.namespace, *code.definitions, *dir(builtins), "__file__", "__class__"}
    defined.update(node.id for node in code.all(ast.Name) if not _is_read(node))
    defined.update(node.arg for node in code.all(ast.arg))
    for field in ("name", "asname", "rest"):
        defined.update(name.partition(".")[0] for node in code.nodes if isinstance(name := vars(node).get(field), str))
    hints = [vars(node).get(field) for node in code.nodes for field in ("annotation", "returns")]
    annotations = {part for hint in hints if hint for part in ast.walk(hint)}
    members = {node.attr for node in code.all(ast.Attribute) if is_own(node)}
    for node in code.all(ast.Name):
        if not {node.id, "*"} & defined and node not in annotations:
            meant = f"self.{node.id}" if node.id in members else misspelling_of(node.id, defined)
            advice = f"You probably meant `{meant}`." if meant else "Import it, or run the code that defines it."
            yield code.slip(node, f"`{node.id}` is not defined. {advice}")


def hidden_typos(code: Code, vocabulary: Vocabulary) -> Iterator[Slip]:
    """Find an unfamiliar attribute in a ``try`` block whose handler would swallow the AttributeError."""
    known = vocabulary.attributes | vocabulary.required | BUILTIN_METHODS | {one.name for one in code.functions}
    known.update(node.attr for node in code.all(ast.Attribute) if not _is_read(node))
    for block in code.all(ast.Try):
        if any(one.type is None or name_of(one.type) in ("Exception", "BaseException") for one in block.handlers):
            for node in (node for statement in block.body for node in code.all(ast.Attribute, statement)):
                if node.attr not in known and (meant := misspelling_of(node.attr, known)):
                    text = f"`{node.attr}` may be a typo for `{meant}`. Your `except` clause would hide the error."
                    yield code.slip(node, text, is_certain=False)


def unused_loop_variables(code: Code, vocabulary: Vocabulary) -> Iterator[Slip]:
    """Find a loop over a collection that never looks at the items."""
    for loop in code.all(ast.For):
        name = name_of(loop.target)
        uses = sum(node.id == name for node in code.all(ast.Name, loop))
        if uses == 1 and name[0] != "_" and name_of(getattr(loop.iter, "func", None)) not in ("range", "count"):
            yield code.slip(loop, f"The loop never uses `{name}`. Does it use another variable instead?", False)


def swapped_arguments(code: Code, vocabulary: Vocabulary) -> Iterator[Slip]:
    """Find an argument that is named like another parameter."""
    signatures = vocabulary.fields | message_fields(code)
    for function in code.functions:
        signatures[function.name] = [parameter.arg for parameter in function.args.args if parameter.arg != "self"]
    for call in code.all(ast.Call):
        name = name_of(call.func)
        passed = dict(zip(signatures.get(name, ()), map(name_of, call.args), strict=False))
        if "other" in passed:  # A comparison, such as `is_newer(clock, other)`, is useful in both directions.
            continue
        for parameter, argument in passed.items():
            if parameter < argument and passed.get(argument) == parameter:
                text = f"`{parameter}` and `{argument}` seem swapped: the order is `{name}({', '.join(passed)})`."
                yield code.slip(call, text, is_certain=name[0].isupper())
            elif is_own(call.func) and passed.get(argument) not in (None, "", argument, parameter):
                text = f"This passes `{argument}` as `{parameter}`: the order is `{name}({', '.join(passed)})`."
                yield code.slip(call, text, is_certain=False)


RULES = (
    methods,
    saved_keys,
    timers,
    notes,
    strings,
    lost_assignments,
    undefined,
    hidden_typos,
    unused_loop_variables,
    swapped_arguments,
)
