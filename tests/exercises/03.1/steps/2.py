class Calculator:
    def __init__(self, api):
        self.api = api

    def calculate(self, operation, left, right):
        """Return the result of the operation, or raise CannotCalculate."""
        if operation == self.api.Operation.ADD:
            return left + right
        # Stage 3: Refuse an unknown operation.
        if operation == self.api.Operation.SUBTRACT:
            return left - right
        if operation == self.api.Operation.MULTIPLY:
            return left * right
        if operation == self.api.Operation.DIVIDE:
            if right == 0:
                raise self.api.CannotCalculate(operation=operation, reason="division by zero")
            return left / right
