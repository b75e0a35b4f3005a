# Runs the checks of the lessons on every push. docs/install.md explains how to use it for an assignment.
name: Autograding Tests

on:
  - push
  - workflow_dispatch
  - repository_dispatch

permissions:
  contents: read

env:
  # The lessons whose exercises must all pass, such as "00 01". If it is empty, the started exercises are checked.
  LAB_REQUIRED: ""

jobs:
  run-autograding-tests:
    runs-on: ubuntu-latest
    timeout-minutes: 100
    steps:
      - uses: actions/checkout@v5

      - uses: actions/setup-python@v6
        with:
          python-version: "3.12"

      - name: Install the course
        run: |
          python -m pip install .github/labsupport-*.whl
          sudo apt-get update
          sudo apt-get install -y --no-install-recommends rabbitmq-server gearman-job-server thrift-compiler

      - name: Run the checks
        id: checks
        run: python -m pytest -v test_lessons.py
