"""Makes the exception as Python's own are made."""


class Calculator:
    def __init__(self, api):
        self.api = api

    def calculate(self, operation, left, right):
        Operation = self.api.Operation
        if operation == Operation.ADD:
            return left + right
        elif operation == Operation.SUBTRACT:
            return left - right
        elif operation == Operation.MULTIPLY:
            return left * right
        elif operation == Operation.DIVIDE:
            if right == 0:
                raise self.api.CannotCalculate("division by zero")
            return left / right
        else:
            raise self.api.CannotCalculate(operation=operation, reason="unknown operation")
