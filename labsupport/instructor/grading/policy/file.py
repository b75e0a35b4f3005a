"""Read, validate and edit term.toml. An edit keeps the instructor's comments and layout."""

from __future__ import annotations

import copy
import dataclasses
import datetime
import difflib
import functools
import re
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from typing import Any

import tomlkit
from tomlkit.exceptions import TOMLKitError

from labsupport.checks.exercise import Lesson
from labsupport.errors import LearnerError
from labsupport.files import write_atomically
from labsupport.instructor.grading import dates
from labsupport.instructor.grading.policy.rules import Assignment, Policy, Rules
from labsupport.lessons import catalogue, omissions
from labsupport.lessons.catalogue import lesson_of

FILE_NAME = "term.toml"
TEMPLATE = Path(__file__).with_name("template.toml")
# An assignment's name becomes part of file names. canvas_term.csv holds the totals, and "all" selects every assignment.
NAME = re.compile(r"(?!(?:term|all)$)(?:\d\d|(?=.*[^\d ])\w[\w -]{0,39})", re.IGNORECASE)
# A converter returns the value of a key, or raises a `ValueError` whose message completes a sentence about the value.
Converter = Callable[[Any], Any]


class PolicyFile:
    """The term.toml of a results folder. Edits stay in memory until `save`.

    Raises:
        LearnerError: The file is not valid TOML.
    """

    def __init__(self, folder: Path, name: str = FILE_NAME) -> None:
        self.path = folder / name
        self.is_new = not self.path.exists()
        self._edited: Any = None  # The first edit puts tomlkit's document here.
        try:
            self._saved = self._read()
            _settings_in(self._saved)
        except (TOMLKitError, UnicodeError, OSError) as error:
            raise LearnerError(
                f"{self.path} cannot be read: {error}",
                cause="a date or a name lacks its quotation marks, a key is repeated, or the file is not in UTF-8",
                do="correct the file and run the command again; nothing was changed",
            ) from None

    def get(self, key: str) -> Any:
        """Return a setting of the whole term as it is written, or None."""
        return self._settings().get(key)

    def date(self, assignment: str, name: str) -> datetime.datetime | None:
        """Return an assignment's `opens` or `due`, whatever the other settings are, or raise a `LearnerError`."""
        settings = {key: self.get(key) for key in ("time_zone", "date_order") if self.get(key) is not None}
        table = {key: value for key, value in self.get("assignments")[assignment].items() if key == name}
        values = self._converted("", settings, TERM_KEYS) if table else {}
        return self._converted(f"assignments.{assignment}.", table, _date_keys(values)).get(name)

    def set(self, *keys: str, value: Any) -> None:
        """Set the value at a path of keys, and create the tables that lead to it."""
        *tables, key = keys
        if self._states(tables, key, value):
            return
        example = re.compile(rf'^# ({re.escape(key)} = (?:"[^"]*"|\w+) +#)', re.MULTILINE)
        if not tables and key not in self._document:
            # Use the template's own line, which would repeat the key if the instructor enabled it later.
            head, bracket, rest = self._document.as_string().partition("\n[")
            self._edited = tomlkit.parse(example.sub(r"\1", head, count=1) + bracket + rest)
        table = self._document
        is_new_table = False
        for name in tables:
            if name not in table:
                table[name] = {}
                is_new_table = True
            table = table[name]
        if table.get(key) != value:
            table[key] = value
            # tomlkit puts a new table between dotted keys, which moves the keys below it into that table.
            if is_new_table and _settings_in(self._document.as_string()) != self._settings():
                problem = "cannot be added among keys with periods; use table headers such as [assignments.00] instead"
                raise self._error(".".join(tables), problem)

    def delete(self, table: str, key: str) -> None:
        """Remove a key from a table."""
        del self._document[table][key]

    def save(self) -> None:
        """Write the file if it is new or was edited."""
        text = self._saved if self._edited is None else self._edited.as_string()
        if text == self._saved and self.path.exists():
            return
        if self._read() != self._saved:
            raise LearnerError(f"{self.path} was edited while the grader was reading.", do="run the command again")
        write_atomically(self.path, text)
        self._saved = text

    def policy(self, lessons: Mapping[str, Lesson]) -> Policy:
        """Return the policy that the file states, or raise a `LearnerError` that names the first wrong key."""
        values = self._converted("", self._settings(), TERM_KEYS | SHARED_KEYS)
        defaults = self._rules("", Rules(), {key: values.pop(key) for key in SHARED_KEYS if key in values})
        assignments: list[Assignment] = []
        for name, table in values.pop("assignments", {}).items():
            new = self._assignment(name, table, lessons, defaults, _date_keys(values))
            for other in assignments:
                if shared := sorted(new.ids & other.ids):
                    problem = f"includes {shared[0]}, which already belongs to assignments.{other.name}"
                    raise self._error(f"assignments.{name}.exercises", problem)
                if other.name.casefold() == name.casefold():
                    raise self._error(f"assignments.{name}", f"differs from {other.name} only in letter case")
            assignments.append(new)
        return Policy(tuple(assignments), defaults, **values)

    def _assignment(
        self, name: str, table: Any, lessons: Mapping[str, Lesson], defaults: Rules, date_keys: Mapping[str, Converter]
    ) -> Assignment:
        where = f"assignments.{name}"
        if not isinstance(table, dict):
            raise self._error(where, "must be a table that starts with a line such as [assignments.week-1]")
        if not NAME.fullmatch(name):
            raise self._error(where, "needs another name: a lesson number such as 01, or a short name such as week-1")
        exercises = functools.partial(_exercises, lessons=lessons)
        keys: dict[str, Converter] = {
            "exercises": exercises,
            "optional": exercises,
            **date_keys,
        }
        is_tour = name == catalogue.TOUR_NAME and "marks" not in table  # A table of marks may have that name too.
        implied = {"exercises": [name]} if name in lessons or is_tour else {}
        values = self._converted(f"{where}.", implied | table, {**SHARED_KEYS, **ASSIGNMENT_KEYS, **keys})
        ids = values.pop("exercises", ())
        title = values.pop("title", "")
        if "marks" in values:
            if ids or name.isdecimal():
                problem = "cannot be combined with lessons or exercises; give the table an assignment of its own"
                raise self._error(f"{where}.marks", f"{problem}, such as [assignments.exam]")
            if not (values["marks"] and "points" in values):
                problem = (
                    'needs marks and points: its table and its maximum, such as marks = "exam.csv" and points = 40'
                )
                raise self._error(where, problem)
            if unused := sorted(values.keys() - {*ASSIGNMENT_KEYS, "due", "scale", "points"}):
                raise self._error(f"{where}.{unused[0]}", "has no effect on marks from a table")
            return Assignment(title or name, name, (), name=name, rules=Rules(**{"scale": defaults.scale, **values}))
        values.pop("opens", None)  # Only `release` uses it.
        numbers = sorted(set(map(lesson_of, ids)), key=lambda number: (catalogue.position(number), number))
        if not ids:
            problem = 'must list lessons or exercises, such as ["12", "17.1"]; for an exam, name its table with marks'
            raise self._error(f"{where}.exercises", problem)
        if name.isdecimal() and name not in numbers:
            raise self._error(where, f"is named like a lesson that it does not include; name it week-{name} instead")
        if not set(values.get("optional", ())) < set(ids):
            problem = "must list some, but not all, of the assignment's exercises; for practice, set weight = 0"
            raise self._error(f"{where}.optional", problem)
        whole = Assignment.of(name, [lessons[number] for number in numbers], self._rules(f"{where}.", defaults, values))
        chosen = tuple(exercise for exercise in whole.exercises if exercise.id in ids)
        return dataclasses.replace(whole, exercises=chosen, title=title or whole.title)

    def _rules(self, prefix: str, inherited: Rules, values: Mapping[str, Any]) -> Rules:
        """Return the rules of one table. Either the LMS or the grader deducts for lateness, and never both."""
        if values.get("lms_deducts"):
            inherited = dataclasses.replace(inherited, late_percent=0.0, late_percent_per_day=0.0, cutoff=None)
        rules = dataclasses.replace(inherited, **values)
        if rules.lms_deducts and rules.has_penalty:
            keys = " and ".join(key for key in ("late_percent", "late_percent_per_day", "cutoff") if key in values)
            raise self._error(prefix + keys, "cannot be combined with lms_deducts, because late work would pay twice")
        return rules

    def _converted(self, prefix: str, table: Mapping[str, Any], keys: Mapping[str, Converter]) -> dict[str, Any]:
        values = {}
        for key, value in table.items():
            if key not in keys:
                raise self._error(prefix + key, _why_unknown(key, list(keys)))
            try:
                values[key] = keys[key](value)
            except ValueError as error:
                shown = "" if isinstance(value, dict) else f" = {tomlkit.item(value).as_string():.60}"
                raise self._error(prefix + key + shown, str(error)) from None
        return values

    def _error(self, key: str, problem: str) -> LearnerError:
        do = "correct the file and run the command again; nothing was changed"
        return LearnerError(f"{self.path}: {key} {problem}.", do=do)

    def _read(self) -> str:
        return (self.path if self.path.exists() else TEMPLATE).read_text("utf-8-sig")

    @property
    def _document(self) -> Any:
        """The file with its comments and layout, which only an edit needs."""
        if self._edited is None:
            self._edited = tomlkit.parse(self._saved)
        return self._edited

    def _settings(self) -> dict[str, Any]:
        """Return the present settings as plain values, which the caller may change."""
        return copy.deepcopy(_settings_in(self._saved)) if self._edited is None else self._edited.unwrap()

    def _states(self, tables: Sequence[str], key: str, value: Any) -> bool:
        """Return whether a key of the innermost of these tables already has this value."""
        table: Any = self._settings()
        for name in tables:
            table = table.get(name) if isinstance(table, dict) else None
        return isinstance(table, dict) and key in table and table[key] == value


