"""A group detects duplicates by a number of the router's, which starts again after a restart."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/18.2/right/without_migration.py",
    ("        self.sessions = {}\n", "        self.sessions = {}\n        self.seen = []\n"),
    (
        "    def execute(self, client, sequence, operation):\n",
        "    def execute(self, client, sequence, operation, name):\n",
    ),
    (
        "        self.owners = [None] * NUM_SHARDS\n",
        "        self.owners = [None] * NUM_SHARDS\n        self.count = 0\n",
    ),
    (
        "        (operation,) = message.operations\n",
        "        (operation,) = message.operations\n        self.count += 1\n",
    ),
    ("message.sequence, operation])", "message.sequence, operation, [ctx.me, self.count]])"),
    (
        "            values.extend(operation[2:])\n",
        """\
            if name not in self.seen:
                self.seen.append(name)
                values.extend(operation[2:])
""",
    ),
)
