"""Counts its calls, under a lock."""

import threading


class Calculator:
    def __init__(self, api):
        self.api = api

        self.lock, self.calls = threading.Lock(), 0

    def calculate(self, operation, left, right):
        with self.lock:
            self.calls += 1
            if operation == 4 and right == 0:
                raise self.api.CannotCalculate(operation=4, reason="zero")
            if operation == 1:
                return left + right
            if operation == 2:
                return left - right
            if operation == 3:
                return left * right
            if operation == 4:
                return left / right
        raise self.api.CannotCalculate(operation=operation, reason="not one of four")