@functools.lru_cache(maxsize=16)
def _settings_in(text: str) -> dict[str, Any]:
    """Parse a file's text. tomlkit is slow, and one command reads the same file several times."""
    return tomlkit.parse(text).unwrap()


def _why_unknown(key: str, known: list[str]) -> str:
    if key in TERM_KEYS:
        return "applies to the whole term, so it belongs above the first line in square brackets"
    if key in (*ASSIGNMENT_KEYS, "exercises", "optional", "opens", "due"):
        return "belongs below an assignment's line, such as [assignments.00]"
    if close := difflib.get_close_matches(key, known, n=1):
        return f"is not a setting; the closest one is {close[0]}"
    return f"is not a setting; choose from {', '.join(known)}"


def _of_type(kind: type, description: str) -> Converter:
    def convert(value: Any) -> Any:
        if type(value) is not kind:
            raise ValueError(f"must be {description}")
        return value

    return convert


def _number(lowest: float, highest: int, whole: bool = False) -> Converter:
    def convert(value: Any) -> Any:
        if type(value) not in ((int,) if whole else (int, float)) or not lowest <= value <= highest:
            kind = "a whole number" if whole else "a number"
            raise ValueError(f"must be {kind} from {lowest:g} to {highest:,}, without quotation marks")
        return value

    return convert


