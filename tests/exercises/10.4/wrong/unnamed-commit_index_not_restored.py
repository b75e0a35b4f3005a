"""The commit index is 0 after a restart."""

from tests.lessons.edited_solution import edited

Snapshots = edited("x-10-4", "Snapshots", ("        self.commit_index = index\n        ### END", "        ### END"))
