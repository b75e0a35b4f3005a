"""Get omits the donor."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/21/base/outbox.py",
    (
        "        return status_of(self.store, request.id) or context",
        """        if status := status_of(self.store, request.id):
            status.pledge.donor = ''
        return status or context""",
    ),
)
