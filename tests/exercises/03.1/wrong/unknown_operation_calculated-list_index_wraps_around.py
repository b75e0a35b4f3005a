"""Indexes a list with operation - 1, so 0 and small negative numbers pick an operation from its end. Breaks the
refusal of an operation that is not one of the four."""

import operator


class Calculator:
    def __init__(self, api):
        self.api = api

    def calculate(self, operation, left, right):
        functions = [operator.add, operator.sub, operator.mul, operator.truediv]
        try:
            return float(functions[operation - 1](left, right))
        except IndexError:
            raise self.api.CannotCalculate(operation=operation, reason="unknown operation")
        except ZeroDivisionError:
            raise self.api.CannotCalculate(operation=operation, reason="division by zero")
