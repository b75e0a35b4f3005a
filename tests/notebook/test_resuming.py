"""The advice for a learner who starts in the middle of a lesson reads the lesson's saved file."""

from labsupport.notebook import sittings
from tests.support import given


def test_a_lesson_can_be_read_while_jupyter_saves_it(tmp_path):
    lesson = given.lessons() / "07_key_value.ipynb"
    (tmp_path / f".~{lesson.name}").write_bytes(lesson.read_bytes())
    (tmp_path / lesson.name).write_bytes(lesson.read_bytes()[:1000])
    assert sittings.read_lesson(tmp_path / lesson.name) == sittings.read_lesson(lesson) != []