def _maximum(value: Any) -> float:
    if isinstance(value, (dict, list)):
        raise ValueError("must be one number, such as points = 100, to which an assignment's exercises are scaled")
    if _number(1, 10_000)(value) != round(value, 2):
        raise ValueError("must have at most two decimals, like the marks")
    return value if value % 1 else int(value)


def _duration(value: Any) -> datetime.timedelta:
    found = dates.duration(str(value))
    if found is None:
        raise ValueError('must be a duration with a unit, such as "15 minutes" or "2 days"')
    return found


def _one_of(*choices: str) -> Converter:
    def convert(value: Any) -> str:
        if value not in choices:
            raise ValueError("must be " + " or ".join(f'"{choice}"' for choice in choices))
        return value

    return convert


def _date_keys(settings: Mapping[str, Any]) -> dict[str, Converter]:
    """Return the converters of an assignment's dates. A date alone includes that whole day in the time for the work."""
    due = functools.partial(_moment, zone=settings.get("time_zone"), order=settings.get("date_order", ""))
    return {"opens": functools.partial(due, is_start=True), "due": due}


def _moment(value: Any, zone: datetime.tzinfo | None, order: str, is_start: bool = False) -> datetime.datetime:
    try:
        found = dates.moment(str(value), zone, order)
        return found.replace(hour=0, minute=0, second=0) if is_start and not dates.has_time(str(value)) else found
    except ValueError as error:
        raise ValueError(f'{error}; a date is written like "{dates.EXAMPLE}"') from None


