"""Never calls keep_alive, so a leader who is well loses the place every two seconds."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/09.2/right/two_loops.py",
    (
        "from labsupport.services.etcd_client import create, grant, keep_alive, put_if_leader, revoke",
        "from labsupport.services.etcd_client import create, grant, put_if_leader, revoke",
    ),
    ("while token and keep_alive(url, lease):", "while token:"),
)
