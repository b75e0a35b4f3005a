"""The old owner remembers which shards it has deleted, and skips them after a later handoff."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/18/right/two_phase_commit.py",
    ("        self.frozen = {}\n", "        self.frozen = {}\n        self.discarded = []\n"),
    (
        "        self.frozen.pop(name, None)\n",
        """\
        shard = name.split("/")[1]
        if shard not in self.discarded:
            self.discarded.append(shard)
            self.frozen.pop(name, None)
""",
    ),
)
