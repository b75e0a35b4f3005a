"""Read and choose the short faulty programs that a paper asks learners to diagnose.

Each file in solutions/paper/ has a correct program and some mistakes, and a problem is that program with one mistake.
The programs nearly solve their exercises, so they lie outside the package, and `practice` does not offer them.
"""

from __future__ import annotations

import dataclasses
import re
from collections.abc import Mapping, Sequence

import tomlkit.exceptions

from labsupport import locations
from labsupport.errors import LearnerError, SetupError
from labsupport.problems.dice import Dice

FOLDER = locations.COURSE / "solutions" / "paper"
# Each family has a title and the names of its files. A family stays within one lesson, because terms omit lessons.
FAMILIES = {
    "faulty-rpc": ("Remote procedure calls", ("bank", "teller", "shop")),
    "faulty-nats": ("Publish-subscribe with NATS", ("subscriber", "billing")),
    "faulty-kafka": ("Publish-subscribe with Kafka", ("producer", "consumer")),
    "faulty-rabbitmq": ("Publish-subscribe with RabbitMQ", ("publisher",)),
    "faulty-key-value": ("Key-value stores", ("lock", "seats")),
    "faulty-election": ("Leader election", ("lease",)),
    "faulty-queue": ("Work queues", ("worker",)),
    "faulty-outbox": ("An order system", ("outbox",)),
}


@dataclasses.dataclass(frozen=True, kw_only=True)
class Requirement:
    """A printed requirement, which states the purpose of some numbered `items` of the exercise without their method."""

    text: str
    items: Sequence[int]


@dataclasses.dataclass(frozen=True, kw_only=True)
class Mistake:
    """A change that breaks a correct program, with its key.

    Attributes:
        misconception: The check's diagnosis, which is also the name of the stored wrong answer with this mistake.
        right, wrong: Lines of the correct program, and the lines that replace them.
        breaks: The number of the printed requirement that no longer holds.
        alternative: Tells the marker when another requirement is correct too.
        fault, effect, repair: What exposes the mistake, what then goes wrong, and how to prevent it.
    """

    misconception: str
    right: str
    wrong: str
    breaks: int
    alternative: str = ""
    fault: str
    effect: str
    repair: str


@dataclasses.dataclass(frozen=True, kw_only=True)
class FaultyProgram:
    """A problem that shows a program with one mistake.

    Attributes:
        title: The family's title.
        exercise, stages: The exercise whose check judges the program, and how many stages the correct one passes.
        given: What a reader must know about the calls and the possible faults. It is the same for every mistake.
        calls: A further sentence for each name that only some versions of the program use.
        requirements: The printed requirements.
        unprinted: The imports and helpers that the check needs besides the program.
        program: The correct program.
        mistake: The mistake in the printed program.
    """

    title: str
    exercise: str
    stages: int
    given: str
    calls: Mapping[str, str] = dataclasses.field(default_factory=dict)
    requirements: Sequence[Requirement]
    unprinted: str
    program: str
    mistake: Mistake

    @property
    def printed(self) -> str:
        """The program with its mistake."""
        return self.program.replace(self.mistake.right, self.mistake.wrong)

    @property
    def statement(self) -> str:
        """The text above the program. It describes no unused call, because that would point to the repair."""
        names = re.findall(r"\w+", self.printed)
        return " ".join([self.given, *(sentence for name, sentence in self.calls.items() if name in names)])


def choose(family: str, seed: int, earlier: int) -> FaultyProgram:
    """Return a family's problem for a paper that already has `earlier` problems of that family.

    A paper never shows a program twice, because each version would reveal the repair of the other.
    """
    title, names = FAMILIES[family]
    if not FOLDER.is_dir():
        raise LearnerError(
            f"This copy of the course has no programs for {family}.",
            cause="they nearly solve the exercises, so the learners' edition and the installed package omit them",
            do="run the command in a clone that has solutions/, or leave out the families that start with faulty-",
        )
    if earlier >= len(names):
        raise LearnerError(
            f"--families names {family} too often.",
            cause="a program would appear twice, and each version would reveal the repair of the other",
            do=f"ask for at most {len(names)} of this family",
        )
    name = Dice(f"{family}/{seed}").shuffled(names)[earlier]
    return Dice(f"{name}/{seed}").choice(read(name, title))


def read(name: str, title: str) -> list[FaultyProgram]:
    """Return one problem for each mistake in a program's file."""
    path = FOLDER / f"{name}.toml"
    try:
        fields = tomlkit.parse(path.read_text("utf-8-sig")).unwrap()
        fields["requirements"] = [Requirement(**table) for table in fields["requirements"]]
        mistakes = [Mistake(**table) for table in fields.pop("mistakes")]
        for mistake in mistakes:
            if fields["program"].count(mistake.right) != 1:
                raise ValueError(f"the program must contain the right lines of {mistake.misconception} exactly once")
            if not 1 <= mistake.breaks <= len(fields["requirements"]):
                raise ValueError(f"there is no requirement {mistake.breaks} for {mistake.misconception} to break")
        return [FaultyProgram(title=title, mistake=mistake, **fields) for mistake in mistakes]
    except (OSError, ValueError, KeyError, TypeError, tomlkit.exceptions.TOMLKitError) as error:
        cause = f"{error} is missing" if isinstance(error, KeyError) else str(error)
        raise SetupError(f"{path} cannot be used.", cause=cause, do="correct or restore that file") from error
