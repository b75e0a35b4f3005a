"""What a learner can do with an incident: start it again, edit it, make mistakes, and stop it."""

import shutil
import threading
import time
import types

import psutil
import pytest

from labsupport import LearnerError, Outcome, incident, running_services
from labsupport.incidents import cards
from labsupport.incidents import outage as outage_module
from labsupport.incidents.catalogue import SCENARIOS
from labsupport.incidents.traffic import Traffic
from labsupport.notebook import record
from labsupport.notebook.progress import standing
from tests.incidents.repairs import REPAIRS, seed_of, verdict

CAUSE = "mismatched field numbers"


@pytest.fixture(autouse=True)
def short_opening(monkeypatch, tmp_path):
    """Return from `incident` as soon as the programs run, and start with no recorded attempts."""
    monkeypatch.setattr(outage_module, "OPENING_TIMEOUT_S", 0)
    monkeypatch.setenv(record.ENVIRONMENT, str(tmp_path / "progress.jsonl"))


@pytest.fixture
def outage():
    started = incident("02", seed=seed_of("02", CAUSE))
    yield started
    started.stop()


def state_on_the_map():
    (lesson,) = [each for each in standing()["lessons"] if each["lesson"] == "02"]
    return lesson["activities"][0]["state"]


@pytest.mark.parametrize("scenario", SCENARIOS.values())
def test_consecutive_seeds_have_different_causes_among_more_candidates(scenario):
    for first in (-3, 0, 1, 10**9):
        assert len({scenario(seed).cause.name for seed in range(first, first + 4)}) == 4
    assert {cause.name for cause in scenario.causes} < set(scenario.candidates)


@pytest.mark.parametrize("arguments", [("03",), (None,), ("12", "1"), ("12", 1.5), ("12", None), ("12", True)])
def test_a_bad_lesson_or_seed_is_explained(arguments):
    with pytest.raises(LearnerError, match="What to do"):
        incident(*arguments)


def test_mistakes_and_repeated_cells_change_nothing_and_record_nothing(outage, capsys):
    settings = outage.folder / "settings.py"
    for _ in range(2):
        outage.edit("settings.py", "REGION =", "ZONE = 1\nREGION =")
        outage.edit("settings.py", 'backoff_ms", 200', 'backoff_ms", 250')
        assert incident(2, seed=outage.seed) is outage
    edited = settings.read_text()
    assert edited.count("ZONE") == edited.count('", 250') == 1
    for mistake in (
        lambda: outage.edit("settings.py", "absent", "other"),
        lambda: outage.edit("settings.py", " = ", " =  "),
        lambda: outage.edit("settings.py", "REGION =", "REGION = = "),
        lambda: outage.edit("settings.py", "REGION", 5),
        lambda: outage.show("../backend/ledger.jsonl"),
        lambda: outage.restart("depot", "worker-1"),
        lambda: outage.logs(30),
        lambda: outage.hint(0),
        lambda: outage.logs(lines=0),
        lambda: outage.resolve("bad luck"),
    ):
        with pytest.raises(LearnerError, match="What to do"):
            mistake()
    assert settings.read_text() == edited
    assert outage.resolve().outcome is Outcome.NOT_STARTED
    assert CAUSE in repr(outage.give_up())
    assert state_on_the_map() == "to do"

    capsys.readouterr()
    outage.logs(lines=100)
    for path in outage.folder.glob("*.p*"):
        outage.show(path.name)
    visible = f"{capsys.readouterr().out} {outage.page()} {outage.runbook()} {outage.server} {running_services()}"
    visible += repr(outage.resolve())
    assert [name for name in SCENARIOS["02"].candidates if name in visible.lower()] == []


def test_a_pass_needs_running_programs_and_the_right_name(outage, capsys):
    outage.edit("checkout.py", "client_id =", "raise ValueError('a slip')\nclient_id =")
    outage.restart("checkout")
    assert "ValueError: a slip" in capsys.readouterr().out
    assert "checkout is stopped" in repr(outage.resolve(CAUSE))
    assert state_on_the_map() == "tried"

    outage.edit("checkout.py", "raise ValueError('a slip')\n", "")
    REPAIRS["02"][CAUSE](outage)
    misnamed = verdict(outage, "retry storm")
    assert not misnamed and "has recovered" in repr(misnamed) and CAUSE not in repr(misnamed)
    assert verdict(outage, CAUSE.upper())
    assert state_on_the_map() == "done"


