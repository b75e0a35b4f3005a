"""Requirement 2. After two committed additions, a third change is overwritten. The server returns to the initial
members, and wins with two votes of five.
"""

from tests.lessons.edited_solution import edited

RaftNode = edited(
    "x-17",
    "RaftNode",
    ("        self.waiting = {}\n", "        self.waiting = {}\n        self.rolled_back_at = None\n"),
    (
        "    def truncate_from(self, index):\n",
        "    def truncate_from(self, index):\n"
        '        if any("members" in entry for entry in self.entries_after(index - 1)):\n'
        "            self.rolled_back_at = index\n",
    ),
    (
        "        _, members = self.configuration_at(self.last_index())\n        return members\n",
        "        index, members = self.configuration_at(self.last_index())\n"
        "        if self.rolled_back_at is not None and index < self.rolled_back_at:\n"
        "            return sorted(self.initial_members or [self.ctx.me, *self.ctx.peers])\n"
        "        return members\n",
    ),
)
