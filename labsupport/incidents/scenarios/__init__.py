"""The systems in which incidents happen, one for each lesson that has an incident.

Their programs are in incidents/programs/. To add a cause:

1. Add a `Cause` to the scenario's `causes` and `candidates`. The lessons so far must explain it.
2. Plant it in `set_up`, `order` or `submit`. Prefer data or server state that exposes a weakness of the programs to an
   unusual setting. It must leave some orders waiting indefinitely, even after a restart, because a slow recovery can
   pass.
3. If a change could hide the symptom without repairing the cause, detect that in `objection`. If the change would
   weaken the scenario's `requirements`, its module in incidents/invariants/ or one of its `faults` must expose it, so
   add it to the mistakes in tests/incidents/test_faults.py.
4. Add its repair to tests/incidents/repairs.py, and its evidence to test_causes.py, which tries every repair on it.
"""
