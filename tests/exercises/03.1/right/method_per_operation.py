"""Each operation is a method, found by its name in the enum."""


class Calculator:
    def __init__(self, api):
        self.api = api
        names = ("add", "subtract", "multiply", "divide")
        self.methods = {getattr(api.Operation, name.upper()): getattr(self, name) for name in names}

    def add(self, left, right):
        return left + right

    def subtract(self, left, right):
        return left - right

    def multiply(self, left, right):
        return left * right

    def divide(self, left, right):
        if not right:
            self.refuse(self.api.Operation.DIVIDE, "The divisor is 0.")
        return left / right

    def refuse(self, operation, reason):
        raise self.api.CannotCalculate(operation=operation, reason=reason)

    def calculate(self, operation, left, right):
        method = self.methods.get(operation)
        if method is None:
            self.refuse(operation, "This server is too old for that.")
        return float(method(left, right))
