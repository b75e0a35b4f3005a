"""The check of exercise 13.3: an index that Spark makes, and how much of it travels.

Spark runs inside the learner's process, with eight parts and Python processes of its own, so the code is shut in as any
other. What each task has read, and what has come to the driver, is in the log that Spark writes of its events.
"""

from __future__ import annotations

import functools
import json
import os
import pathlib
from collections import Counter
from typing import Any

from labsupport.checks.answer import ChildEnded
from labsupport.checks.child import Tell
from labsupport.checks.run import situation
from labsupport.checks.stage import Stage
from labsupport.errors import ServiceError
from labsupport.services.spark import LOGGING, SESSION, Spark, java_settings, launch_driver, variables

BEST, PARTS = (3, 4), (4, 8)  # of each case: how many pages are wanted, and the parts of its lines
RARE, COMMON = ["ant", "bee", "cat", "other"], ["and", "but", "not", "or", "so"]
SPREAD, ALONE, EVERYWHERE = "hub", "yet", "the"  # the second is on one page only, the last stands in "other", too
SPARK_S = 600.0  # it starts in some seconds, and in minutes where many want the processor
ANSWER_BYTES = 5_000  # of each task, that say how it went
MOST_BYTES = 75_000  # that one task reads, or all together send to the driver
SETTINGS = SESSION | {
    "spark.master": "local[2]",
    "spark.app.name": "check",
    "spark.driver.memory": "256m",
    "spark.testing.reservedMemory": "67108864",  # it refuses to start with so little memory otherwise
    "spark.network.timeout": "600s",  # nobody dies here, and the machine may be busy
    "spark.eventLog.enabled": "true",
    "spark.eventLog.rolling.enabled": "false",
    "spark.eventLog.compress": "false",
    "spark.shuffle.compress": "false",  # the bytes that we count are those of the data
    "spark.sql.adaptive.enabled": "false",  # it would put small parts together, and then one task reads all
    "spark.sql.shuffle.partitions": "16",
}


def run_index(given: Any, tell: Tell, java: str, cases: list[list[list[str]]]) -> list[dict[str, Any]]:
    """In the child: what Spark and the learner's function make of the lines of each case, and what travels for it."""
    from pyspark import RDD, SparkConf, SparkContext

    here = pathlib.Path.cwd()
    (here / "log4j2.properties").write_text(LOGGING.replace("LEVEL", "off"))
    os.environ.update(variables(java, here), SPARK_CONF_DIR=str(here))
    settings = {**SETTINGS, **java_settings(here), "spark.eventLog.dir": here.as_uri()}
    launch_driver(settings, here / "log")
    context = SparkContext(conf=SparkConf().setAll(list(settings.items())))
    made = []
    for number, lines in enumerate(cases):
        context.setJobGroup(str(number), "")
        index = given.index(context.parallelize([tuple(line) for line in lines], PARTS[number]), BEST[number])
        has_run = bool(context.statusTracker().getJobIdsForGroup(str(number)))
        entries = json.loads(json.dumps(index.collect(), default=repr)) if isinstance(index, RDD) else None
        made.append({"kind": type(index).__name__, "has_run": has_run, "entries": entries})
    context.stop()
    (log,) = here.glob("local-*")
    return [one | sizes for one, sizes in zip(made, travelled(log.read_text().splitlines(), len(cases)), strict=True)]


def travelled(log: list[str], cases: int) -> list[dict[str, int]]:
    """For each case: how many tasks shared the lines, and the bytes that all tasks read, one task, and the driver."""
    found = [{"tasks": 0, "read": 0, "by_one": 0, "driver": 0} for _ in range(cases)]
    case_of = {}
    for event in map(json.loads, log):
        if event["Event"] == "SparkListenerStageSubmitted":
            stage, case = event["Stage Info"], found[int(event["Properties"]["spark.jobGroup.id"])]
            case_of[stage["Stage ID"]] = case
            if not stage["Parent IDs"]:
                case["tasks"] = max(case["tasks"], stage["Number of Tasks"])
        elif event["Event"] == "SparkListenerTaskEnd" and "Task Metrics" in event:
            case, metrics = case_of[event["Stage ID"]], event["Task Metrics"]
            read = sum(metrics["Shuffle Read Metrics"][f"{where} Bytes Read"] for where in ("Local", "Remote"))
            case["read"] += read
            case["by_one"] = max(case["by_one"], read)
            case["driver"] += max(0, metrics["Result Size"] - ANSWER_BYTES)
    return found


