"""Files as people save them give the same marks as clean ones, and what is on record keeps its reading.

The names are invented, and the answers are model-written.
"""

import codecs
import csv
import io
import json
import random

import openpyxl
import pytest
from openpyxl.styles import Font

from labsupport import formats
from labsupport.errors import LearnerError
from labsupport.instructor.grading import journal
from labsupport.instructor.grading.intake import instructor, roster, spreadsheets, table_text, workbooks
from labsupport.instructor.grading.intake.changes_table import ChangesTable
from labsupport.instructor.grading.policy.rules import Policy
from labsupport.instructor.grading.term import class_lists
from tests.grading.downloads import FIRST, PARTLY, RIGHT, RIGHT_SECOND, SECOND, UNTOUCHED, notebook, zipped

NAMES = {
    "cp1254": ["Ayşe Yılmaz", "Çağrı Doğan", "İbrahim Şahin", "Gülşen Aydın", "Barış Öztürk", "Işıl Güneş"],
    "cp1250": ["Jiří Dvořák", "Tomáš Černý", "Zdeňka Růžičková", "Lukáš Veselý", "Šárka Němcová", "Ondřej Kučera"],
    "cp1251": ["Иван Петров", "Мария Смирнова", "Алексей Кузнецов", "Ольга Попова", "Дмитрий Волков", "Анна Орлова"],
    "cp1252": ["Zoë Müller", "René Lefèvre", "José Muñoz", "Søren Åberg", "Jürgen Weiß", "Inês Conceição"],
}
EXAM = 'class_list = "class.csv"\n[assignments.exam]\nmarks = "marks.csv"\npoints = 40\n'
DUE = 'time_zone = "Europe/Paris"\n[assignments.00]\ndue = "2026-12-07 09:00"\nlate_percent_per_day = 20\n'


def table(header, rows):
    return "".join(f"{','.join(map(str, row))}\r\n" for row in [header.split(","), *rows])


def save_exam(out, names, encoding):
    out.mkdir(exist_ok=True)
    (out / "term.toml").write_text(EXAM)
    (out / "class.csv").write_bytes(table("learner", [[name] for name in names]).encode(encoding))
    (out / "marks.csv").write_bytes(table("learner,mark", [[name, 30] for name in names]).encode(encoding))
    changes = table("learner,lesson,points", [[name, "exam", 1] for name in names])
    (out / "changes.csv").write_bytes(changes.encode(encoding))


def as_format(out, old):
    path = out / journal.FILE_NAME
    now, then = (json.dumps([journal.FORMAT, number]) for number in (formats.RESULTS.current, old))
    path.write_text(path.read_text().replace(now, then))


def as_format_6(out):
    as_format(out, 6)
    for manifest in out.glob("record/downloads/*/download.json"):
        stored = json.loads(manifest.read_text())
        del stored["is_recent"]
        manifest.write_text(json.dumps(stored))


@pytest.mark.parametrize("name", ["class.csv", "marks.csv", "changes.csv"])
@pytest.mark.parametrize("encoding", [*NAMES, "mac_roman"])
def test_a_table_in_a_code_page_is_refused_with_the_cause_and_the_remedy(grade, tmp_path, encoding, name):
    out = tmp_path / "out"
    names = NAMES.get(encoding, NAMES["cp1252"])
    save_exam(out, names, "utf-8")
    text = (out / name).read_text("utf-8")
    (out / name).write_bytes(text.encode(encoding))
    with pytest.raises(LearnerError, match=rf'(?s){name} is not in UTF-8 \(line 2\).*code page.*"CSV UTF-8".*\.xlsx'):
        grade()
    (out / name).write_bytes(text.encode("utf-8-sig"))
    assert grade().points == dict.fromkeys(names, 31)


@pytest.mark.parametrize("seed", range(30))
def test_unicode_is_read_exactly_whatever_it_holds(tmp_path, seed):
    draw = random.Random(seed)
    letters = "".join(name for names in NAMES.values() for name in names) + "王小明😀"
    encoding = draw.choice(["utf-8", "utf-8-sig", "utf-16"])
    letters += "\x1b\x07" * 20 if encoding != "utf-16" else ""
    text = "learner\r\n" + "".join(draw.choices(letters, k=draw.choice([1, 5, 200])))
    assert table_text.decoded(tmp_path, text.encode(encoding)) == text


def test_an_accent_far_down_a_long_table_is_refused_with_its_line(tmp_path):
    text = "learner\n" + "Jane Doe\n" * 30_000 + "José"
    with pytest.raises(LearnerError, match="line 30002"):
        table_text.decoded(tmp_path, text.encode("cp1252"))


