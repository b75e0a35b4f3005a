"""An example of an exercise in two stages: ship every order from a Redis stream, and then survive a crash.

To use it, copy this folder into your own lessons/lab_checks/, and create solutions/51_shipping.ipynb with three cells:

1. ``from labsupport import check``
2. The function in ../ship_orders.py, with the solution's markers around its body. Tag this cell "exercise".
3. ``check("51.1", ship_orders)``. Tag this cell "check".

The second stage lists no cases, so it gets the remaining ones. It extends requirement 1, so that requirement has a
second part with ``stage=2``. A failure in stage 2 quotes that part, and an earlier failure never does. If only some of
a stage's assertions test a new part, give the part a name in `known_as`, and cite that name in them.

A `StagePlan` can have its own help: a `question` that says where to look, a `passage` to which that question links, and
a `hint` with the remedy. A learner sees only the help of the current stage, followed by any `hints` of the exercise.
"""

from labsupport.authoring import Exercise, Lesson, Requirement, StagePlan

SHIPPING = Exercise(
    id="51.1",
    title="Shipping worker",
    points=4,
    takes=("ship_orders",),
    checked_by="labsupport.lessons.l51_shipping.shipping:ShippingCheck",
    stages={"Ship an order": StagePlan("basics", ["no failures"]), "Survive a crash": StagePlan("idea")},
    requirements=(
        Requirement(1, "Ship every order."),
        Requirement(2, "Acknowledge every entry."),
        Requirement(1, "Ship it even after a crash.", stage=2),
    ),
    misconceptions={
        "acks_too_early": "The entry was acknowledged before the write, so the crash lost it. Acknowledge it last.",
        "ignores_pending": "The restarted worker read only new entries. Read its unacknowledged entries first.",
    },
)
LESSON = Lesson(title="Shipping orders", notebook="51_shipping", exercises=(SHIPPING,))
