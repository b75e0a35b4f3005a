"""Requirement 5. The later entries stay if the conflicting entry has a higher term than the snapshot."""

from tests.lessons.edited_solution import edited

Snapshots = edited(
    "x-10-4",
    "Snapshots",
    ("self.log.term_at(index) == term", "(self.log.term_at(index) or 0) >= term"),
)
