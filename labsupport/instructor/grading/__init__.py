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
   learner's marks for one assignment are a *paper*. `decisions` finds the lines of changes.csv that apply, and
   `resubmissions` asks what new work means for them.
8. Compare. `term.ledger` remembers the marks of earlier runs, and explains each change. `term.deliveries` compares the
   marks with the gradebook that the instructor has given, and chooses the rows to export.
9. Report. `reports` writes the tables, the pages and the LMS exports.
10. Review. `review` serves forms that edit changes.csv. It repeats Mark for the affected assignment, and records marks
    only with an export.
"""
