"""Turn a lesson's predictions into polls, without running the lesson.

The question and its options come from the call of `predict`. The rest is in that cell's metadata, which ``release``
withholds from learners:

    "poll": {"answer": ["yes"], "reason": "The broker had no acknowledgement."}

`answer` lists the options that a run can give, and `reason` defaults to the explanation in the call of `saw`.

A poll whose slide type is Fragment joins the preceding slide, which introduces it. Any other poll is introduced by the
preceding paragraph, unless ``"context": ["First words ... last words."]`` selects passages of the lesson. A passage
that starts in lowercase continues the previous one.
"""

from __future__ import annotations

import ast
import dataclasses
import html
import re
import string
from collections.abc import Callable, Sequence
from typing import Any

from labsupport import statements
from labsupport.documents import conversion
from labsupport.instructor.lectures import demonstration
from labsupport.instructor.lectures.blocks import Block
from labsupport.problems.dice import Dice


@dataclasses.dataclass(frozen=True)
class Poll:
    """One prediction as Markdown, with the cells that ask it and that show its result. `key` is "" if unknown."""

    asked_in: Block
    answered_in: Block
    experiment: Sequence[Block]
    context: list[str]
    question: str
    options: str
    key: str
    explanation: str

    def awaited(self, demo: Sequence[Block]) -> Block | None:
        """Return the last demonstrated cell of this poll's experiment, which the answer must follow, or None."""
        shown = [block for block in self.experiment if demonstration.SHOWN in block.tags and block in demo]
        return shown[-1] if shown else None


def find(blocks: Sequence[Block], warn: Callable[[str], None]) -> list[Poll]:
    """Return the polls of a lesson, and call `warn` for each one that is incomplete."""
    results = {
        str(call.get("name")): (block, str(call.get("because", "")))
        for block in blocks
        for call in _calls(block, "saw", ("name", "actual", "because"))
    }
    polls = []
    for index, block in enumerate(blocks):
        if block.slide_type in ("skip", "notes"):
            continue
        for call in _calls(block, "predict", ("name", "question", "options")):
            if not ({"name", "question"} <= call.keys() and _strings(call.get("options"))):
                warn(
                    f"cell {block.cell_id} gives no poll. Pass `predict` a literal name, question and list of options."
                )
                continue
            name = str(call["name"])
            answered_in, because = results.get(name, (_next_code(blocks[index:]), ""))
            # Learners see the options in the same order in their notebooks.
            lettered = zip(string.ascii_uppercase, Dice(name).shuffled(_strings(call["options"])), strict=False)
            lines = {option: f"**{letter}.** {_as_markdown(option)}" for letter, option in lettered}
            answers = _strings(_settings(block).get("answer"))
            if not answers or not set(answers) <= lines.keys():
                warn(
                    f"the poll in cell {block.cell_id} has no key. "
                    'Name one of its options in the cell\'s metadata, as in "poll": {"answer": ["yes"]}.'
                )
                answers = []
            experiment = blocks[index : blocks.index(answered_in) + 1]
            poll = Poll(
                asked_in=block,
                answered_in=answered_in,
                experiment=experiment,
                context=_context(block, blocks[:index], experiment[:-1], warn),
                question=f"**{_as_markdown(str(call['question']).strip())}**",
                options="> " + "  \n> ".join(lines.values()),
                key=", or ".join(lines[answer] for answer in answers),
                explanation=_as_markdown(str(_settings(block).get("reason", because))),
            )
            polls.append(poll)
    return polls


def _next_code(blocks: Sequence[Block]) -> Block:
    """Return the code cell after the first block, which is taken to answer a prediction that has no `saw`."""
    return next((block for block in blocks[1:] if block.is_code), blocks[0])


def _settings(block: Block) -> dict[str, Any]:
    settings = block.metadata.get("poll")
    return settings if isinstance(settings, dict) else {}


def _strings(value: object) -> list[str]:
    """Return a list's items, or a single value, as strings."""
    if value is None:
        return []
    return list(map(str, value)) if isinstance(value, (list, tuple)) else [str(value)]


def _calls(block: Block, function: str, parameters: Sequence[str]) -> list[dict[str, Any]]:
    """Return the literal arguments of each call of `function` in a cell, by parameter name."""
    if not (block.is_code and f"{function}(" in block.text and statements.statements(block.text)):
        return []
    calls = []
    for node in ast.walk(ast.parse(statements.as_python(block.text))):
        if isinstance(node, ast.Call) and ast.unparse(node.func) == function:
            arguments = dict(zip(parameters, node.args, strict=False))
            arguments |= {keyword.arg: keyword.value for keyword in node.keywords if keyword.arg}
            literals = {name: _literal(value) for name, value in arguments.items()}
            calls.append({name: value for name, value in literals.items() if value is not None})
    return calls


def _literal(node: ast.expr) -> Any:
    try:
        return ast.literal_eval(node)
    except (ValueError, TypeError):
        return None


def _context(block: Block, before: Sequence[Block], after: Sequence[Block], warn: Callable[[str], None]) -> list[str]:
    """Return the passages that describe a poll's experiment. `after` ends before the experiment's result."""
    if block.slide_type == "fragment":
        return []
    preceding = [one.text for one in before if not (one.is_code or one.heading or one.is_figure or one.slide_type)][-1:]
    if "context" not in _settings(block):
        return preceding
    passages: list[str] = []
    for selector in _strings(_settings(block)["context"]):
        if not (passage := _passage(selector, [*after, *reversed(before)])):
            warn(
                f"the poll in cell {block.cell_id} shows the preceding paragraph, because the lesson no longer has "
                f'the passage "{selector}". Correct "context" in the cell\'s metadata.'
            )
            return preceding
        if passages and passage[0].islower():
            passage = f"{passages.pop()} {passage}"
        passages.append(passage)
    return passages


def _passage(selector: str, blocks: Sequence[Block]) -> str:
    first, _, last = selector.partition(" ... ")
    pattern = re.escape(first) + (f".*?{re.escape(last)}" if last else ".*")
    for block in blocks:
        if match := re.search(pattern, block.text, re.DOTALL):
            is_program = block.is_code and not conversion.QUESTION.search(block.text)  # An earlier question is prose.
            return f"```python\n{match[0]}\n```" if is_program else match[0]
    return ""


def _as_markdown(text: str) -> str:
    """Escape plain text, such as the pattern ``order.*``, except for its spans in backticks."""
    parts = re.split(r"(`[^`\n]+`)", text)
    parts[::2] = [re.sub(r"[*\[\]\\`]|\b_+|_+\b", _entities, html.escape(part, quote=False)) for part in parts[::2]]
    return "".join(parts)


def _entities(match: re.Match[str]) -> str:
    return "".join(f"&#{ord(character)};" for character in match[0])
