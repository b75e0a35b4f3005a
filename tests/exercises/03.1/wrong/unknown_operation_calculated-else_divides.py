"""Takes whatever is not one of the first three for a division. Breaks 'raise CannotCalculate for an operation that
is not one of the four'."""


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
        if right == 0:
            raise self.api.CannotCalculate(operation=operation, reason="division by zero")
        return left / right
