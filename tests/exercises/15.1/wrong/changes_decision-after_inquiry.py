"""The coordinator announces its own count of the votes after an inquiry has forced an abort.

This answer is model-written from the notebook alone.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/15.1/right/sequential_rpc.py",
    ("commit = self.decide(txid, commit, ctx)", "self.decide(txid, commit, ctx)"),
    ("await ctx.sleep(2)", "await ctx.sleep(0.3)"),
)