@pytest.mark.parametrize("ending", ["clean-up", "another seed, which is interrupted"])
def test_an_incident_leaves_only_the_learners_files_behind(ending, monkeypatch):
    others = set(running_services())
    outage = incident("02", seed=1)
    (system,) = set(running_services()) - others
    folder = system._directory
    outage.edit("settings.py", "REGION =", "ZONE = 1\nREGION =")
    settings = outage.folder / "settings.py"
    pids = [node.pid for node in system.nodes]
    if ending == "clean-up":
        system.stop()
    else:

        def press_stop(self, size):
            raise KeyboardInterrupt

        monkeypatch.setattr(Traffic, "burst", press_stop)
        with pytest.raises(KeyboardInterrupt):
            incident("02", seed=2)
    assert set(running_services()) == others
    assert not folder.exists() and not any(map(psutil.pid_exists, pids))
    assert "incident traffic" not in [thread.name for thread in threading.enumerate()]
    assert "stopped" in repr(outage)
    assert "ZONE" in settings.read_text()
    with pytest.raises(LearnerError, match=r'incident\("02", seed=1\)'):
        outage.logs()


def test_a_broken_edit_outlives_the_system_until_the_learner_starts_over(outage, capsys):
    settings = outage.folder / "settings.py"
    original = settings.read_text()
    settings.write_text(f"{original}half finished <b>\n")
    outage._system.stop()

    again = incident("02", seed=outage.seed)
    try:
        outage.stop()  # The earlier object no longer owns the folder.
        assert "in depot, checkout, dashboard only after" in repr(again)
        assert "+half finished &lt;b&gt;" in again.diff().html()
        assert "addresses" not in repr(again.diff())
        shutil.rmtree(again.folder / "logs")
        again.restart("dashboard")
        assert "SyntaxError" in (again.folder / "logs/dashboard.log").read_text()

        assert again.start_over() is incident("02", seed=outage.seed)
        assert "earlier/1" in capsys.readouterr().out
        assert "half finished" in (again.folder / "earlier/1/settings.py").read_text()
        assert settings.read_text() == original
        assert "SyntaxError" not in (again.folder / "logs/dashboard.log").read_text()

        again.edit("checkout.py", "a mistyped passage", 'order["id"]')
        assert "does not contain 'a mistyped passage'" in capsys.readouterr().out
        again.edit("checkout.py", "sent = set()", "sent = set()\ntypo = 1")
        capsys.readouterr()
        again.edit("checkout.py", "sent = set()", "sent = set()\ncorrected = 1")
        printed = capsys.readouterr().out
        assert "+typo" in printed and "in checkout only after" in printed
    finally:
        again.stop()


def test_an_incident_starts_where_its_folder_cannot_be_created(tmp_path):
    (tmp_path / "incident-files").write_text("in the way")
    outage = incident("02")
    try:
        assert "deleted with your edits" in repr(outage)
        assert "href" not in outage.runbook().html()
    finally:
        outage.stop()


@pytest.mark.parametrize("kind", SCENARIOS.values())
def test_the_first_hint_is_the_same_for_all_causes_and_each_further_one_adds_evidence(kind):
    scenarios = [kind(seed) for seed in range(1, 5)]
    assert len({cards.Hints(scenario, opened=1).text() for scenario in scenarios}) == 1
    for scenario in scenarios:
        for number, line in enumerate(scenario.cause.evidence, 2):
            assert line not in cards.Hints(scenario, opened=number - 1).text()
            assert line in cards.Hints(scenario, opened=number).text()
        assert "give_up" in cards.Hints(scenario, opened=99).text()


@pytest.mark.parametrize(("outage_s", "since_repair_s"), [(3, 0.5), (2000, 0.5), (5, 86_400)])
def test_the_chart_shows_the_start_the_peak_and_the_recovery_however_long_the_incident(outage_s, since_repair_s):
    repaired_at = time.time() - since_repair_s
    began_at = repaired_at - outage_s
    spans = dict.fromkeys(range(7), (began_at + 0.25, repaired_at))
    history = Traffic.history(types.SimpleNamespace(began_at=began_at, spans=lambda: spans))
    chart = cards.chart(types.SimpleNamespace(history=lambda: history))
    assert "starts at 0, ranges from 0 to 7, ends at 0" in chart.text()
    assert chart.seconds >= outage_s + since_repair_s
    assert len(chart.table().rows) <= cards.CHART_STEPS + 2


def test_cells_that_call_edit_run_again_in_a_new_kernel_and_spare_the_editors_changes(outage):
    def run_cells(started):
        started.edit("settings.py", "REGION =", "ZONE = 1\nREGION =")
        started.edit("settings.py", "ZONE = 1", "ZONE = 2")
        started.edit("settings.py", " of all three programs", "")
        started.edit("checkout.py", "sent = set()", "sent = set([])")
        return repr(started.diff())

    with (outage.folder / "checkout.py").open("a") as file:
        file.write("# typed in the editor\n")
    changes = run_cells(outage)
    outage._system.stop()
    again = incident("02", seed=outage.seed)
    try:
        assert run_cells(again) == changes
        assert "ZONE = 2" in (again.folder / "earlier/1/settings.py").read_text()
    finally:
        again.stop()
