"""Keeps operation and operands on the handler."""


class Calculator:
    def __init__(self, api):
        self.api = api

    def calculate(self, operation, left, right):
        self.operation, self.left, self.right = operation, left, right
        return self.run()

    def run(self):
        operations = self.api.Operation
        if self.operation == operations.ADD:
            return self.left + self.right
        if self.operation == operations.SUBTRACT:
            return self.left - self.right
        if self.operation == operations.MULTIPLY:
            return self.left * self.right
        if self.operation == operations.DIVIDE and self.right != 0:
            return self.left / self.right
        raise self.api.CannotCalculate(operation=self.operation, reason="no result")
