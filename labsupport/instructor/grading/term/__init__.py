"""The term's record in a results folder: every submission so far, and what earlier runs reported and exported.

    term.toml           the policy (`grading.policy`)
    changes.csv         the instructor's decisions (`intake.instructor`)
    record/             the submissions, the class lists and what earlier runs have noted (`grading.record_paths`)
    journal.jsonl       the verdicts (`grading.journal`)
    format-N/           the marks that an earlier release computed (`earlier`)

A run's arguments only add to this record. The marks are computed from the record, and every other file is a report.
"""
