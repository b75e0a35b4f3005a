"""Works out every result that exists for the two numbers, and refuses if the wanted one is not among them."""


class Calculator:
    def __init__(self, api):
        self.api = api

    def calculate(self, operation, left, right):
        op = self.api.Operation
        results = {op.ADD: left + right, op.SUBTRACT: left - right, op.MULTIPLY: left * right}
        if right:
            results[op.DIVIDE] = left / right
        if operation in results:
            return float(results[operation])
        reason = "division by zero" if operation == op.DIVIDE else f"unknown operation {operation}"
        raise self.api.CannotCalculate(operation=operation, reason=reason)
