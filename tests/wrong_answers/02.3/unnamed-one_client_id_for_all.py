from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "production_answers/02.3/request_id_reused_after_restart.py",
    ("self.client = client", 'self.client = "teller"'),
)
