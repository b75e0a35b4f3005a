"""Computes all four results at once, so 5 + 0 is refused as a division by zero. Breaks 'add, subtract,
multiply'."""


class Calculator:
    def __init__(self, api):
        self.api = api

    def calculate(self, operation, left, right):
        op = self.api.Operation
        try:
            results = {
                op.ADD: left + right,
                op.SUBTRACT: left - right,
                op.MULTIPLY: left * right,
                op.DIVIDE: left / right,
            }
        except ZeroDivisionError:
            raise self.api.CannotCalculate(operation=operation, reason="division by zero")
        if operation not in results:
            raise self.api.CannotCalculate(operation=operation, reason="unknown operation")
        return float(results[operation])
