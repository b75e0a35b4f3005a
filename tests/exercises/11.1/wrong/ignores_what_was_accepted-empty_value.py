"""The proposer tests the truth of the accepted value, so it treats an accepted empty string as no value."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/11.1/production/unnamed-refuses_silently.py",
    (
        """\
from labsupport import message
""",
        """\
from labsupport import (
    message,
)
""",
    ),
    (
        """\
            if proposals:
                _, value = max(proposals)  # Proposals are ordered by their ballots.
            else:
                value = self.waiting[0].value
""",
        """\
            _, accepted_value = max(proposals, default=(None, None))
            value = accepted_value or self.waiting[0].value
""",
    ),
)
