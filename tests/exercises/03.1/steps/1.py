class Calculator:
    def __init__(self, api):
        self.api = api

    def calculate(self, operation, left, right):
        """Return the result of the operation, or raise CannotCalculate."""
        if operation == self.api.Operation.ADD:
            return left + right
        # Stage 2: Refuse to divide by zero.
        # Stage 3: Refuse an unknown operation.
        if operation == self.api.Operation.SUBTRACT:
            return left - right
        if operation == self.api.Operation.MULTIPLY:
            return left * right
        if operation == self.api.Operation.DIVIDE:
            return left / right
