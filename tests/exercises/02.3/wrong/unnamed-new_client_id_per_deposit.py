from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/02.3/production/request_id_reused_after_restart.py",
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
