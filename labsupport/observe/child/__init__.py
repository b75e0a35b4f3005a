"""Run a learner's code in child processes, apart from the check that observes it.

The check's side is in `process` (start, wait, kill) and `failures`. The child's side is in `main` (load the answer and
call a driver), `reporting` and `nodes` (host simulated nodes). `reports` and `node_protocol` define the messages
between the two sides, `returned` captures the learner's results for them, `peer` lets them call each other's functions,
and `fork_server` starts children quickly.
"""

from labsupport.observe.child.failures import ChildEnded, Failure
from labsupport.observe.child.main import BESIDE
from labsupport.observe.child.process import Child
from labsupport.observe.child.reporting import Tell, learner_frames, own_work

__all__ = ["BESIDE", "Child", "ChildEnded", "Failure", "Tell", "learner_frames", "own_work"]
