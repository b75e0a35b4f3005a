"""Refuses each calculation with a zero at the right."""


class Calculator:
    def __init__(self, api):
        self.api = api

    def calculate(self, operation, left, right):
        if not right:
            raise self.api.CannotCalculate(operation=operation, reason="zero")
        if operation == self.api.Operation.ADD:
            return left + right
        elif operation == self.api.Operation.SUBTRACT:
            return left - right
        elif operation == self.api.Operation.MULTIPLY:
            return left * right
        elif operation == self.api.Operation.DIVIDE:
            if right == 0:
                raise self.api.CannotCalculate(operation=operation, reason="division by zero")
            return left / right
        else:
            raise self.api.CannotCalculate(operation=operation, reason="unknown operation")
