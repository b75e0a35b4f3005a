from labsupport import *  # noqa: F403
from labsupport.checks.exercise import Exercise as Exercise
from labsupport.checks.exercise import Lesson as Lesson
from labsupport.checks.exercise import Requirement as Requirement
from labsupport.checks.exercise import as_milestones as as_milestones
from labsupport.checks.inputs import Inputs as Inputs
from labsupport.checks.rabbitmq import Queues as Queues
from labsupport.checks.run import Run as Run
from labsupport.checks.run import production_case as production_case
from labsupport.checks.run import situation as situation
from labsupport.checks.scripted import ScriptedTrial as ScriptedTrial
from labsupport.checks.stage import Stage as Stage
from labsupport.checks.stage import starts_lane as starts_lane
from labsupport.checks.staircase import StagePlan as StagePlan
from labsupport.checks.trial import Trial as Trial
from labsupport.checks.weighted import weight as weight
from labsupport.observe.child import Child as Child
from labsupport.observe.wiretap import Stop as Stop
from labsupport.observe.wiretap import WireEvent as WireEvent
from labsupport.observe.wiretap import Wiretap as Wiretap
from labsupport.sim.scripted import BrokenInvariant as BrokenInvariant
from labsupport.sim.scripted import Interference as Interference
from labsupport.sim.scripted import Observer as Observer
from labsupport.sim.scripted import Packet as Packet
from labsupport.sim.scripted import ScriptedWorld as ScriptedWorld
from labsupport.sim.scripted import StandIn as StandIn
from labsupport.sim.scripted_faults import Action as Action
from labsupport.sim.scripted_faults import FaultInjector as FaultInjector
from labsupport.sim.scripted_faults import generate as generate
from labsupport.sim.scripted_faults import shrink as shrink

NAMES_BY_MODULE: dict[str, str]
