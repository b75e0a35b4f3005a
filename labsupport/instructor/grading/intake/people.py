"""Give each learner one identity across all the class lists of a term.

The lists are linked in their order of arrival. An entry takes the `Entry.key` of the known learner whom it matches, or
else gets a new key, so a later list never changes an earlier link. Submissions, decisions, groups and the ledger's rows
all follow that key.

The worksheet of an anonymous assignment does not change who is in the class. Its participants get keys of their own,
which a learner replaces when a worksheet with names gives that learner the same participant number.
"""

from __future__ import annotations

import collections
import dataclasses
import re
from collections.abc import Callable, Mapping, Sequence
from typing import NamedTuple

from labsupport.instructor.grading.intake.names import Match, share_a_word
from labsupport.instructor.grading.intake.roster import NO_ROSTER, Entry, Roster
from labsupport.instructor.grading.intake.spreadsheets import Row
from labsupport.instructor.grading.intake.submissions import Owner

SHORTEST_PERSONAL_ID = 4  # A shorter ID may be a row number, which the next list gives to another learner.
CANVAS_COLUMN = re.compile(r"\(\d+\)$")


class _Listing(NamedTuple):
    """A learner's entry, and the class list that has it."""

    entry: Entry
    roster: Roster


class People:
    """The learners who have been on any class list of the term."""

    def __init__(self) -> None:
        self._listings: dict[str, list[_Listing]] = {}
        self._previous = NO_ROSTER
        self._predecessors: dict[str, tuple[str, ...]] = {}
        self._revealed: dict[str, str] = {}

    def link(self, name: str, roster: Roster) -> Roster:
        """Add the term's next class list, and return it with a key in each entry."""
        keys: dict[Entry, str] = {}
        self._match(keys, lambda old: _by_identifier(old, roster))
        names = {entry.name for entry in self._previous.entries}
        is_revision = 2 * sum(entry.name in names for entry in roster.entries) > len(roster.entries)
        self._match(keys, lambda old: _by_name(old, roster, Match.EXACT, is_revision))
        self._match(keys, lambda old: _by_name(old, roster, Match.WORD_ORDER, is_revision))
        self._match(keys, lambda old: [] if old.entry.is_anonymous else _by_number(old, roster))
        self._match(keys, lambda old: _by_number(old, roster) if old.entry.is_anonymous else [])
        entries = [dataclasses.replace(one, key=keys.get(one, f"{name}:{one.row.line}")) for one in roster.entries]
        linked = dataclasses.replace(roster, entries=entries)
        # Without an ID, a new name looks like one learner who has left and another who has joined.
        gone = [one for one in self._previous.entries if not (linked.counterpart(one) or one.id or one.aliases)]
        for entry in entries:
            if entry.key not in self._listings:
                possible = [one.key for one in gone if is_revision or share_a_word(one.name, entry.name)]
                self._predecessors[entry.key] = tuple(possible)
            self._listings.setdefault(entry.key, []).append(_Listing(entry, linked))
        if not _is_anonymous(linked):
            self._previous = linked
            self._reveal(linked)
        return linked

    def _reveal(self, roster: Roster) -> None:
        """Note the learners in a worksheet who were known by name before they took part in an anonymous assignment."""
        for key, listings in self._listings.items() if roster.worksheet else ():
            if all(old.entry.is_anonymous for old in listings) and (entry := roster.with_id(listings[0].entry.id)):
                self._revealed.setdefault(key, entry.key)

    def _match(self, keys: dict[Entry, str], candidates: Callable[[_Listing], Sequence[Entry]]) -> None:
        """Add the pairs of an unmatched entry and an unmatched learner who fit only each other to `keys`."""
        taken = set(keys.values())
        claims = collections.defaultdict(list)
        for key, listings in self._listings.items():
            if key not in taken and key not in self._revealed:
                found = next(filter(None, map(candidates, reversed(listings))), ())
                claims[tuple(entry for entry in found if entry not in keys)].append(key)
        for entries, claimants in claims.items():
            # Namesakes without any ID differ only in their order.
            are_alike = len({(entry.name, entry.id, entry.aliases) for entry in entries}) == 1
            if are_alike and len(entries) == len(claimants):
                keys.update(zip(entries, claimants, strict=True))

    def everybody(self, current: Roster) -> Roster:
        """Return the current list, extended by the learners who have left it or belong to another section."""
        if not current:
            return current
        replaced = collections.defaultdict(list)
        for participant, key in self._revealed.items():
            replaced[key].append(participant)
        entries = []
        for key, listings in self._listings.items():
            if key in self._revealed:
                continue
            last = ([old for old in listings if not old.entry.is_anonymous] or listings)[-1]
            entry = current.counterpart(last.entry)
            if not entry or entry.is_anonymous != last.entry.is_anonymous:
                entry = _carried_over(last, current)
            if _is_anonymous(current) or entry.is_anonymous:
                has_left = not entry.is_anonymous and not self._previous.counterpart(entry)
                entry = dataclasses.replace(entry, has_left=has_left)
            known = [old.entry for each in (key, *replaced[key]) for old in self._listings[each]]
            names = {name for old in known for name in (old.name, *old.aliases)} - {entry.name, *entry.aliases}
            entries.append(
                dataclasses.replace(
                    entry, formerly=tuple(sorted(names)), may_be=self._predecessors[key], replaces=tuple(replaced[key])
                )
            )
        return dataclasses.replace(current, entries=entries)


