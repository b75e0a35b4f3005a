"""Each reporter draws one token when it starts, so it can never lead after a newer one has."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/21/base/outbox.py",
    (
        "    me = uuid.uuid4().hex\n",
        """    me = uuid.uuid4().hex
    own_token = store.incr('starts')
""",
    ),
    (
        "token=token)",
        "token=own_token)",
    ),
)
