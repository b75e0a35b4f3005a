"""The checks of the tour's tasks. The tasks carry no points, so these checks trust what the child reports."""

CUSTOMERS = ("Ada", "Barbara", "Edsger", "Frances", "Grace", "Ken", "Leslie", "Margaret", "Nancy", "Radia")
