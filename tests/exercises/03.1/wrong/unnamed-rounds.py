"""Rounds to two digits."""


class Calculator:
    def __init__(self, api):
        self.api = api

    def calculate(self, operation, left, right):
        if operation == self.api.Operation.ADD:
            return left + right
        elif operation == self.api.Operation.SUBTRACT:
            return left - right
        elif operation == self.api.Operation.MULTIPLY:
            return left * right
        elif operation == self.api.Operation.DIVIDE:
            if right == 0:
                raise self.api.CannotCalculate(operation=operation, reason="division by zero")
            return round(left / right, 2)
        else:
            raise self.api.CannotCalculate(operation=operation, reason="unknown operation")