@dataclasses.dataclass
class Addressees:
    """Remembers which learner a name in changes.csv or term.toml meant, even after a namesake has joined.

    Attributes:
        known: The previous run's `found`.
        shown: The key of each name in the previous results.
        found: The learner's key for each use of a name.
    """

    known: Mapping[str, str] = dataclasses.field(default_factory=dict)
    shown: Mapping[str, str] = dataclasses.field(default_factory=dict)
    found: dict[str, str] = dataclasses.field(default_factory=dict)

    def meant(self, name: str, where: str) -> str:
        """Return the key of the learner whom this use of a name meant before, or an empty string."""
        return self.known.get(f"{where}: {name}") or self.shown.get(name, "")

    def resolve(self, name: str, where: str, matches: list[Owner], owners: Mapping[str, Owner]) -> list[Owner]:
        """Return the learner whom this use of a name meant before, or else `matches`. `owners` has them by key."""
        key = self.meant(name, where)
        if key and key in owners:
            matches = [owners[key]]
        if len(matches) == 1 and matches[0].key:
            self.found[f"{where}: {name}"] = matches[0].key
        return matches


def first_list(owner: Owner) -> str:
    """Return the name of the class list that a learner first appeared on."""
    return owner.key.rpartition(":")[0]


def _is_anonymous(roster: Roster) -> bool:
    return any(entry.is_anonymous for entry in roster.entries)


def _by_identifier(old: _Listing, roster: Roster) -> Sequence[Entry]:
    """Return the entry with the same Canvas ID, the same ID and name, or the same username."""
    numbered = roster.with_id(old.entry.id)
    if old.entry.id and old.roster.is_canvas and roster.is_canvas:
        return [numbered] if numbered else []
    if numbered and numbered.name == old.entry.name:
        return [numbered]
    for alias in old.entry.aliases:
        found = roster.index.matching(alias, Match.ALIAS)
        if len(found) == 1 and (len(alias) >= SHORTEST_PERSONAL_ID or share_a_word(found[0].name, old.entry.name)):
            return found
    return []


def _by_name(old: _Listing, roster: Roster, loosest: Match, is_revision: bool) -> Sequence[Entry]:
    """Return the entries with the same name, except for namesakes whose identifiers differ."""
    known = old.roster.identifiers(old.entry)

    def is_namesake(entry: Entry) -> bool:
        shared = {title: value for title, value in roster.identifiers(entry).items() if title in known}
        if is_revision and not (roster.is_canvas and old.roster.is_canvas):
            # Learners change their email addresses, and instructors renumber their own lists.
            shared = {title: value for title, value in shared.items() if title != "id" and "@" not in value}
        return bool(shared) and all(value != known[title] for title, value in shared.items())

    return [entry for entry in roster.index.find(old.entry.name, loosest)[1] if not is_namesake(entry)]


def _by_number(old: _Listing, roster: Roster) -> Sequence[Entry]:
    """Return the entry that has the same ID under a new name."""
    entry = roster.with_id(old.entry.id)
    sheets = [one.worksheet for one in (old.roster, roster) if one.worksheet]
    if not entry or len(sheets) == 1:
        return []
    is_anonymous = any(sheet.name_column is None for sheet in sheets)
    if is_anonymous or (len(entry.id) >= SHORTEST_PERSONAL_ID and not sheets):
        return [entry]
    return [entry] if share_a_word(entry.name, old.entry.name) and not (entry.aliases and old.entry.aliases) else []


def _carried_over(old: _Listing, current: Roster) -> Entry:
    """Return an earlier list's entry with its cells in the current list's columns, which keeps an EX from Canvas."""

    def column(title: str) -> str:
        found = CANVAS_COLUMN.search(title)
        return found[0] if found else title

    cells = dict(zip(map(column, old.roster.header), old.entry.row.cells, strict=False))
    row = Row(old.entry.row.line, tuple(cells.get(column(title), "") for title in current.header))
    is_same_kind = (old.roster.is_canvas, bool(old.roster.worksheet)) == (current.is_canvas, bool(current.worksheet))
    number = old.entry.id if is_same_kind and not current.with_id(old.entry.id) else ""
    return dataclasses.replace(old.entry, id=number, row=row, groups=(), has_left=True)
