"""Remember which rows went to Canvas, so that an export does not repeat them over marks that were typed there since.

The grader cannot see an import. It learns about one from a *fresh* class list, which was saved after the last export,
or else by asking the instructor. Without an answer, the last table counts as imported, because a missing mark can be
imported later, whereas a replaced one is gone. The full table is then written beside the new one.
"""

from __future__ import annotations

import dataclasses
import datetime
import time
from collections.abc import Callable, Mapping, Set
from typing import NamedTuple

# This receives the time at which each table was written, and returns whether each was imported. It may omit answers.
Ask = Callable[[Mapping[str, str]], Mapping[str, bool]]
QUESTION = "Have you imported the marks in {file} into Canvas since it was written on {written}?"


def no_answer(written: Mapping[str, str]) -> dict[str, bool]:
    """Act as an `Ask` where there is no instructor to ask."""
    return {}


def file_name(name: str) -> str:
    """Return the name of the file with one table. `name` is an assignment's, or "term"."""
    return f"canvas_{name}.csv"


class Marks(NamedTuple):
    """This run's marks for one column of the gradebook. Each learner is a Canvas ID, or else a name.

    Attributes:
        column: Identifies the column.
        shown: The learners whose final mark the last class list shows.
        listed: The learners on that list.
        repeated, replacing: See `Delivered.is_repeated` and `Delivered.is_replacing`.
    """

    column: str
    final: Mapping[str, float]
    shown: Set[str]
    listed: Set[str]
    repeated: Set[str]
    replacing: Set[str]

    def beyond(self, known: Mapping[str, float]) -> dict[str, float]:
        """Return the final marks that differ from `known`."""
        return {one: mark for one, mark in self.final.items() if known.get(one) != mark}


@dataclasses.dataclass
class Table:
    """What Canvas has received of one column.

    Attributes:
        imported: The marks that count as imported.
        assumed: The learners whose marks count as imported only because the instructor could not be asked.
        rows: The marks in the present file.
        written_at: When that file was written, in seconds since the epoch.
        is_latest: Whether the last export has written that file. Only such tables are part of canvas.csv.
    """

    column: str
    imported: dict[str, float] = dataclasses.field(default_factory=dict)
    assumed: tuple[str, ...] = ()
    rows: dict[str, float] = dataclasses.field(default_factory=dict)
    written_at: float = 0.0
    is_latest: bool = True

    @property
    def written(self) -> str:
        """The time of `written_at` on this machine's clock."""
        return f"{datetime.datetime.fromtimestamp(self.written_at).astimezone():%Y-%m-%d at %H:%M}"

    def forget(self, learners: Set[str]) -> None:
        """Drop what is known about these learners, because a class list shows what Canvas really has."""
        self.imported = {one: mark for one, mark in self.imported.items() if one not in learners}
        self.rows = {one: mark for one, mark in self.rows.items() if one not in learners}

    def compare_with_fresh_list(self, marks: Marks) -> None:
        """Replace the record by what the list shows. If it shows the file's marks, the other rows were imported too."""
        checked = {one for one in marks.listed & self.rows.keys() if marks.final.get(one) == self.rows[one]}
        if checked and checked <= marks.shown:
            self.imported |= self.rows
            self.rows = {}
        self.forget(marks.listed)
        # The list omits other sections, and learners who have left. It vouches for them only if it confirms the import.
        doubtful = marks.listed & set(self.assumed)
        is_confirmed = doubtful and doubtful <= marks.shown
        self.assumed = () if is_confirmed else tuple(one for one in self.assumed if one not in marks.listed)

    def renew(self, marks: Marks, was_imported: bool | None, now: float) -> None:
        """Replace the rows by the marks that Canvas lacks. `was_imported` is None if the instructor has not said."""
        if was_imported is not False:
            self.imported |= self.rows
            others = [one for one in self.assumed if one not in self.rows]
            self.assumed = (*others, *(self.rows if was_imported is None else ()))
        self.rows = marks.beyond(self.imported)
        self.written_at = now


@dataclasses.dataclass
class Imports:
    """The tables for Canvas, as the ledger stores them.

    Attributes:
        tables: By the assignment's name, or "term" for the totals.
        exported_at: The time of the last export, in seconds since the epoch, or None if none was recorded.
        list_saved_at: When the last fresh class list was saved.
    """

    tables: dict[str, Table] = dataclasses.field(default_factory=dict)
    exported_at: float | None = None
    list_saved_at: float = 0.0

    def adopt(self, columns: Mapping[str, Marks], exported_at: float) -> None:
        """Begin the record. Until now, each export had all the marks that the class list did not show."""
        self.exported_at = exported_at
        for name, marks in columns.items():
            repeated = marks.repeated - marks.shown
            rows = {one: mark for one, mark in marks.final.items() if one in repeated}
            self.tables[name] = Table(marks.column, rows=rows, written_at=exported_at)

    def export(self, columns: Mapping[str, Marks], list_saved_at: float, ask: Ask) -> set[str]:
        """Choose each table's rows, and return the names of the tables that were renewed.

        Args:
            list_saved_at: When the class list that came with this run was saved, or 0 if none did.
        """
        is_fresh = self._is_fresh(list_saved_at)
        changed = {name for name, marks in columns.items() if self._catch_up(name, marks, is_fresh)}
        if not changed and not is_fresh:
            return set()
        in_doubt = {name: self.tables[name].written for name in columns if self.tables[name].rows}
        answers = ask(in_doubt) if changed and in_doubt else {}
        self.exported_at = now = time.time()
        if is_fresh:
            self.list_saved_at = list_saved_at
        renewed = changed.union(answers)
        for name, marks in columns.items():
            self.tables[name].is_latest = name in renewed
            if name in renewed:
                self.tables[name].renew(marks, answers.get(name), now)
        return renewed

    def has_seen_later_list(self, list_saved_at: float, was_replaced: bool) -> bool:
        """Return whether an export has used a later class list. `was_replaced` if another has followed this one."""
        return (was_replaced or list_saved_at < self.list_saved_at) and not self._is_fresh(list_saved_at)

    def _is_fresh(self, list_saved_at: float) -> bool:
        # The second comparison keeps a list that is dated in the future from being fresh twice.
        return list_saved_at > (self.exported_at or 0) and list_saved_at != self.list_saved_at

    def _catch_up(self, name: str, marks: Marks, is_fresh: bool) -> bool:
        """Apply what the class list shows to one table, and return whether its file has to change."""
        if name not in self.tables or self.tables[name].column != marks.column:
            self.tables[name] = Table(marks.column)
        table = self.tables[name]
        last_rows = table.rows
        if is_fresh:
            table.compare_with_fresh_list(marks)
        table.forget(marks.replacing)
        # A list that is not fresh says nothing about a mark that was exported since.
        unknown = marks.shown - table.imported.keys() - table.rows.keys()
        table.imported |= {one: mark for one, mark in marks.final.items() if one in unknown}
        has_lost_a_row = table.rows != last_rows or not table.rows.keys() <= marks.final.keys()
        return has_lost_a_row or bool(marks.beyond(table.imported | table.rows))
