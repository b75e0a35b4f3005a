"""First looks for an objection, then calculates exactly with fractions and rounds once."""

from fractions import Fraction


class Calculator:
    def __init__(self, api):
        self.api = api

    def objection(self, operation, right):
        op = self.api.Operation
        if operation not in (op.ADD, op.SUBTRACT, op.MULTIPLY, op.DIVIDE):
            return "not one of the four operations"
        if (operation, right) == (op.DIVIDE, 0):
            return "undefined"
        return None

    def calculate(self, operation, left, right):
        if reason := self.objection(operation, right):
            raise self.api.CannotCalculate(reason=reason, operation=operation)
        op = self.api.Operation
        if operation in (op.ADD, op.SUBTRACT):
            exact = Fraction(left + (right if operation == op.ADD else -right))
        else:
            exact = left * (Fraction(right) if operation == op.MULTIPLY else Fraction(1, right))
        return float(exact)