@pytest.mark.parametrize("encoding", ["cp1254", "cp1252"])
def test_the_tables_of_an_earlier_folder_keep_their_names(grade, tmp_path, encoding):
    out = tmp_path / "out"
    as_read = [name.encode(encoding).decode("cp1252") for name in NAMES[encoding]]
    save_exam(out, as_read, "utf-8")
    before = grade().points
    # Format 6 had the same ledger, but kept each table's bytes, and named a list after them.
    [stored] = (out / "record/classes").iterdir()
    save_exam(out, NAMES[encoding], encoding)
    name = class_lists.name_of(out / "class.csv")
    stored.rename(stored.with_name(name)).write_bytes((out / "class.csv").read_bytes())
    ledger = out / "record/ledger.json"
    ledger.write_text(ledger.read_text().replace(stored.name, name))
    as_format_6(out)
    marks = (out / "marks.csv").read_bytes()

    assert grade().points == grade().points == before == dict.fromkeys(as_read, 31)
    assert [path.read_bytes() for path in out.glob("backups/*/marks.csv")] == [marks]
    save_exam(out, [*as_read, "Jo Roe"], "utf-8")
    assert grade().points == dict.fromkeys([*as_read, "Jo Roe"], 31)


@pytest.mark.parametrize("encoding", ["cp1254", "cp1250"])
def test_decisions_follow_a_garbled_class_list_although_the_submissions_spell_the_names_well(grade, tmp_path, encoding):
    names = NAMES[encoding][:3]
    as_read = [name.encode(encoding).decode("cp1252") for name in names]
    files = {f"{name} 1000{number}/{FIRST}": RIGHT for number, name in enumerate(names)}
    grade(files, listed=table("learner,id", [[name, f"1000{number}"] for number, name in enumerate(as_read)]))
    changes = table("learner,lesson,points", [[name, "00", -1] for name in names])
    (tmp_path / "out/changes.csv").write_bytes(changes.encode(encoding))
    as_format(tmp_path / "out", 7)
    assert grade().points == dict.fromkeys(as_read, 4)


def test_a_mark_stays_with_its_answer_when_a_garbled_name_is_corrected(grade, tmp_path):
    name = NAMES["cp1254"][0]
    garbled = name.encode("cp1254").decode("cp1252")
    path = tmp_path / "out/changes.csv"
    grade({f"10001/{FIRST}": PARTLY}, listed=table("learner,id", [[garbled, "10001"]]))
    path.write_text(table("learner,lesson,mark", [[garbled, "00.1", 1]]), "utf-8")
    assert grade().points == {garbled: 4}
    grade({f"10001/{FIRST}": notebook(first_answer="ANOTHER_WRONG_ANSWER")})
    for learner, mark in [(name, 1), ("10001", 1.5)]:
        path.write_text(table("learner,lesson,mark", [[learner, "00.1", mark]]), "utf-8")
        done = grade(listed=table("learner,id", [[name, "10001"]]))
        assert (done.points, done.results.learners[0].papers[0].label) == ({name: 3 + mark}, "v1")


@pytest.mark.parametrize("encoding", NAMES)
def test_the_tables_of_format_7_are_converted_from_the_code_page_that_the_record_shows(grade, tmp_path, encoding):
    out = tmp_path / "out"
    names = NAMES[encoding]
    save_exam(out, names, "utf-8")
    grade()
    saved = {
        "marks.csv": table("learner,mark", [[name, 30] for name in names]),
        "changes.csv": table("learner,lesson,points", [[names[0], "exam", 1]]),
    }
    for name, text in saved.items():
        (out / name).write_bytes(text.encode(encoding))
    as_format(out, 7)
    assert grade().points == dict.fromkeys(names, 30) | {names[0]: 31}
    assert {name: (out / name).read_bytes() for name in saved} == {
        name: text.encode("utf-8-sig") for name, text in saved.items()
    }


@pytest.mark.parametrize("comment", ["Très bien", "It’s “fine”—5 €…", "Größe\nüberall"])
def test_a_comment_of_format_7_keeps_its_spelling(grade, tmp_path, comment):
    text = f'learner,lesson,comment\r\nJane Doe,00,"{comment}"\r\n'
    grade({f"Jane Doe/{FIRST}": RIGHT}, lines="")
    path = tmp_path / "out/changes.csv"
    path.write_bytes(text.encode())
    grade()
    path.write_bytes(text.encode("cp1252"))
    as_format(tmp_path / "out", 7)
    assert grade().results.learners[0].papers[0].comments == [comment]


