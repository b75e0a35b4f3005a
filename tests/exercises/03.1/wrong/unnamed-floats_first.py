"""Makes doubles of both numbers before it calculates, and loses the last digit of large ones."""


class Calculator:
    def __init__(self, api):
        self.api = api

    def calculate(self, operation, left, right):
        left, right = float(left), float(right)
        if operation == self.api.Operation.ADD:
            return float(left + right)
        if operation == self.api.Operation.SUBTRACT:
            return float(left - right)
        if operation == self.api.Operation.MULTIPLY:
            return float(left * right)
        if operation == self.api.Operation.DIVIDE:
            if right == 0:
                raise self.api.CannotCalculate(operation=operation, reason="division by zero")
            return left / right
        raise self.api.CannotCalculate(operation=operation, reason="unknown operation")
