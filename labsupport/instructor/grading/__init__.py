"""Grade submitted notebooks. `grade.py` shows the steps from the submitted files to the reports.

1. Record. `term` copies the files into the results folder, and `policy` stores the options in term.toml. Every later
   step reads the whole record.
2. Collect. `intake` and `collect` find the files and their owners, whom `intake.people` follows across class lists. The
   files are parsed inside the sandbox, by `labsupport.submissions`, which ``pack`` also uses.
3. Assemble. That package selects the statements that each answer depends on, and gives the answer its modules.
4. File. `term.filing` files each submission under its assignments and authors.
5. Judge. `judging` sends requests, called *orders*, to local workers (`execution`) or Celery workers (`remote`). It
   records each verdict in the *journal*, so that grading can resume.
6. Isolate. A worker runs the same check as the notebook, with the child processes in a `sandbox`. They are forked from
   a *zygote*, a process that has everything imported.
7. Mark. `verdicts` and `gradebook` compute the marks from the verdicts, the instructor's decisions and the policy. One
   learner's marks for one assignment are a *paper*. `best_version` chooses the notebook that counts. `decisions` finds
   the lines of changes.csv that apply, and `resubmissions` asks what new work means for them.
8. Compare. `term.ledger` remembers the marks of earlier runs, and explains each change. `term.deliveries` compares the
   marks with the gradebook that the instructor has given, and chooses the rows to export. `term.receipts` remembers
   which marks and feedback pages have arrived.
9. Report. `reports` writes the tables, the pages and the LMS exports.
10. Review. `review` serves forms that edit changes.csv. It repeats Mark for the affected assignment, and records marks
    only with an export.

The grader has its own words. These describe what was submitted:

- An `Owner` is a learner, or a group that submits together. A `HandIn` is one submitted file with its owner and time.
- A `Notebook` is a notebook or a project file that has been read. A `Refused` is a file that cannot be graded.
- A *version* is one of the different files that a learner has submitted for a lesson. The string `HandIn.work`
  identifies its contents, so a field named ``work`` often holds such strings.
- An `Assignment` is the exercises that share one mark in the LMS. It can span lessons, and is a subclass of `Lesson`,
  so `Paper.lesson` and `Results.lessons` hold assignments.
- A `Folder` is everything that counts for one learner in one assignment. It is not a directory.

These describe what it earned:

- A `Verdict` is a check's result for one answer. A `Judgment` adds how far that result can be trusted.
- A `Mark` is one learner's result for one exercise: the verdict, and any decision on it.
- A `Paper` is one learner's result for one assignment: the marks, the late penalty and the decisions. The same class
  holds the result of one of its lessons (`Paper.parts`), and of a version that does not count (`Paper.others`).
- A paper is *open* while it needs a decision, and `Paper.open` lists the reasons. The review's *queue* asks about them,
  and an open paper is not exported. A decision that answers a reason *settles* it. Points for the whole assignment
  settle the reasons in `Paper.review`, but not those in `Paper.reopened`, such as an unknown time of submission.
- A `Carried` is a mark from an earlier release's results, which stands in for its submission.

These describe what the instructor has decided:

- A *decision* is a value in changes.csv, such as a mark, added points or an extension. In the code, a ``change`` is
  usually an `Adjustment`, which holds the decisions that apply to one mark or paper.
- A `Topic` is the key under which the grader remembers one decision: the line's learner and scope (an exercise or an
  assignment), the column, and the value.
- A `Basis` is what it remembers under that key: the versions that the decision was made for, which a line need not
  state. It keeps the decision from moving to work that arrives later.
- A `Standing` is what some work earns at one time, without added points or a final mark. A basis keeps the standing at
  the time of its decision. If the work earns more later, the queue asks whether the decision still holds.
"""
