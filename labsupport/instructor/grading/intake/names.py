"""Compare people's names across the spellings that folders, class lists and an LMS give them.

One learner may appear as "García, José", "Jose Garcia" and "garciajose". A `NameIndex` stores each spelling under a key
for every kind of `Match`, and a lookup returns the candidates of the closest kind only. An exact match therefore always
wins, and the cost of a lookup does not depend on the size of the class.
"""

from __future__ import annotations

import enum
import functools
import itertools
import re
import unicodedata
from collections.abc import Hashable, Iterable, Iterator, Sequence
from typing import Generic, TypeVar

T = TypeVar("T", bound=Hashable)

# Names are compared in every word order if they have at most this many words. A longer name has too many permutations,
# so only the rotations of its words are tried.
MAX_PERMUTED_WORDS = 5
# A number inside a name needs this many digits to count as a learner's ID. A shorter one is more likely a week or a
# version.
SHORTEST_EMBEDDED_NUMBER = 4
ACCENTS = re.compile("[\u0300-\u036f]")
APOSTROPHES = re.compile("['’`´ʼ]")
# This maps letters to plain ASCII if Unicode cannot decompose them into a base letter and an accent.
PLAIN_LETTERS = str.maketrans({"ø": "o", "ł": "l", "đ": "d", "ð": "d", "ı": "i", "æ": "ae", "œ": "oe", "þ": "th"})
TWO_LETTER_SPELLINGS = str.maketrans({"ä": "ae", "ö": "oe", "ü": "ue", "å": "aa", "ø": "oe"})


class Match(enum.IntEnum):
    """How closely two names agree, from the closest to the loosest."""

    EXACT = 0
    ALIAS = 1  # The name is an ID, a username or an email address.
    LETTERS = 2  # The names are equal apart from letter case, spaces and punctuation.
    ACCENTS = 3
    WORD_ORDER = 4
    PARTIAL = 5  # One name has words that the other lacks, such as a middle name.
    NONE = 6


class NameIndex(Generic[T]):
    """An index that looks up values by a person's name, and tolerates different spellings of the name."""

    def __init__(self) -> None:
        self._values: dict[tuple[Match, str], dict[T, None]] = {}
        self._former: NameIndex[T] | None = None

    def add(self, value: T, name: str, aliases: Iterable[str] = (), formerly: Iterable[str] = ()) -> None:
        """Store a value under a name, and under aliases such as IDs and usernames.

        Args:
            formerly: Earlier names, which `find` uses only if no present name fits as well.
        """
        for old in formerly:
            self._former = self._former or NameIndex()
            self._former.add(value, old)
        keys = [(Match.EXACT, name), *((Match.ALIAS, alias_key(alias)) for alias in aliases)]
        if name.isdecimal():
            keys.append((Match.ALIAS, alias_key(name)))
        last, comma, first = name.partition(",")
        for spelling in (name, f"{first} {last}") if comma else (name,):
            keys.append((Match.LETTERS, "".join(_words(spelling))))
            for words in _plain_spellings(spelling):
                keys.append((Match.ACCENTS, "".join(words)))
                keys += [(Match.WORD_ORDER, joined) for joined in _in_any_order(words)]
                keys += [(Match.PARTIAL, joined) for joined in _shortened(words, shortest=2)]
        for key in keys:
            if key[1]:
                self._values.setdefault(key, {})[value] = None

    def find(self, name: str, loosest: Match = Match.PARTIAL) -> tuple[Match, list[T]]:
        """Look up `name`, trying the strictest `Match` first. Return the first kind of match found, and its values."""
        for match in Match:
            if match <= loosest and (values := self.matching(name, match)):
                return match, values
            if match <= loosest and self._former and (values := self._former.matching(name, match)):
                return match, values
        return Match.NONE, []

    def matching(self, name: str, match: Match) -> list[T]:
        """Return the values that are stored under a name that equals `name` by the comparison rule `match`."""
        keys: list[tuple[Match, str]]
        if match is Match.EXACT:
            keys = [(match, name)]
        elif match is Match.ALIAS:
            keys = [(match, alias_key(name))]
        elif match is Match.LETTERS:
            keys = [(match, "".join(_words(name)))]
        else:
            spellings = _plain_spellings(name)
            keys = [(match, "".join(words)) for words in spellings]
            if match is Match.WORD_ORDER:
                keys += [(match, "".join(sorted(words))) for words in spellings]
            if match is Match.PARTIAL:
                parts = [joined for words in spellings for joined in _shortened(words, shortest=1)]
                parts = [part for part in parts if not part.isdecimal() or len(part) >= SHORTEST_EMBEDDED_NUMBER]
                keys += [(kind, alias_key(part)) for part in parts for kind in (Match.WORD_ORDER, Match.ALIAS)]
        return list(dict.fromkeys(value for key in keys for value in self._values.get(key, ())))


@functools.lru_cache(maxsize=10_000)  # Each download of a term repeats the same names.
def resemble(one: str, other: str) -> bool:
    """Return whether two names may be spellings of the same name."""
    index = NameIndex[str]()
    index.add(one, one)
    return index.find(other)[0] is not Match.NONE


def share_a_word(one: str, other: str) -> bool:
    """Return whether two names have a word in common, as they do after a change of surname."""
    return not set(_words(without_accents(one))).isdisjoint(_words(without_accents(other)))


def letters(text: str) -> str:
    """Return only the letters and digits of a text, in lower case and without accents."""
    return "".join(_words(without_accents(text)))


def alias_key(alias: str) -> str:
    """Normalize an ID or a username for comparison. A number loses its leading zeros, as it does in a spreadsheet."""
    return alias.lstrip("0") or "0" if alias.isdecimal() else alias.casefold()


def sort_key(name: str) -> tuple[str, str]:
    """Return a key that sorts names regardless of letter case and accents, and numbers by their value."""
    return re.sub(r"\d+", lambda number: number[0].zfill(12), without_accents(name)), name


def without_accents(text: str) -> str:
    """Return a text in lower case, with each accented Latin letter replaced by its base letter."""
    return ACCENTS.sub("", unicodedata.normalize("NFKD", text.casefold())).translate(PLAIN_LETTERS)


def _words(name: str) -> list[str]:
    """Return the words of a name in lower case. Vowel signs, as in Devanagari, are part of their word."""
    name = APOSTROPHES.sub("", unicodedata.normalize("NFC", name).casefold())
    return "".join(letter if unicodedata.category(letter)[0] in "LNM" else " " for letter in name).split()


def _plain_spellings(name: str) -> list[list[str]]:
    """Split a name into words without accents, and return one list for each usual spelling.

    For example, "Müller" is spelled both "muller" and "mueller".
    """
    spelled_out = unicodedata.normalize("NFC", name).casefold().translate(TWO_LETTER_SPELLINGS)
    return [_words(spelling) for spelling in dict.fromkeys([without_accents(name), without_accents(spelled_out)])]


def _in_any_order(words: Sequence[str]) -> Iterator[str]:
    if len(words) <= MAX_PERMUTED_WORDS:
        yield from map("".join, itertools.permutations(words))
    else:
        yield "".join(sorted(words))
        yield from ("".join([*words[start:], *words[:start]]) for start in range(len(words)))


def _shortened(words: Sequence[str], shortest: int) -> Iterator[str]:
    """Yield the shorter forms of a name: every ordering of some of its words, joined into one string."""
    if len(words) > MAX_PERMUTED_WORDS:
        words = [*words[:2], *words[2 - MAX_PERMUTED_WORDS :]]
    for length in range(shortest, len(words)):
        yield from map("".join, itertools.permutations(words, length))
