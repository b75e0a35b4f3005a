"""The term's record in a results folder: every submission so far, and what earlier runs reported and exported.

    term.toml           the policy (`grading.policy`)
    changes.csv         the instructor's decisions (`intake.instructor`)
    record/downloads/   copies of the submissions (`downloads`)
    record/classes/     copies of the class lists (`class_lists`)
    record/ledger.json  the last marks, their history, and the work that each decision was made for (`ledger`);
                        the rows that went to Canvas (`reports.imports`)
    record/reviewed.json
                        the values that the review has written into changes.csv (`reviewed`)
    journal.jsonl       the verdicts (`grading.journal`)
    format-N/           the marks that an earlier release computed (`earlier`)

A run's arguments only add to this record. The marks are computed from the record, and every other file is a report.
"""
