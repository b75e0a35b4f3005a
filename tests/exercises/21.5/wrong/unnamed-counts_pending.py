"""The total includes the pledges that are not paid."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/21/base/outbox.py",
    (
        'sum(map(int, store.hvals("raised")))',
        'sum(json.loads(stored)[1] for stored in store.hvals("pledges"))',
    ),
)
