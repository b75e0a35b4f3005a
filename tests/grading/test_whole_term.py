"""Play generated terms with sections, a group project, excuses, totals, regrades and interruptions.

The LMS applies its own late penalty and its 0 for missing work, and some imports are skipped. These invariants hold:

1. Marks and totals equal those of `model_class`. A table changes only what it has a column for, and a decision stays
   until it is removed. The unknown members of a group get no 0.
2. The queue asks about late work that came outside an LMS which deducts, and never asks without a new cause.
3. After an export with a fresh gradebook, each mark that differs from the LMS is in the file, on a row that waits, or
   on one that was left. A value that the grader did not write is replaced only by choice. See `model_deliveries`.
4. An ordinary late penalty costs one click, is not asked about twice, and leaves the exit status alone.
5. A reminder stays until a mark is delivered, and so does a file whose rows are right. Each deletion is announced.
6. Feedback says what was exported, and goes out once. See `model_feedback`.
7. An old gradebook writes no mark again, and a wrong one is refused.

A failure's captured output lists the steps of its term.
"""

import contextlib
import itertools
import random

import pytest

from labsupport.errors import LearnerError
from labsupport.node.verdict import Outcome
from tests.grading import crashes, downloads, model_sites
from tests.grading.model_class import KEYS, Class, File, Settings
from tests.grading.model_deliveries import Deliveries
from tests.grading.model_feedback import Feedback
from tests.grading.model_sites import EXCUSED, HOMEWORK, MAXIMA, NAMES, PROJECT, SECTIONS, TOTAL, authors
from tests.grading.routes import Command, Forms

NOTEBOOKS = {HOMEWORK: downloads.FIRST, PROJECT: downloads.SECOND}
FLAWS = {"right": "", "wrong": "WRONG_ANSWER", "disputed": "DISPUTED"}
STRANGERS = "Student,ID,SIS Login ID,Section,Lesson 00 (500)\nPoints Possible,,,,5\nzoe,91,zoe,C,\n"
REPLACE_ALL = dict.fromkeys([*KEYS, *itertools.product(NAMES, [TOTAL])], "replace")


