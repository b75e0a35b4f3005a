"""A waiting change uses the members from before its wait."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/17/right/rpc_on_heartbeats.py",
    ("        members = set(self.config(self.last)[1])\n", ""),
    (
        "    async def change(self, m, edit):\n",
        "    async def change(self, m, edit):\n        members = set(self.config(self.last)[1])\n",
    ),
)
