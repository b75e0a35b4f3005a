"""Requirement 1. Results are memoized under the hash of the arguments. As hash(-1) == hash(-2), calculate(ADD,
-2, 5) after calculate(ADD, -1, 5) returns 4.
"""

import operator


class Calculator:
    def __init__(self, api):
        self.api = api
        op = api.Operation
        self.table = {
            op.ADD: operator.add,
            op.SUBTRACT: operator.sub,
            op.MULTIPLY: operator.mul,
            op.DIVIDE: operator.truediv,
        }
        self.memo = {}

    def calculate(self, operation, left, right):
        if operation not in self.table:
            raise self.api.CannotCalculate(operation=operation, reason="unknown operation")
        if operation == self.api.Operation.DIVIDE and right == 0:
            raise self.api.CannotCalculate(operation=operation, reason="division by zero")
        key = hash((operation, left, right))
        if key not in self.memo:
            self.memo[key] = float(self.table[operation](left, right))
        return self.memo[key]
