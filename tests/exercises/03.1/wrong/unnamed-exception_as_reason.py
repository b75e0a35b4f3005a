"""Passes the ZeroDivisionError itself, not a text, as the reason, so the reply cannot be written. Breaks 'a caller
meets results and declared exceptions, nothing else'."""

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
        except ZeroDivisionError as error:
            raise self.api.CannotCalculate(operation=operation, reason=error) from None
