"""Never strikes an event off: the outbox does not empty, and everything is sent again for ever."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/14.1/base/1.py",
    (
        "from labsupport.services.etcd_client import delete, read",
        "from labsupport.services.etcd_client import read",
    ),
    ("            delete(store, key)\n", ""),
)
