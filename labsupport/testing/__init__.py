"""Run a project's own programs under faults in pytest. The module `pytest_labsupport` provides the fixtures."""