def test_a_line_in_another_encoding_is_refused_unless_an_earlier_release_has_read_it(grade, tmp_path):
    out = tmp_path / "out"
    names = NAMES["cp1252"]
    save_exam(out, names, "utf-8")
    grade()
    mixed = table("learner,lesson,points", [[name, "exam", 1] for name in names[1:]]).encode()
    (out / "changes.csv").write_bytes(mixed + f"{names[0]},exam,1\r\n".encode("cp1252"))
    with pytest.raises(LearnerError, match=r"not in UTF-8 \(line 7\)"):
        grade()
    as_format_6(out)
    assert grade().points == dict.fromkeys(names, 31)


def test_only_the_tables_for_people_have_a_byte_order_mark(grade):
    done = grade({f"Zoë Müller/{FIRST}": RIGHT}, listed="Student,ID,SIS Login ID,Section\nZoë Müller,17,zoe,A\n")
    marked = {path.name for path in done.out.glob("*.csv") if path.read_bytes().startswith(b"\xef\xbb\xbf")}
    assert marked - {"history.csv"} == {"grades.csv", "submissions.csv", "changes.csv"}
    assert "Zoë Müller" in (done.out / "canvas_00.csv").read_text("utf-8")


def test_a_table_that_is_written_for_editing_has_a_byte_order_mark(tmp_path):
    (tmp_path / "changes.csv").write_text(instructor.HEADER)
    edited = ChangesTable(tmp_path / "changes.csv", Policy()).edited({("Jane Doe", "00"): {"points": "1"}})
    assert edited.startswith(codecs.BOM_UTF8)


@pytest.mark.parametrize("separator", [",", ";"])
@pytest.mark.parametrize("scope", ["60.10", "60.10 v1", "60.20"])
def test_the_reviews_line_for_a_tenth_question_survives_a_spreadsheet(tmp_path, scope, separator):
    def as_saved(cell):
        try:
            return f"{float(cell):g}".replace(".", "," if separator == ";" else ".")
        except ValueError:
            return cell

    path = tmp_path / instructor.CHANGES
    path.write_text(instructor.HEADER)
    lines = {("ann", scope): {"comment": "tenth"}, ("ann", "60.1"): {"comment": "first"}}
    rows = csv.reader(io.StringIO(ChangesTable(path, Policy()).edited(lines).decode("utf-8-sig")))
    with path.open("w", encoding="utf-8-sig", newline="") as file:
        csv.writer(file, delimiter=separator).writerows(map(as_saved, row) for row in rows)
    assert ChangesTable(path, Policy()).lines == lines


def save_workbook(path, rows, formatted=()):
    book = openpyxl.Workbook()
    for line, row in rows.items():
        for column, value in enumerate(row, 1):
            book.active.cell(line, column, value)
    for place in formatted:
        book.active[place].font = Font(bold=True)
    book.save(path)
    return path


@pytest.mark.parametrize("stray", ["D10000", "XFD31", "XFD1048576"])
def test_a_formatted_empty_cell_adds_nothing_and_rows_below_a_gap_keep_their_lines(tmp_path, stray):
    rows = {1: ["learner", "lesson", "points"], 2: ["Ann", "00", 1], 900: ["Bob", "00", 2]}
    path = save_workbook(tmp_path / "changes.xlsx", rows, [stray])
    assert workbooks.sheets(path, path.read_bytes()) == {"Sheet": {n: list(map(str, row)) for n, row in rows.items()}}
    read = instructor.read_table(path)
    path.write_bytes(spreadsheets.rewritten(path, read, rows[1], {900: ["Bob", "00", "3"]}, [["Cy", "00", "4"]]))
    assert [(row.line, row.cell(2)) for row in instructor.read_table(path).rows] == [(2, "1"), (900, "3"), (901, "4")]


def test_a_line_is_added_to_a_workbook_with_merged_cells_below_its_table(tmp_path):
    path = save_workbook(tmp_path / "changes.xlsx", {1: ["learner", "lesson", "points"], 2: ["Ann", "00", 1]})
    book = openpyxl.load_workbook(path)
    book.active.merge_cells("A3:D6")
    book.save(path)
    read = instructor.read_table(path)
    path.write_bytes(spreadsheets.rewritten(path, read, list(read.header), {}, [["Bob", "00", "2"]]))
    assert [row.cell(2) for row in instructor.read_table(path).rows] == ["1", "2"]


