"""Tests the result for truth, so a result of 0, as of 4 - 4, is refused. Breaks 'calculate with two whole
numbers'."""


class Calculator:
    def __init__(self, api):
        self.api = api

    def calculate(self, operation, left, right):
        op, result = self.api.Operation, None
        if operation == op.ADD:
            result = left + right
        elif operation == op.SUBTRACT:
            result = left - right
        elif operation == op.MULTIPLY:
            result = left * right
        elif operation == op.DIVIDE and right != 0:
            result = left / right
        if not result:
            reason = "division by zero" if operation == op.DIVIDE else "unknown operation"
            raise self.api.CannotCalculate(operation=operation, reason=reason)
        return float(result)
