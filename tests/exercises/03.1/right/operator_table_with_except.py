"""A table of operators; Python's own exceptions are translated into the declared one."""

import operator


class Calculator:
    def __init__(self, api):
        self.api = api

    def calculate(self, operation, left, right):
        kinds = self.api.Operation
        table = {
            kinds.ADD: operator.add,
            kinds.SUBTRACT: operator.sub,
            kinds.MULTIPLY: operator.mul,
            kinds.DIVIDE: operator.truediv,
        }
        try:
            return float(table[operation](left, right))
        except KeyError:
            raise self.api.CannotCalculate(operation=operation, reason="no such operation") from None
        except ZeroDivisionError:
            raise self.api.CannotCalculate(operation=operation, reason="cannot divide by zero") from None