def test_a_table_beyond_the_limits_is_refused_with_the_cause(tmp_path, monkeypatch):
    monkeypatch.setattr(workbooks, "MAX_CELLS", 20_000)
    wide = save_workbook(tmp_path / "wide.xlsx", {1: ["learner"], 2: ["Ann"]}, ["XFD1", "XFD2"])
    with pytest.raises(LearnerError, match="more than 20,000 cells") as refusal:
        roster.read(wide)
    assert "XFD2" in str(refusal.value)
    monkeypatch.setattr(workbooks, "MAX_BYTES", 50_000)
    packed = save_workbook(tmp_path / "packed.xlsx", {line: ["learner", "a" * 30_000 + str(line)] for line in (1, 2)})
    (tmp_path / "long.csv").write_text("learner\n" + "Ann\n" * 20_000)
    for path in (packed, tmp_path / "long.csv"):
        with pytest.raises(LearnerError, match="the limit for a table is 50,000"):
            roster.read(path)


def course_folder(current, backups):
    names = [FIRST.replace(".", label) for label in (".", ".later.", ".before-conflict.")]
    files = {f"course/backups/2027-01-11_1015{n:02}/lessons/{names[n % 3]}": data for n, data in enumerate(backups)}
    return files | ({f"course/lessons/{FIRST}": current} if current else {})


LAYOUTS = {
    "a folder": lambda files: {f"Jane Doe/{name}": data for name, data in files.items()},
    "a zip file": lambda files: {"Jane Doe.zip": zipped(files)},
    "a zip file in a folder": lambda files: {"Jane Doe/course.zip": zipped(files)},
}


@pytest.mark.parametrize("seed", range(18))
def test_a_backup_names_nobody_and_counts_only_as_the_only_copy(grade, seed):
    draw = random.Random(seed)
    current = [PARTLY, UNTOUCHED, None][seed // 3 % 3]
    backups = [notebook(version=n) for n in range(draw.choice([1, 2, 3]))]
    backups += [RIGHT[:-50], b""] if current is PARTLY else []
    files = [*LAYOUTS.values()][seed % 3](course_folder(current, backups))
    others = {f"Jo Roe/{FIRST}": RIGHT} if seed >= 9 else {}
    done = grade(files | others, "--assignment", "00")
    assert done.points == {"Jane Doe": 3 if current is PARTLY else 5} | ({"Jo Roe": 5} if others else {})
    assert current is not PARTLY or not done.results.warnings


def test_a_backup_with_the_only_answer_to_one_exercise_counts(grade):
    begun_again = json.loads(RIGHT)
    begun_again["cells"] = begun_again["cells"][:2]
    files = course_folder(json.dumps(begun_again).encode(), [RIGHT])
    assert grade({"Jane Doe.zip": zipped(files)}).points == {"Jane Doe": 5}


def test_backups_do_not_use_up_the_limit_of_notebooks(grade):
    files = course_folder(PARTLY, [notebook(version=n) for n in range(80)])
    done = grade({"Jane Doe.zip": zipped(files), f"Jo Roe/{FIRST}": RIGHT})
    assert (done.points, list(done.results.warnings)) == ({"Jane Doe": 3, "Jo Roe": 5}, [])


def test_a_backup_of_another_lesson_and_the_instructors_own_backups_count(grade):
    files = {f"Jane Doe/lessons/{FIRST}": PARTLY, f"Jane Doe/backups/2027-01-11_101500/lessons/{SECOND}": RIGHT_SECOND}
    assert grade(files | {f"backups/Jo Roe/{FIRST}": RIGHT}).points == {"Jane Doe": 13, "Jo Roe": 5}


def test_a_download_on_record_keeps_the_points_of_its_backup_when_its_folder_grows(grade, tmp_path):
    files = {f"Jo Roe/{FIRST}": RIGHT} | LAYOUTS["a folder"](course_folder(PARTLY, [RIGHT]))
    grade(files)
    as_format_6(tmp_path / "out")
    assert grade().points["Jane Doe"] == 5
    assert grade(files | {f"Al Poe/{FIRST}": RIGHT}).points == dict.fromkeys(["Al Poe", "Jane Doe", "Jo Roe"], 5)


@pytest.mark.parametrize(("clock", "points"), [("09 h 15", 4), ("8 h 59", 5), ("21h05", 4), ("09\u00a0h\u00a015", 4)])
def test_a_french_time_in_a_brightspace_name_is_read(grade, clock, points):
    done = grade({f"4711-90210 - Jeanne Roy - 7 déc. 2026 {clock}/{FIRST}": RIGHT}, policy=DUE)
    assert done.points == {"Jeanne Roy": points}


def test_a_french_time_on_record_stays_unread(grade, tmp_path):
    grade({f"4711-90210 - Jeanne Roy - 7 déc. 2026 09 h 15/{FIRST}": RIGHT}, policy=DUE)
    as_format_6(tmp_path / "out")
    submitted = list(csv.DictReader(io.StringIO((grade().out / "submissions.csv").read_text("utf-8-sig"))))
    assert len(submitted) == 1 and "09:15" not in str(submitted)
