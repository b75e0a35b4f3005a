"""Never calls keep_alive, so a leader who is well loses the place every two seconds."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "right_answers/09.2/two_loops.py",
    (
        "from labsupport.lessons.l09_leader_election.leases import create, grant, keep_alive, put_if, revoke",
        "from labsupport.lessons.l09_leader_election.leases import create, grant, put_if, revoke",
    ),
    ("while token and keep_alive(url, lease):", "while token:"),
)
