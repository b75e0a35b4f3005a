"""Resigns by deleting the key, which may be the new leader's by then."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/09.2/right/two_loops.py",
    (
        "from labsupport.services.etcd_client import create, grant, keep_alive, put_if_leader, revoke",
        "from labsupport.services.etcd_client import create, delete, grant, keep_alive, put_if_leader, revoke",
    ),
    ("                revoke(url, lease)\n", '                delete(url, "leader")\n'),
)
