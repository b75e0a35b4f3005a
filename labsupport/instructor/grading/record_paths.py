"""Name the files of a term's record, relative to the results folder. Unlike a report, none can be written again."""

RECORD = "record"
DOWNLOADS = f"{RECORD}/downloads"  # Copies of the submissions. See `term.downloads`.
REMOVED = f"{RECORD}/removed"  # The downloads that no longer count.
CLASS_LISTS = f"{RECORD}/classes"  # Copies of the class lists. See `term.class_lists`.
LEDGER = f"{RECORD}/ledger.json"  # The last marks, their history, and what was exported. See `term.ledger`.
BASES = f"{RECORD}/bases.json"  # The work that each decision was made for. See `bases`.
REVIEWED = f"{RECORD}/reviewed.json"  # The values that the review has written into changes.csv. See `term.reviewed`.

# These two only describe the reports, so losing them costs time or causes a needless backup.
STAMPS = f"{RECORD}/reports.json"  # See `reports.stamps`.
OUTPUTS = f"{RECORD}/outputs.json"  # See `outputs`.