class Term:
    """Takes each step both in the product and in the models.

    Attributes:
        papers: The product's results by key, as the last step has shown them.
        marks: Those of the model's marks that are neither excused nor in the queue.
        gradebooks: The earlier downloads.
        tables: The rows of each file for the LMS, as the last run has left it.
        bases: The `Class.basis` of each key at the time of its last row in such a file.
        project: The files of the project's first download.
    """

    def __init__(self, folder, settings, in_review, seed, monkeypatch):
        self.settings = settings
        self.in_review = in_review
        self.random = random.Random(f"{seed} {settings} {in_review}")
        self.monkeypatch = monkeypatch
        self.numbers = itertools.count(1)
        self.is_canvas = settings.system == "Canvas"
        self.site = model_sites.Canvas() if self.is_canvas else model_sites.Moodle(settings.decimals)
        self.model = Class(settings, knows_groups=settings.groups in ("listed", "column"))
        self.deliveries = Deliveries(self.model, self.site)
        self.command = Command(folder)
        self.out = self.command.out
        self.feedback = Feedback(self.model, self.deliveries, self.out)
        self._forms = None
        self.papers = {}
        self.marks = {}
        self.gradebooks = []
        self.tables = {}
        self.bases = {}
        self.project = {}
        self.out.mkdir()
        (self.out / "term.toml").write_text(settings.policy())
        monkeypatch.setitem(downloads.OUTCOMES, "DISPUTED", Outcome.FAIL)

    def play(self):
        self.begin()
        steps = [self.resubmit, self.resubmit, self.email, self.award, self.award, self.comment, self.excuse_here]
        steps += [self.decide_for_team, self.type_in_lms, self.type_zero_and_improve, self.regrade, self.export]
        steps += [self.export_section, self.skip_an_import, self.repeat_old_command, self.interrupt, self.refuse]
        if self.is_canvas:
            steps += [self.excuse_there, self.lift_penalty, self.name_groups]
        for step in self.random.sample(steps, len(steps)):
            # Most steps concern a few learners, so that they meet each other's effects.
            weights = [self.model.has_mark(key) * (4 if key[0] in ("ann", "bob") else 1) for key in KEYS]
            [key] = self.random.choices(KEYS, weights)
            print("---", step.__name__, key)
            step(key)
        self.finish()

    @property
    def forms(self):
        self._forms = self._forms or Forms(self.out)
        return self._forms

    # -------------------------------------------------------------------------------------------- the marks

    def check_marks(self, papers, changed=()):
        """Compare the marks with the model's. Only the keys `changed` may have entered the queue."""
        self.model.note_run()
        expected = self.model.marks()
        for key in KEYS:
            paper = papers.get(key)
            if key not in expected:
                assert not paper or not paper.is_final, f"{key} gets {paper.points} without known work"
            elif paper and paper.open:
                is_waiting = key in self.papers and self.papers[key].open
                has_cause = self.model.has_award(key) or self.model.has_unseen_lateness(key)
                assert has_cause and (is_waiting or key in changed), f"{key} is in the queue: {paper.open}"
            else:
                assert paper, f"{key} has no mark"
                assert (EXCUSED if paper.excused else paper.points) == expected[key], f"the mark of {key}"
        self.papers = papers
        self.marks = {key: mark for key, mark in expected.items() if papers[key].is_final}
        self.deliveries.note_marks(self.marks)

    def check_run(self, seen, changed=(), shown=None):
        """Check what holds after every run. `shown` has the cells of the gradebook, if one was given."""
        papers = {(one.name, paper.lesson.name): paper for one, paper in seen.results.all_papers}
        self.check_marks(papers, changed)
        totals = self.model.totals()
        for learner in (one for one in seen.results.learners if not one.open):
            assert learner.percent == pytest.approx(totals.get((learner.name, TOTAL)), abs=0.006), learner.name
        assert not seen.results.unresolved
        if self.settings.lms_deducts and seen.status is not None and seen.results.has_totals:
            assert f"before {self.site.name}'s late penalties" in seen.text
        self._check_files(seen, totals, shown or {})

    def _tables(self):
        return {path.name: self.site.rows(path) for path in self.out.glob(f"{self.site.name.lower()}_*.csv")}

    def _check_files(self, seen, totals, shown):
        """Check that every table has only right rows, and that none has gone early or silently."""
        before = self.tables
        self.tables = self._tables()
        for name, rows in self.tables.items():
            right = totals if TOTAL in name else self.marks
            assert rows == pytest.approx({key: right.get(key) for key in rows}, abs=0.006), f"{name} is out of date"
        for name in before.keys() - self.tables.keys():
            rows = before[name]
            assert any(name in line and "deleted" in line for line in seen.text.splitlines()), f"{name} went silently"
            if not rows.items() <= self.marks.items() or any(map(self._is_delivered, rows)):
                continue
            # A row for Moodle also has a comment, and the time of the last change there.
            is_outdated = not self.is_canvas and any(self.bases[key] != self.model.basis(key) for key in rows)
            is_compared = not rows.keys().isdisjoint(shown)
            assert is_outdated or is_compared, f"{name} was deleted, although the LMS lacks its marks"
        self.bases |= {key: self.model.basis(key) for key in self._written(seen)}

    def _is_delivered(self, key):
        return self.deliveries.rows[key].delivered == self.marks[key]

    def run(self, *flags, changed=(), shown=None, **options):
        """Run ``grade`` without a gradebook."""
        seen = self.command.run(*flags, **options)
        self.check_run(seen, changed, shown)
        assert not seen.new_files
        reminders = " ".join(
            [*seen.results.reminders, *(one.name for one in seen.results.exports if ".csv" in one.name)]
        )
        for key, mark in self.marks.items():
            if key[0] in self.model.listed and not self.deliveries.rows[key].was_delivered(mark):
                assert key[1] in reminders, f"nothing recalls {key}"
        return seen

    # -------------------------------------------------------------------------------------------- the submissions

    def _hand_in(self, name, assignment, quality, is_late):
        file = File(name, assignment, quality, is_late)
        penalty = self.random.choice([0.1, 0.1, 0.4]) * MAXIMA[assignment] * (is_late and self.settings.lms_deducts)
        print("submit", file, "with the penalty", penalty)
        self.model.files.append(file)
        path = self.site.hand_in(name, assignment, is_late, penalty)
        return {path: downloads.notebook(NOTEBOOKS[assignment], FLAWS[quality], next(self.numbers))}

    def _grade(self, files, assignment, with_gradebook):
        changed = list(itertools.product(NAMES, [assignment]))
        if with_gradebook or not self.is_canvas:  # Moodle's times are in its worksheet.
            self.round_trip(assignment, files=files, changed=changed, imports=self.random.random() < 0.5)
        else:
            self.run("--assignment", assignment, files=files, changed=changed)
        self.clear_queue()

    def begin(self):
        """Grade both assignments. In the homework, ann and dan are late, and cyd submits nothing."""
        files = self._hand_in("bob", HOMEWORK, self.random.choice(list(FLAWS)), is_late=False)
        files |= self._hand_in("eve", HOMEWORK, "disputed", is_late=False)
        files |= self._hand_in("ann", HOMEWORK, "wrong", is_late=True)
        files |= self._hand_in("dan", HOMEWORK, self.random.choice(list(FLAWS)), is_late=True)
        self._grade(files, HOMEWORK, with_gradebook=True)
        self.project = self._hand_in("dan", PROJECT, "right", is_late=False)
        self.project |= self._hand_in("ann", PROJECT, "disputed", is_late=self.random.random() < 0.5)
        if self.is_canvas and self.settings.groups == "column":
            self._pass_group_roster(self.project)
        else:
            self._grade(self.project, PROJECT, with_gradebook=self.random.random() < 0.5)
        if self.is_canvas:
            self.site.give_zeros(HOMEWORK)
        self.round_trip(HOMEWORK)

    def resubmit(self, key, quality=None):
        name, assignment = key
        # Canvas names a group's file after one member's ID.
        name = authors(name, assignment)[0]
        files = self._hand_in(name, assignment, quality or self.random.choice(list(FLAWS)), is_late=True)
        self._grade(files, assignment, with_gradebook=self.random.random() < 0.3)

    def email(self, _):
        """Grade a late, perfect file from outside the LMS, if possible for a learner whose mark it raises."""
        keys = [key for key in KEYS if key[1] == HOMEWORK and not self.model.has_award(key)]
        key = self.random.choice([one for one in keys if self.marks.get(one, 5) < 5] or [("cyd", HOMEWORK)])
        is_raised = self.marks.get(key, 5) < 5 and not self.model.has_award(key)
        self.model.files.append(File(*key, "right", is_late=True, is_emailed=True))
        print("email", key)
        files = {f"{key[0]}/work.ipynb": downloads.notebook(version=next(self.numbers))}
        self.run("--submitted", "2020-01-25 09:00", "--assignment", HOMEWORK, files=files, place=key[0], changed=[key])
        if self.settings.lms_deducts and is_raised:
            assert self.papers[key].open, "the LMS cannot deduct for this work, and the queue does not ask"
        self.clear_queue()

    def regrade(self, _):
        self.model.is_lenient = True
        self.monkeypatch.setitem(downloads.OUTCOMES, "DISPUTED", Outcome.PASS)
        self.monkeypatch.setattr(downloads, "COURSE", "corrected")
        self._forms = None
        self.run("--regrade", changed=KEYS)
        self.clear_queue()

    def _pass_group_roster(self, files=None):
        print("pass the group roster")
        self.model.note_list(NAMES, {})
        is_news = self.settings.groups == "unknown" and not self.model.knows_groups
        self.model.knows_groups |= is_news
        flags = ("--assignment", PROJECT) if files else ()
        self.run(*flags, files=files, listed=self.site.group_roster(), changed=KEYS if files or is_news else ())
        self.clear_queue()

    def name_groups(self, _):
        """Grade the project's first download again, with the list that names the members."""
        if self.settings.groups == "unknown":
            self._pass_group_roster(self.project)

    # -------------------------------------------------------------------------------------------- the decisions

    def decide(self, key, **cells):
        print("decide", key, cells)
        self.model.decisions[key] |= cells
        # A comment is no cause for a question.
        changed = [] if list(cells) == ["comment"] else [key]
        if self.in_review:
            self.forms.decide(key, cells)
            self.check_marks(self.forms.papers(), changed)
        else:
            self.command.write_line(key, self.model.decisions[key])
            self.run(changed=changed)

    def clear_queue(self):
        """Keep each earlier decision, and settle late work from outside the LMS. Each takes one answer."""
        for key in self.model.marks():
            if self.papers[key].questions and self.in_review:
                for _ in self.papers[key].questions:
                    self.forms.decide(key, {"choice": "keep-0"})
                self.check_marks(self.forms.papers())
            elif self.papers[key].open and not self.in_review and self._has_line(key):
                self.run("--reconfirm", ":".join(key))
            if self.papers[key].open:
                self.decide(key, **self.random.choice([{"confirmed": True}, {"mark": 3.25}]))
            assert not self.papers[key].open, self.papers[key].open

    def _has_line(self, key):
        return self.model.has_award(key) or self.model.decisions[key].get("confirmed")

    def award(self, key):
        column, values = self.random.choice(
            [("points", [-0.62, -1, -2]), ("points", [-0.62]), ("mark", [0, 2.5, 4.75])]
        )
        is_removed = self.model.decisions[key].get(column) is not None and self.random.random() < 0.6
        if not self.model.decisions[key].get("excused"):
            self.decide(key, **{column: None if is_removed else self.random.choice(values)})
            self.clear_queue()

    def _set_new_mark(self, key):
        """Set a final mark that no earlier export has had."""
        self.decide(key, mark=round(MAXIMA[key[1]] - next(self.numbers) / 100, 2))

    def comment(self, key):
        self.decide(key, comment=f"Remark {next(self.numbers)}.")

    def excuse_here(self, key):
        """Excuse a learner who has added points, and take the excuse back."""
        self.decide(key, points=-0.12, mark=None)
        self.clear_queue()
        self.decide(key, excused=True)
        self.export(key)
        self.decide(key, excused=False)
        self.clear_queue()

    def decide_for_team(self, _):
        """Give a team the same points and comment, and then treat one member differently."""
        keys = [(name, PROJECT) for name in authors("ann", PROJECT)]
        keys = [key for key in keys if self.model.has_mark(key)]
        comment = f"Remark {next(self.numbers)}."
        for key in keys:
            self.decide(key, points=-1.5, mark=None, comment=comment)
        self.clear_queue()
        if self.random.random() < 0.5:
            self.decide(keys[-1], comment=f"Remark {next(self.numbers)}.")
            self.round_trip(PROJECT, wishes=REPLACE_ALL)
        else:
            self.decide(keys[-1], excused=True)
            self.round_trip(PROJECT, wishes=REPLACE_ALL)
            self.decide(keys[-1], excused=False)
            self.clear_queue()

    # -------------------------------------------------------------------------------------------- the LMS

    def type_in_lms(self, key, mark=None):
        """Type a mark. By default it is one that no file earns."""
        mark = self.random.choice([1.1, 2.7, 4.9]) if mark is None else mark
        print("type", key, mark)
        self.site.type(key, mark)
        self.deliveries.imported.pop(key, None)
        if mark:
            self.export(key)

    def type_zero_and_improve(self, _):
        """Type 0 over the mark of late work, as for a copied answer, before the learner submits a right one."""
        key = ("ann", HOMEWORK)
        self.round_trip(HOMEWORK, wishes={key: "replace"})
        self.type_in_lms(key, 0)
        self.round_trip(HOMEWORK)
        self.resubmit(key, "right")
        self.round_trip(HOMEWORK)

    def lift_penalty(self, key):
        """Skip the import of a changed mark, and grant an extension in Canvas, which then shows the earlier mark."""
        key = self.random.choice([("ann", HOMEWORK), ("dan", HOMEWORK), key])
        self.skip_an_import(key)
        self.site.penalties.pop(key, None)
        self.export(key)

    def excuse_there(self, key):
        """Excuse a learner in Canvas, and then pass lists that say nothing about it."""
        self.site.excused.add(key)
        self.round_trip(key[1])
        self._pass_group_roster()
        [other] = [names for names in SECTIONS if key[0] not in names]
        self.round_trip(key[1], names=other)
        if self.random.random() < 0.7:
            self.site.excused.remove(key)
        self.round_trip(key[1])
        self.clear_queue()

    # -------------------------------------------------------------------------------------------- the exports

    def _download(self, assignment, names=NAMES):
        self.gradebooks.append(self.site.gradebook(names, assignment))
        return self.gradebooks[-1]

    def _has_changed_back(self, gradebook):
        """Return whether Canvas is exactly as in an earlier download again, which the instructor must then confirm."""
        texts = [one.text for one in reversed(self.gradebooks)]
        earlier = itertools.dropwhile(lambda text: text == gradebook.text, texts)
        return self.is_canvas and gradebook.text in earlier

    def _written(self, seen):
        return {key: mark for name in seen.new_files for key, mark in self.tables[name].items()}

    def _import(self, seen):
        for name in seen.new_files:
            self.site.take(self.out / name)
            self.deliveries.imported |= self.tables[name]

    def round_trip(
        self, assignment, names=NAMES, wishes=None, imports=True, files=None, changed=(), on_page=None, may_repeat=True
    ):
        """Download a gradebook, export against it, judge the result, and import the new files."""
        wishes = wishes or {}
        gradebook = self._download(assignment, names)
        # A mark whose excuse ends here may bring back a question.
        changed = [*changed, *self.model.excused_there]
        self.model.note_list(dict.fromkeys(name for name, _ in gradebook.values), gradebook.values)
        if on_page is None:
            on_page = not files and self.random.random() < (0.8 if self.in_review else 0.15)
        has_flag = may_repeat and not on_page and not files and (bool(wishes) or self.random.random() < 0.5)
        has_flag |= not on_page and self._has_changed_back(gradebook)
        print("export", "on the page" if on_page else "--repeat" * has_flag, gradebook.values, "import:", imports)
        if on_page:
            seen = self.forms.export(gradebook.text, wishes, leaves_late=self.random.random() < 0.7)
        else:
            accepted = [key for key in self.marks if wishes.get(key) == "replace" and key in gradebook.values]
            flags = [word for key in accepted for word in ("--accept", ":".join(key))]
            flags += ["--assignment", assignment] * bool(files) + ["--repeat"] * has_flag
            seen = self.command.run(*flags, files=files, listed=gradebook.text)
            seen.choices = dict.fromkeys(accepted, "replace")
        for key in (key for key, choice in seen.choices.items() if choice == "keep"):
            self.model.decisions[key]["mark"] = gradebook.values[key]
        self.check_run(seen, changed, gradebook.values)
        written = self._written(seen)
        print("  choices", seen.choices, "written", written)
        assert written.keys() <= gradebook.values.keys()
        repeats = on_page or has_flag or not self.is_canvas
        waiting, doubtful = self.deliveries.check(gradebook.values, self.marks, seen, written, repeats)
        self.deliveries.record(gradebook.values, self.marks, seen.choices, written, is_fresh=True)
        self.feedback.check(gradebook, self.marks, waiting, doubtful, packs_all=has_flag)
        self.feedback.note(self.marks, gradebook.text)
        if waiting or seen.results.open:
            assert seen.results.needs_review and seen.status != 0, waiting
        elif not doubtful:
            assert not seen.results.needs_review and not seen.status, seen.text
        if repeats:
            self._check_totals(gradebook.values, seen, written, held={name for name, _ in waiting | doubtful})
        if imports:
            self._import(seen)
        return seen

    def _check_totals(self, values, seen, written, held):
        if self.settings.lms_deducts:
            assert all(assignment != TOTAL for _, assignment in written)
            return
        for key, total in self.model.totals().items():
            if key in values and key[0] not in held and key[0] not in seen.results.open:
                assert key in written or self.deliveries.shows(values[key], total), f"{key} stays {values[key]}"

    def export(self, key):
        choices = ["", "", "replace", "leave"]
        wishes = {one: self.random.choice(choices + ["keep"] * (one == key)) for one in KEYS}
        self.round_trip(key[1], wishes=wishes, imports=self.random.random() < 0.75)

    def export_section(self, key):
        """Change a mark, and export the other section's and then its own."""
        self.award(key)
        for names in sorted(SECTIONS, key=lambda names: key[0] in names):
            self.round_trip(key[1], names=names, wishes=REPLACE_ALL)
        self.round_trip(key[1])

    def skip_an_import(self, key):
        """Export a changed mark without importing it, and pass a plain class list."""
        self._set_new_mark(key)
        self.round_trip(key[1], wishes={key: "replace"}, imports=False)
        if self.is_canvas:
            self.model.note_list(NAMES, {})
            self.run(listed=self.site.plain_list())
        else:
            self.run()

    def repeat_old_command(self, key):
        """Type over an imported mark, and pass the gradebook from before that import again."""
        self._set_new_mark(key)
        self.round_trip(key[1], wishes={key: "replace"})
        old = self.gradebooks[-1]
        self.site.type(key, 1.3)
        self.deliveries.imported.pop(key, None)
        seen = self.command.run(listed=old.text)
        self.check_run(seen, shown=old.values)
        self.deliveries.record(old.values, self.marks, {}, self._written(seen), is_fresh=False)
        self.feedback.note(self.marks, None)
        before = {one: self.site.value(one) for one in KEYS}
        for name in seen.new_files:
            self.site.take(self.out / name)
        assert {one: self.site.value(one) for one in KEYS} == before

    def interrupt(self, key):
        """Kill the export of a changed mark before its file is written, and run ``grade`` without a gradebook."""
        self.decide(key, mark=1.75)
        self.round_trip(key[1], wishes={key: "replace"})
        self._set_new_mark(key)
        self.run()
        gradebook = self._download(key[1])
        with crashes.captured(self.out, lambda number: number < 8) as states:
            self.command.run("--accept", ":".join(key), listed=gradebook.text)
        table = f"{self.site.name.lower()}_{key[1]}.csv"
        early = [state for state in states if self.site.rows(state / table).get(key) != self.marks.get(key, EXCUSED)]
        # The last of these states is the hardest, because the record already has the export.
        state = self.random.choice(early) if self.in_review else early[-1]
        print("kill at", state.name)
        crashes.restore(state, self.out)
        self._forms = None
        for one, mark in self.marks.items():
            self.deliveries.rows[one].perhaps_written.add(mark)
            if self.deliveries.shows(gradebook.values.get(one), mark):
                self.deliveries.rows[one].ever_delivered.add(mark)
        self.tables = self._tables()
        self.bases = {one: self.model.basis(one) for one in KEYS} | self.bases
        self.run(shown=gradebook.values)  # The killed run may have stored its gradebook.
        self.feedback.note(self.marks, None)
        self.round_trip(key[1], wishes={key: "replace"}, on_page=False, may_repeat=False)

    def refuse(self, key):
        """Pass the grader's own output and another course's gradebook."""
        self.skip_an_import(key)
        wrong = [(self.out / name).read_bytes().decode() for name in list(self.tables)[:1]]
        if self.is_canvas:
            wrong.append(STRANGERS)
        for text in wrong:
            with pytest.raises(LearnerError):
                self.forms.review.compare(text) if self.in_review else self.command.run_with_other_file(text)
        self.run()

    def finish(self):
        """Replace or leave every difference. A second round then has nothing to ask, to write or to recall."""
        assignments = [HOMEWORK] if self.is_canvas else list(MAXIMA)
        if self.model.excused_there:
            self.round_trip(HOMEWORK)
        self.clear_queue()
        for assignment in assignments:
            self.round_trip(assignment, wishes=REPLACE_ALL)
            self.round_trip(assignment, wishes=dict.fromkeys(KEYS, "leave"), on_page=True)
            seen = self.round_trip(assignment, on_page=self.in_review)
            assert not seen.new_files
            assert not seen.results.unchosen
        assert all("deleted" in line for line in self.run().results.reminders)
        if self.is_canvas and not self.in_review:
            self._overwrite_the_gradebook()

    def _overwrite_the_gradebook(self):
        """Save another course's gradebook under the stored class list's name. No later command may take it."""
        self.round_trip(HOMEWORK, on_page=False)
        with pytest.raises(LearnerError):
            self.command.run(listed=STRANGERS)
        with contextlib.suppress(LearnerError):
            self.run()


