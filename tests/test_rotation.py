"""Test that the stored answers take turns in the test suite."""

import subprocess

from tests.judging import answer_files
from tests.rotation import SHARES, current_turn, share_of


def test_consecutive_turns_judge_every_answer_exactly_once():
    answers = answer_files()
    shares = [share_of(answers, turn) for turn in range(100, 100 + SHARES)]
    assert sorted(path for share in shares for path in share) == sorted(answers)
    assert max(map(len, shares)) < 2 * len(answers) / SHARES


def test_only_a_commit_to_the_package_starts_the_next_turn(tmp_path, monkeypatch):
    monkeypatch.delenv("LAB_ROTATION", raising=False)
    full = tmp_path / "full"
    (full / "labsupport").mkdir(parents=True)

    def git(*arguments):
        identity = ["-c", "user.name=Test", "-c", "user.email=test@example.org"]
        return subprocess.check_output(["git", *identity, *arguments], cwd=full, text=True)

    def turn_after_adding(name):
        (full / name).write_text(name)
        git("add", name)
        git("commit", "-m", f"Add {name}")
        return current_turn.__wrapped__(full)

    git("init")
    assert [turn_after_adding(name) for name in ("labsupport/a.py", "README.md", "labsupport/b.py")] == [1, 1, 2]
    git("clone", "--depth=1", full.as_uri(), str(tmp_path / "shallow"))
    assert current_turn(tmp_path / "shallow") == int(git("rev-parse", "HEAD:labsupport"), 16)
