"""Break requirement 2 or 6: late pings of an earlier incarnation keep a silent one alive."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/20.1/right/changes_on_pings_only.py",
    (
        "            self.seen[sender] = ctx.now()\n",
        "        self.seen[sender] = ctx.now()\n",
    ),
)
