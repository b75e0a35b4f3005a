"""Run grading requests in pools of worker processes."""
