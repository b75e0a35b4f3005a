"""The origin never waits again for a cache whose lease has once expired during an append."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/20.4/base/1.py",
    ("        self.leases = {}\n", "        self.leases = {}\n        self.expired = set()\n"),
    (
        "                except TimeoutError:\n                    pass\n",
        """\
                except TimeoutError:
                    if holder in self.expired:
                        break
            if holder in holders:
                self.expired.add(holder)
""",
    ),
)
