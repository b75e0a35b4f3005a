"""The checks of the tour's tasks.

Each bullet of a statement is judged by the state that the answer leaves, and not by the answer's own account of it. A
design that meets the statement but is unwise passes with one remark (`Run.remark`). Every assertion needs a wrong
answer in `tests/lessons/tour_answers.py` whose test fails without it.
"""

CUSTOMERS = ("Ada", "Barbara", "Edsger", "Frances", "Grace", "Ken", "Leslie", "Margaret", "Nancy", "Radia")
