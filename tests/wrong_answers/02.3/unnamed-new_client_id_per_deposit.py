from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "production_answers/02.3/request_id_reused_after_restart.py",
    (
        """\
        request = DepositRequest(client=self.client, number=self.number, account=account, amount=amount)
""",
        """\
        request = DepositRequest(
            client=f"{self.client}/{self.number}", number=self.number, account=account, amount=amount
        )
""",
    ),
)