def _groups(value: Any) -> bool | tuple[tuple[str, ...], ...]:
    if isinstance(value, bool):
        return value
    if not isinstance(value, list) or not all(isinstance(group, list) for group in value):
        raise ValueError('must be true, false, or lists of learners, such as [["Jane Doe", "Jo Roe"]]')
    return tuple(tuple(map(str, group)) for group in value)


def _exercises(value: Any, lessons: Mapping[str, Lesson]) -> tuple[str, ...]:
    """Return the IDs of the exercises in a list of lesson numbers and exercise IDs."""
    ids = []
    choices = catalogue.by_name(lessons.values())
    for item in value if isinstance(value, list) else [value]:
        number, period, position = str(item).partition(".")
        number = number.zfill(2) if number.isdecimal() else number
        name = catalogue.name_of(lesson_of(f"{number}.1")) if period else number
        if name not in choices:
            raise ValueError(f"names the unknown lesson {number}; if it is one of your own, pass --extra")
        known = [exercise.id for lesson in choices[name] for exercise in lesson.exercises]
        if f"{number}.{position}" in omissions.current().deleted:
            raise ValueError(f"names exercise {item}, which was deleted from its lesson; remove it here too")
        if period and f"{number}.{position}" not in known:
            raise ValueError(f"names the unknown exercise {item}; choose from {', '.join(known)}")
        ids += [f"{number}.{position}"] if period else known
    return tuple(ids)


def _removed(value: Any) -> dict[str, str]:
    for key in _table(value):
        if not re.fullmatch(r"[0-9a-f]{10}", key):
            raise ValueError(f"has the key {key}, which is not an ID from submissions.csv; move it to its own table")
    return value


_switch = _of_type(bool, "true or false, without quotation marks")
_text = _of_type(str, "a string in quotation marks")
_table = _of_type(dict, "a table, whose name stands in single square brackets")

TERM_KEYS: dict[str, Converter] = {
    "time_zone": lambda value: dates.zone(_text(value)),
    "date_order": _one_of(*dates.ORDERS),
    "drop_lowest": _number(0, 100, whole=True),
    "accept_changes": _switch,
    "timeout": _number(0.000001, 10**8),
    "class_list": _text,
    "changes": _text,
    "extra": _text,
    "assignments": _table,
    "removed": _removed,
}
SHARED_KEYS: dict[str, Converter] = {
    "partial": _switch,
    "seed_failures": _one_of("review", "pass", "fail"),
    "show_hidden_tests": _switch,
    "lms_deducts": _switch,
    "keep_due": _switch,
    "lms_time_zone": TERM_KEYS["time_zone"],
    "late_percent": _number(0, 100),
    "late_percent_per_day": _number(0, 100),
    "grace": _duration,
    "cutoff": _duration,
    "groups": _groups,
    "scale": _switch,
    "points": _maximum,
}
ASSIGNMENT_KEYS: dict[str, Converter] = {
    "title": _text,
    "weight": _number(0, 10_000),
    "droppable": _switch,
    "canvas_column": _text,
    "marks": _text,
}
