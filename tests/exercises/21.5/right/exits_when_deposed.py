"""The leader exits when it loses its lease, and relies on being restarted."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/21/base/outbox.py",
    (
        "    me = uuid.uuid4().hex\n",
        """    me = uuid.uuid4().hex
    has_led = False
""",
    ),
    (
        "        time.sleep(lease_s / 4)\n",
        """            has_led = True
        elif has_led:
            raise SystemExit('lost the lease')
        time.sleep(lease_s / 4)
""",
    ),
)
