"""Says 0 in the exception where it has to say which operation it does not know."""


class Calculator:
    def __init__(self, api):
        self.api = api

    def calculate(self, operation, left, right):
        if operation not in (1, 2, 3, 4):
            raise self.api.CannotCalculate(0, "there is no such operation")
        if operation == self.api.Operation.DIVIDE and right == 0:
            raise self.api.CannotCalculate(operation, "division by zero")
        if operation == self.api.Operation.DIVIDE:
            return left / right
        return {1: left + right, 2: left - right, 3: left * right}[operation]
