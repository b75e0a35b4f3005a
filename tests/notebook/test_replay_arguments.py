"""`replay` explains wrong arguments as `check` does."""

import pytest

from labsupport import LearnerError, replay


@pytest.mark.parametrize(("objects", "message"), [((), "not 0"), ((int, int), "not 2"), ((3,), "function or class")])
def test_wrong_arguments_get_a_clear_error(objects, message):
    with pytest.raises(LearnerError, match=message):
        replay("00.1", *objects, case="any", seed=1)
