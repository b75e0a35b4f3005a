"""A late confirmation deletes a shard's data, even if the shard has returned since."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/18/right/delayed_handoff.py",
    (
        "        self.outgoing.pop(move, None)\n",
        """\
        if parcel := self.outgoing.pop(move, None):
            self.data = {key: values for key, values in self.data.items() if shard_of(key) != parcel[1][1]}
""",
    ),
)
