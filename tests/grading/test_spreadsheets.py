"""A class list or changes.csv gives the same result however it was saved, or an error that names the cause."""

from __future__ import annotations

import csv
import io
from collections.abc import Callable

import openpyxl
import pytest

from labsupport.errors import LearnerError
from labsupport.instructor.grading.intake import instructor, roster
from labsupport.instructor.grading.intake.instructor import Adjustment
from tests.grading.downloads import zipped

CLASS = [["learner", "id"], ["Müller, Zoë", 17], ["Ben O’Neill", 18]]
CHANGES = [
    ["learner", "lesson", "points", "late", "comment"],
    ["Zoë Müller", 1.1, -0.5, "", 'good; but "see" me, on Monday'],
    ["Zoë Müller", 2, "", True, ""],
]

FEW_COLUMNS = "learner,lesson,points,late,comment\n"


def text(rows: list[list], **options: object) -> str:
    buffer = io.StringIO()
    csv.writer(buffer, **options).writerows(rows)
    return buffer.getvalue()


def workbook(*sheets: list[list]) -> bytes:
    book = openpyxl.Workbook()
    for rows in sheets:
        sheet = book.create_sheet()
        for row in rows:
            sheet.append(row)
    buffer = io.BytesIO()
    book.save(buffer)
    return buffer.getvalue()


FORMS: dict[str, Callable[[list[list]], bytes]] = {
    **{
        encoding: lambda rows, encoding=encoding: text(rows).encode(encoding)
        for encoding in ("utf-8", "utf-8-sig", "utf-16", "utf-16-le", "utf-16-be", "utf-32")
    },
    "semicolons": lambda rows: text(rows, delimiter=";").replace(".", ",").encode(),
    "tabs": lambda rows: text(rows, delimiter="\t").encode("utf-16"),
    "bars": lambda rows: text(rows, delimiter="|").encode(),
    "declared separator": lambda rows: ("sep=;\r\n" + text(rows, delimiter=";")).encode(),
    "carriage returns": lambda rows: text(rows, lineterminator="\r").encode(),
    "all quoted": lambda rows: text(rows, quoting=csv.QUOTE_ALL).encode(),
    "title rows": lambda rows: text([["Distributed Systems; 2026"], ["Name", "Dr. Elm"], [], *rows]).encode(),
    "empty rows and columns": lambda rows: text([each for row in rows for each in (["", *row, ""], [""] * 7)]).encode(),
    "repeated header": lambda rows: text([*rows[:2], rows[0], *rows[2:]]).encode(),
    "padded header": lambda rows: text([[f" {name.upper()}\u00a0" for name in rows[0]], *rows[1:]]).encode(),
    "reversed columns": lambda rows: text([row[::-1] for row in rows]).encode(),
    "workbook": lambda rows: workbook([["Notes"]], [["Title"], [], *rows]),
}


@pytest.mark.parametrize("form", FORMS)
def test_every_file_format_of_a_class_list_gives_the_same_learners(form, tmp_path):
    (tmp_path / "class").write_bytes(FORMS[form](CLASS))
    entries = roster.read(tmp_path / "class").entries
    assert [(entry.name, entry.id) for entry in entries] == [("Müller, Zoë", "17"), ("Ben O’Neill", "18")]


@pytest.mark.parametrize("form", FORMS)
def test_every_file_format_of_the_changes_gives_the_same_adjustments(form, tmp_path):
    (tmp_path / ("changes.xlsx" if form == "workbook" else "changes.csv")).write_bytes(FORMS[form](CHANGES))
    changes = instructor.read_changes(tmp_path)
    assert changes.lines == {
        ("Zoë Müller", "01.1"): Adjustment(-0.5, None, CHANGES[1][4]),
        ("Zoë Müller", "02"): Adjustment(late=True),
    }


@pytest.mark.parametrize(
    ("content", "name", "number"),
    [
        ("Student,ID\nJane Doe,", "Jane Doe", ""),
        ("First name\tLast name\tID number\nJane\tDoe\t7\n", "Jane Doe", ""),
        ("Name;Vorname\nDoe;Jane\n", "Jane Doe", ""),
        ("learner\nDoe, Jane\n", "Doe, Jane", ""),
        ('id, learner\n7.0, "Doe, Jane"\n7,"Doe, Jane"\n,Total\n', "Doe, Jane", "7"),
        ("id,name\ns17,Jane  Doe\n", "Jane Doe", "s17"),
        ('name,id\nJane Doe,="007"\n', "Jane Doe", "007"),
        ("Username,Section\n#jdoe,A\n", "#jdoe", ""),
    ],
)
def test_a_typed_class_list_is_understood(content, name, number, tmp_path):
    (tmp_path / "class.csv").write_text(content, "utf-8")
    assert [(entry.name, entry.id) for entry in roster.read(tmp_path / "class.csv").entries] == [(name, number)]


