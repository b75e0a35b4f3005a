"""List the tests with which `test` answers "does it work here?", as the beginnings of their IDs below tests/.

Every newcomer waits for these, so a test that is not listed belongs to the second tier. So does one marked `second`.
"""

# These judge the course's own text and code, so they say nothing about a machine. They belong to the second tier.
HOUSE_RULES = (
    "test_tidy.py",
    "test_manual.py",
    "test_records.py",
    "test_exercise_folders.py",
    "checks/test_misconceptions.py",
    "notebook/test_right_code.py",
    "publish/test_resuming.py",
    "selection/test_changes.py",
)
# These start no server or browser, and most files take a second or two.
UNITS = (
    "checkers/",
    "grading/test_assemble.py",
    "grading/test_fingerprint.py",
    "grading/test_gradebook.py",
    "grading/test_judging.py",
    "grading/test_policy.py",
    "grading/test_records.py",
    "grading/test_spreadsheets.py",
    "grading/test_submissions.py",
    "node/",
    "releases/test_progress_record.py",
    "sim/test_contract.py",
    "sim/test_scripted.py",
    "sim/test_world.py",
    "cli/test_cli.py",
    "test_files.py",
    "view/test_by_hand.py",
    "view/test_cards.py",
    "view/test_hash_ring.py",
    "view/test_history_picture.py",
    "view/test_latencies.py",
    "view/test_panel_of_world.py",
    "view/test_sliders.py",
    "view/test_spacetime_picture.py",
    "view/test_time_series.py",
    "view/test_waterfall.py",
    "workloads/test_simulated.py",
    "workloads/test_workloads.py",
    "workspace/test_update.py",
)
QUICK = (*HOUSE_RULES, *UNITS)  # `test --quick` runs these, except for the tests that are marked `second` or `long`.

SERVERS = ("Nats", "RabbitMQ", "Redis")  # `test` installs no others.
LESSON = "04_nats"
# These are a right and a wrong answer on each of gRPC, NATS, Redis and RabbitMQ.
ANSWERS = (
    "02.1-remembers_phrases",
    "02.1-one_code_for_every_error",
    "04.2-worker_class_and_match",
    "04.2-ignores_the_timeout",
    "08.1-watches_the_lock",
    "08.1-keeps_the_lock",
    "06.1-short_and_long",
    "06.1-one_queue_for_all",
)
WHOLE = (
    *UNITS,
    "lessons/test_tour.py",
    f"lessons/test_lessons.py::test_a_lesson_runs_as_it_is_given_out_and_then_its_solutions_pass[{LESSON}]",
    *(f"checks/test_answers.py::test_a_stored_answer_gets_its_expected_verdict[{name}]" for name in ANSWERS),
    "grading/test_class.py",
)
