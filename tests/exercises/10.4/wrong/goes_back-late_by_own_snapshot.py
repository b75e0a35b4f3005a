"""A snapshot is compared with the previous one instead of the applied entries."""

from tests.lessons.edited_solution import edited

Snapshots = edited("x-10-4", "Snapshots", ("index <= self.last_applied", "index <= self.log.last_included_index"))
