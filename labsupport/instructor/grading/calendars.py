"""Recognize the names of months and weekdays in the language of an LMS, from Babel's locale data."""

from __future__ import annotations

import functools
import re
from collections.abc import Mapping
from typing import NamedTuple

import babel

# The second group takes longer to load, so it is tried only for a date that the first cannot read.
LANGUAGES = (
    "en de fr es",
    "it pt nl ca gl sv da nb fi is et lv lt pl cs sk sl hr sr hu ro bg ru uk el tr he ar id ms vi ja ko zh zh_Hant",
)
FILLERS = {"at", "of", "on", "t", "st", "nd", "rd", "th", "de", "um", "uhr"}
LETTER = r"[^\W\d_]"
SHORTEST_ABBREVIATION = 3


class Reading(NamedTuple):
    """The parts of a date in one language. Months and weekdays count from 1, and `rest` has the numbers."""

    months: list[int]
    weekdays: list[int]
    unknown: list[str]
    rest: str


class Calendar:
    """The words that dates have in one language."""

    def __init__(self, language: str) -> None:
        locale = babel.Locale.parse(language)
        self._months = _spellings(locale.months, offset=0)
        self._weekdays = _spellings(locale.days, offset=1)
        names = "|".join(map(re.escape, sorted({*self._months, *self._weekdays}, key=len, reverse=True)))
        self._name = re.compile(rf"(?<!{LETTER})(?:{names})(?!{LETTER})")
        literals = re.sub(r"%\(\w+\)s", " ", locale.date_formats["full"].format)
        self._fillers = FILLERS | set(re.findall(f"{LETTER}+", literals.lower()))

    def read(self, text: str) -> Reading:
        """Split a date without a time of day into its parts."""
        names = self._name.findall(text.lower())
        rest = self._name.sub(" ", text.lower())
        return Reading(
            months=[self._months[name] for name in names if name in self._months],
            weekdays=[self._weekdays[name] for name in names if name not in self._months],
            unknown=[word for word in re.findall(f"{LETTER}+", rest) if word not in self._fillers],
            rest=rest,
        )


@functools.cache
def calendars(languages: str) -> list[Calendar]:
    """Return the calendars of one group in `LANGUAGES`."""
    return [Calendar(language) for language in languages.split()]


def _spellings(names: Mapping[str, Mapping[str, Mapping[int, str]]], offset: int) -> dict[str, int]:
    """Return the number for each name, and for each abbreviation that fits only one."""
    whole = {
        name.lower().rstrip("."): number + offset
        for context in ("format", "stand-alone")
        for width in ("wide", "abbreviated")
        for number, name in names[context][width].items()
        if len(name) > 1 and not name[0].isdecimal()
    }
    fitting: dict[str, set[int]] = {}
    for name, number in whole.items():
        for length in range(SHORTEST_ABBREVIATION, len(name)):
            fitting.setdefault(name[:length], set()).add(number)
    return {start: min(numbers) for start, numbers in fitting.items() if len(numbers) == 1} | whole