@pytest.mark.parametrize(
    ("data", "cause"),
    [
        (b"", "The file is empty"),
        (b"Jane Doe\nJo Roe\n", "no column of names"),
        (b"learner\nJane\0Doe\n", "contains a null byte"),
        (b"learner\n", "lists no learners"),
        (b"learner,id\nDoe, Jane,7\n", "line 2 has more cells"),
        (b'learner,id\n"Jane Doe,7\nJo Roe,8\n', "line 2 has a quotation mark that is not closed"),
        (b"learner,id\nJane Doe,7\nJo Roe,7\n", "lines 2 and 3 give the ID 7"),
        (b"learner,id\nJane Doe,1.23E+11\n", "has lost digits"),
        ("learner\nZoë\n".encode("utf-8-sig") + "René\n".encode("cp1252"), "is not in UTF-8 .line 3"),
        (text(CLASS).encode("cp1252"), "CSV UTF-8"),
        (b"\xd0\xcf\x11\xe0\xa1\xb1", "is an .xls workbook"),
        (zipped({"content.xml": b""}), "is not an .xlsx workbook"),
        (workbook(CLASS, CLASS), "a table on several sheets"),
    ],
    ids=lambda value: value if isinstance(value, str) else "",
)
def test_a_class_list_that_cannot_be_read_names_the_cause(data, cause, tmp_path):
    (tmp_path / "class.csv").write_bytes(data)
    with pytest.raises(LearnerError, match=cause):
        roster.read(tmp_path / "class.csv")


@pytest.mark.parametrize(
    ("line", "scope", "change"),
    [
        ("ann,12,1,,good work, but see me on Monday", "12", Adjustment(1, None, "good work, but see me on Monday")),
        ("ann,Lesson 1,−1.5", "01", Adjustment(-1.5)),
        ("ann,00_start_here,+ 2", "00", Adjustment(2)),
        ("ann,12.10,0", "12.10", Adjustment(confirmed=True)),
        ("ann,12.01,0", "12.1", Adjustment(confirmed=True)),
        ("ann,12.0,0,no", "12", Adjustment(late=False)),
    ],
)
def test_a_typed_change_is_understood(line, scope, change, tmp_path):
    (tmp_path / "changes.csv").write_text(f"{FEW_COLUMNS}{line}\n", "utf-8")
    assert instructor.read_changes(tmp_path).lines == {("ann", scope): change}


@pytest.mark.parametrize(
    ("line", "cause"),
    [
        ("ann,12,0,1,,half", "more cells than the header"),
        ("ann,12-Jan,1", "a spreadsheet turned the number into a date"),
        ("Doe, Jane,12,1", "a name contains a comma"),
        ('ann,12,1,,"good\nbob,12,2', "quotation mark that is not closed"),
    ],
)
def test_an_ambiguous_change_names_the_line_and_the_cause(line, cause, tmp_path):
    (tmp_path / "changes.csv").write_text(f"{FEW_COLUMNS}{line}\n", "utf-8")
    with pytest.raises(LearnerError, match=f"(?s)line 2.*{cause}"):
        instructor.read_changes(tmp_path)


def test_a_comment_with_a_comma_stays_whole_in_a_new_table(tmp_path):
    instructor.read_changes(tmp_path)
    with (tmp_path / "changes.csv").open("a") as file:
        file.write("ann,12,,,1,,,good, but ask Bo, Cy or Di\n")
    changes = instructor.read_changes(tmp_path)
    assert changes.lines["ann", "12"].comment == "good, but ask Bo, Cy or Di" and not changes.authors


def test_the_rest_of_a_comment_is_not_taken_for_an_author(tmp_path):
    def authors(line):
        (tmp_path / "changes.csv").write_text(f"learner,lesson,comment,belongs_to\n{line}\n")
        return instructor.read_changes(tmp_path).authors

    with pytest.raises(LearnerError, match=r"line 2: 'Bo' .* the rest of the comment"):
        authors("ann,12,well done, Bo")
    for line in ("ann,12,a laptop,Bo", "ann,12,, Bo", "ann, 12, a laptop, Bo"):
        assert authors(line) == {("ann", "12"): ["Bo"]}


@pytest.mark.parametrize(
    ("line", "cause"),
    [("pair,12,,,,,Ann, Bo", "separate authors with semicolons"), ("ann,12,,7,5,,,,good", "more cells than")],
)
def test_the_last_column_takes_no_second_author_and_no_rest_of_a_decimal_comma(line, cause, tmp_path):
    (tmp_path / "changes.csv").write_text(f"{instructor.HEADER}{line}\n", "utf-8")
    with pytest.raises(LearnerError, match=f"(?s)line 2.*{cause}"):
        instructor.read_changes(tmp_path)
