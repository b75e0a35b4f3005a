"""Break requirement 6: only the fifth replica is reachable and recent enough."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/19.3/right/farthest_first_list_token.py",
    ("for replica in reversed(request.replicas):", "for replica in request.replicas[:4]:"),
)
