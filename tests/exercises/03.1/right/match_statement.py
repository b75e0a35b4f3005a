"""A match statement with a guard for the zero; whole results are left for Thrift to write as doubles."""


class Calculator:
    def __init__(self, api):
        self.api = api

    def calculate(self, operation, left, right):
        match operation:
            case self.api.Operation.ADD:
                return left + right
            case self.api.Operation.SUBTRACT:
                return left - right
            case self.api.Operation.MULTIPLY:
                return left * right
            case self.api.Operation.DIVIDE if right != 0:
                return left / right
            case self.api.Operation.DIVIDE:
                why = f"{left} cannot be divided by 0"
            case _:
                why = f"operation {operation} is not known here"
        raise self.api.CannotCalculate(operation, why)