class Indexes(Stage):
    """Two cases are drawn at first, and the situations look at what Spark has made of them."""

    passed = "the index was right, and only sums and the best pages travelled"

    def begin(self) -> None:
        draw = self.run.random
        pages = [(f"page-{number:04}", f"{EVERYWHERE} {draw.choice(RARE)}") for number in range(6000)]
        self.cases = [[line for part in range(PARTS[0]) for line in self.part(part)], pages]
        Spark.fetch()
        self.child = self.launch("driver", run_index, java=Spark.find_java().path, cases=self.cases)

    @functools.cached_property
    def made(self) -> list[dict[str, Any]]:
        """For each case its index, and how much has travelled."""
        try:
            return self.child.result(SPARK_S, "Spark to make the index")
        except ChildEnded:
            if (failure := self.child.failure) and failure.kind == ServiceError.__name__:
                self.run.unknown(failure.message)
            raise

    def part(self, part: int) -> list[tuple[str, str]]:
        """Pages that are here as a whole, long ones of which a piece is in each part, and the spread word.

        Of the pages with that word each part has three that are better than page-all, which is the best of all.
        """
        draw = self.run.random
        whole = [(f"page-{part}{letter}", " ".join(draw.choices(RARE, k=6))) for letter in "abb"]
        long = [(f"page-{number}", " ".join(draw.choices(COMMON, k=2000))) for number in range(8)]
        return [
            *whole,
            whole[0],  # a page may say the same thing twice
            *long,
            *((f"page-{part}{letter}", " ".join([SPREAD] * 3)) for letter in "cde"),
            ("page-all", " ".join([SPREAD, SPREAD, ALONE])),
        ]

    @situation("pages that lie in one part")
    def whole(self) -> None:
        made = self.made[0]
        self.must(made["entries"] is not None, "", f"index returned no RDD, but this: {made['kind']}", "an RDD")
        empty = not made["entries"] and made["has_run"]
        self.must(not empty, "changes_a_copy", "Spark has gone through all lines, and the index is empty", "all words")
        self.must_be_right(0, RARE)

    @situation("pages whose lines lie in different parts")
    def spread(self) -> None:
        self.must_be_right(0, [SPREAD], "chooses_too_early")
        self.must_be_right(0, [ALONE, *COMMON])
        more = len(self.made[0]["entries"]) - len([*RARE, SPREAD, ALONE, *COMMON])
        self.must(not more, "", f"the index has {more} entries more than there are words", "one for each word")

    @situation("long pages of few words")
    def long(self) -> None:
        made, what = self.made[0], "64,000 words made an index of eleven"
        alone = f"{what}, and one process went through all of them"
        self.must(made["tasks"] >= PARTS[0], "", alone, f"{PARTS[0]} tasks", made["tasks"])
        self.must_be_little(made["driver"], "collects_everything", f"{what}, and the driver was sent")
        self.must_be_little(made["read"], "sends_every_word", f"{what}, and between the processes travelled")

    @situation("a word that is on every page")
    def common(self) -> None:
        self.must_be_right(1, [EVERYWHERE, *RARE])
        what = "6,000 pages have the same word, and"
        self.must_be_little(self.made[1]["driver"], "collects_everything", f"{what} the driver was sent")
        self.must_be_little(self.made[1]["by_one"], "one_process_gets_a_common_word", f"{what} one process had to take")

    # ---------------------------------------------------------------- what is right, and little

    def must_be_right(self, number: int, words: list[str], misconception: str = "") -> None:
        entries = self.made[number]["entries"]
        for word in words:
            counts = Counter({page: 0 for page, _ in self.cases[number]})
            for page, text in self.cases[number]:
                counts[page] += text.split().count(word)
            ranked = sorted((-count, page) for page, count in counts.items() if count)
            wanted = [page for _, page in ranked[: BEST[number]]]
            got = [entry[1:] for entry in entries if isinstance(entry, list) and entry[:1] == [word]]
            evidence = [f"{word!r} stands {-count} times on {page}" for count, page in ranked[: BEST[number] + 2]]
            what, shown = f"the index is wrong for {word!r}", [(word, *each) for each in got]
            name = "" if wanted[0] in str(got) else misconception  # which makes the best page vanish
            self.must(got == [[wanted]], name, what, (word, wanted), shown, *evidence)

    def must_be_little(self, size: int, misconception: str, what: str) -> None:
        self.must(size <= MOST_BYTES, misconception, f"{what} {size:,} bytes", f"less than {MOST_BYTES:,}", f"{size:,}")

    def facts(self) -> list[str]:
        told = zip(("pages long and short", "6,000 short pages"), self.made, strict=True)
        return [f"{what}: {one['read']:,} bytes travelled, {one['by_one']:,} of them to one task" for what, one in told]
