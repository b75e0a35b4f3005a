"""Never strikes an event off: the outbox does not empty, and everything is sent again for ever."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "base_answers/14.1/1.py",
    (
        "from labsupport.lessons.l08_stores.etcd import delete, read",
        "from labsupport.lessons.l08_stores.etcd import read",
    ),
    ("            delete(store, key)\n", ""),
)