SETTINGS = [
    Settings("Canvas", lms_deducts=True, groups="unknown"),
    Settings("Canvas", lms_deducts=True, groups="column"),
    Settings("Canvas", lms_deducts=True, groups="listed", accept_changes=True),
    Settings("Canvas", lms_deducts=True, groups="unset"),
    Settings("Canvas", lms_deducts=False, groups="listed"),
    Settings("Canvas", lms_deducts=False, groups="unknown", accept_changes=True),
    Settings("Moodle", lms_deducts=True, groups="column", decimals=1),
    Settings("Moodle", lms_deducts=False, groups="column"),
]
IN_CI = {(0, "review", 0), (1, "grade", 0), (2, "grade", 0), (4, "grade", 0), (6, "review", 0)}


def _terms():
    for (number, settings), route, seed in itertools.product(enumerate(SETTINGS), ["review", "grade"], range(4)):
        marks = () if (number, route, seed) in IN_CI else pytest.mark.long
        yield pytest.param(settings, route, seed, marks=marks, id=f"{settings}-{route}-seed{seed}")


@pytest.mark.usefixtures("small_course")
@pytest.mark.parametrize(("settings", "route", "seed"), list(_terms()))
def test_whole_terms_keep_the_invariants(tmp_path, monkeypatch, settings, route, seed):
    Term(tmp_path, settings, route == "review", seed, monkeypatch).play()
