"""The reporter calls Show only when the total has changed."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/21/base/outbox.py",
    (
        "    me = uuid.uuid4().hex\n",
        """    me = uuid.uuid4().hex
    shown = None
""",
    ),
    (
        "                screen.Show(pb.Total(cents=cents, token=token), timeout=lease_s)\n",
        """                if cents != shown:
                    screen.Show(pb.Total(cents=cents, token=token), timeout=lease_s)
                shown = cents
""",
    ),
)
