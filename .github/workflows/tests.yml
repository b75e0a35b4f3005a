# Runs both tiers of the test suite on each push, and also the long tests every week. See docs/contributing.md.
name: Tests

on:
  push:
  pull_request:
  schedule:
    - cron: "17 3 * * 0"
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: tests-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  # A learner's repository also has this file. So the other jobs run in a fork, in a private repository or with a saved
  # answer in lessons/ only if the owner opts in. They are skipped whenever this job is.
  answers:
    if: vars.RUN_TESTS == 'true' || !(github.event.repository.private || github.event.repository.fork)
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    outputs:
      found: ${{ steps.search.outputs.found }}
    steps:
      - uses: actions/checkout@v5

      - uses: actions/setup-python@v6
        with:
          python-version: "3.12"

      # A pull request from a fork gets no variables, and `release --check` must reject the answers that it brings.
      - name: Look for a learner's answers
        id: search
        if: vars.RUN_TESTS != 'true' && !github.event.pull_request.head.repo.fork
        run: |
          python -m pip install --no-deps --require-hashes -r labsupport/environment/base.txt
          python -m tests.support.saved_answers

  linux:
    needs: answers
    if: needs.answers.outputs.found != 'true'
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    strategy:
      fail-fast: false
      matrix:
        options: >-
          ${{ fromJSON((github.event_name == 'push' || github.event_name == 'pull_request') && '["", "--second"]' ||
          '["--all tests --part 1/6", "--all tests --part 2/6", "--all tests --part 3/6",
          "--all tests --part 4/6", "--all tests --part 5/6", "--all tests --part 6/6"]') }}
    steps:
      - uses: actions/checkout@v5

      - uses: actions/setup-python@v6
        with:
          python-version: "3.12"

      - name: Allow the user namespaces of the grader's sandbox
        run: sudo sysctl -w kernel.apparmor_restrict_unprivileged_userns=0

      # Some tests mount a disk or switch users, which only root can do.
      - run: sudo -H "$(command -v python3)" -m labsupport test --no-skips ${{ matrix.options }}

      # The tests accept a learner's work in lessons/, but the course's repository must have none.
      - run: sudo -H "$(command -v python3)" -m labsupport release --check

  # This job is a newcomer's first run: an ordinary user without namespaces, on the oldest and the newest Python.
  # Python 3.9 only starts the course, which then continues in a supported one.
  pythons:
    needs: answers
    if: needs.answers.outputs.found != 'true'
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    strategy:
      fail-fast: false
      matrix:
        python: ["3.9", "3.10", "3.15"]
    steps:
      - uses: actions/checkout@v5

      - uses: actions/setup-python@v6
        with:
          python-version: ${{ matrix.python }}

      - run: python3 -m labsupport test

      # The other clients and checks must work on these Pythons too. The job above tests the browser and the website.
      - if: matrix.python != '3.9'
        run: python3 -m labsupport test --second --ignore=tests/publish/site --ignore=tests/view/in_jupyterlab

  # This job builds the image, and checks the reference solutions of lesson 00 in it.
  container:
    needs: answers
    if: needs.answers.outputs.found != 'true'
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v5

      - run: LAB_UID="$(id -u)" docker compose build lab

      - run: docker compose run --rm -e LAB_REQUIRED=00 lab python3 -m labsupport pytest solutions

  # This job tests what a learner does on a Mac. The grader's sandbox needs Linux.
  macos:
    needs: answers
    if: needs.answers.outputs.found != 'true'
    runs-on: macos-26
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v5

      - uses: actions/setup-python@v6
        with:
          python-version: "3.12"

      - name: Add the loopback address that lesson 08 needs
        run: sudo ifconfig lo0 alias 127.0.0.2

      - run: python3 -m labsupport fetch

      - run: python3 -m labsupport test -n 2 -m "not long" tests/lessons/test_lessons.py tests/workspace
