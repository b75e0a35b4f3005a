"""Answers a division by zero with infinity, since a double has one. Breaks 'raise CannotCalculate for a division by
zero'."""


class Calculator:
    def __init__(self, api):
        self.api = api

    def calculate(self, operation, left, right):
        kinds = self.api.Operation
        if operation == kinds.ADD:
            return float(left + right)
        if operation == kinds.SUBTRACT:
            return float(left - right)
        if operation == kinds.MULTIPLY:
            return float(left * right)
        if operation == kinds.DIVIDE:
            if right == 0:
                return float("inf")
            return left / right
        raise self.api.CannotCalculate(operation=operation, reason="unknown operation")
