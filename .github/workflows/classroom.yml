# Checks the answers in the lessons with testbook on every push.
name: Autograding Tests

on:
  - push
  - workflow_dispatch
  - repository_dispatch

permissions:
  contents: read

env:
  # The lessons whose exercises must all pass, such as "tour" or "00 01". In the others, only the started ones must.
  LAB_REQUIRED: ""

jobs:
  run-autograding-tests:
    runs-on: ubuntu-24.04
    timeout-minutes: 100
    steps:
      - uses: actions/checkout@v5

      - uses: actions/setup-python@v6
        with:
          python-version: "3.12"

      # A working folder has the course as a wheel. The learners' edition installs the same lock in the next step.
      - name: Install the course at its locked versions
        if: hashFiles('.github/labsupport-*.whl') != ''
        run: |
          python -m zipfile -e .github/labsupport-*.whl "$RUNNER_TEMP/course"
          python -m pip install --no-deps --require-hashes -r "$RUNNER_TEMP/course/labsupport/environment/base.txt"
          python -m pip install --no-deps .github/labsupport-*.whl

      # Each check installs the servers and clients that it needs.
      - name: Run the checks
        id: checks
        run: python -m labsupport pytest -v lessons
        env:
          LAB_TEST_STARTED: "1"
