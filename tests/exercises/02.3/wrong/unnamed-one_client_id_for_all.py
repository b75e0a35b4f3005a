from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/02.3/production/request_id_reused_after_restart.py",
    ("self.client = client", 'self.client = "teller"'),
)
