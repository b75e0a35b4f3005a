"""Asks whether there is a result by its truth."""


class Calculator:
    def __init__(self, api):
        self.api = api

    def calculate(self, operation, left, right):
        Operation, result = self.api.Operation, None
        if operation == Operation.ADD:
            result = left + right
        if operation == Operation.SUBTRACT:
            result = left - right
        if operation == Operation.MULTIPLY:
            result = left * right
        if operation == Operation.DIVIDE and right:
            result = left / right
        if not result:
            raise self.api.CannotCalculate(operation=operation, reason="no result")
        return result
