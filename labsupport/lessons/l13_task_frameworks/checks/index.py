"""Check exercise 13.3: an inverted index built with Spark must be correct and must shuffle little data.

Spark runs in local mode inside the learner's process, so the code is sandboxed like any other answer. The sizes of the
shuffles and of the results sent to the driver are read from Spark's event log.
"""

from __future__ import annotations

import dataclasses
import functools
import json
import os
import pathlib
import re
import traceback
from collections import Counter
from typing import TYPE_CHECKING, Any

from labsupport.checks.run import situation
from labsupport.checks.stage import Stage
from labsupport.errors import ServiceError
from labsupport.observe.child import ChildEnded, Tell, own_work, reports
from labsupport.observe.child.failures import display_name
from labsupport.observe.child.recording import relay
from labsupport.observe.child.reporting import learner_frames, user_frames
from labsupport.observe.child.returned import quote
from labsupport.observe.wiretap.events import Caption, WireEvent
from labsupport.processes import orphans
from labsupport.services.spark import LOGGING, SESSION, Spark, java_settings, launch_driver, variables

if TYPE_CHECKING:
    from pyspark import SparkContext

EXAMPLE_LINES = [("p1", "a rose"), ("p2", "a rose"), ("p2", "rose")]
EXAMPLE_WORDS = ["a", "rose"]
EXAMPLE, MIXED, SKEWED = range(3)  # These are the numbers of the datasets.
TOP_K = (1, 3, 4)  # The index of each dataset keeps this many pages per word.
PARTS = (1, 4, 8)  # Each dataset has this many partitions.
RARE = ["ant", "bee", "cat", "other"]
COMMON = ["and", "but", "not", "or", "so"]
SPREAD = "hub"
ALONE = "yet"
VARIANT = "Yet,"  # Only spaces separate words, so this is another word.
EVERYWHERE = "the"  # This word is deliberately a substring of "other".
SPARK_TIMEOUT_S = 600.0  # Spark can take minutes to start on a busy machine.
TASK_OVERHEAD_BYTES = 5_000  # Every task sends about this much status information to the driver.
MAX_BYTES = 75_000  # One task may read this much, and the driver may receive this much in total.
SETTINGS = SESSION | {
    "spark.master": "local[2]",
    "spark.app.name": "check",
    "spark.driver.memory": "256m",
    "spark.testing.reservedMemory": "67108864",  # Spark needs this to start with so little memory.
    "spark.network.timeout": "600s",  # No process crashes here, but the machine may be busy.
    "spark.eventLog.enabled": "true",
    "spark.eventLog.rolling.enabled": "false",
    "spark.eventLog.compress": "false",
    "spark.shuffle.compress": "false",  # Compression would hide the size of the data.
    "spark.sql.adaptive.enabled": "false",  # It would merge small partitions into a single task.
    "spark.sql.shuffle.partitions": "16",
    "spark.python.daemon.module": f"{__package__}.spark_daemon",
}
JAVA_FRAME = "\n\tat "
PYTHON_FRAME = re.compile(r'^  File "(.*)", line (\d+), in (.*)', re.M)
PYTHON_ERROR = re.compile(r"^(?:[\w<>]+\.)*(\w+):? ?(.*)", re.M | re.S)


@dataclasses.dataclass
class IndexResult:
    """The outcome of calling the learner's function on one dataset.

    Attributes:
        text: The returned object as a card quotes it or, if that is an RDD, its contents.
        has_run: Whether the function ran a Spark job itself.
        entries: The contents of the returned RDD, or None if it is not an RDD.
        entry_texts: Each of those entries as a card quotes it.
        input_tasks: The number of tasks that read the input.
        shuffle_bytes: The shuffle data that all tasks read together.
        max_task_bytes: The most shuffle data that a single task read.
        driver_bytes: The size of the results that the driver received.
        actions: That size by action, under Spark's name for it, such as "collect at index.py:12".
    """

    text: str
    has_run: bool
    entries: Any
    entry_texts: list[str]
    input_tasks: int = 0
    shuffle_bytes: int = 0
    max_task_bytes: int = 0
    driver_bytes: int = 0
    actions: dict[str, int] = dataclasses.field(default_factory=dict)


def start_context(java: str, directory: pathlib.Path) -> SparkContext:
    """Start a local Spark, also as the user without a name and a home that the grader uses if it cannot isolate.

    Raises:
        ServiceError: Spark does not start, which is not the fault of the answer.
    """
    from py4j.protocol import Py4JError
    from pyspark import SparkConf, SparkContext

    (directory / "log4j2.properties").write_text(LOGGING.replace("LEVEL", "off"))
    os.environ.update(variables(java, directory), SPARK_CONF_DIR=str(directory), PYTHONPATH=orphans.python_path())
    settings = {**SETTINGS, **java_settings(directory), "spark.eventLog.dir": directory.as_uri()}
    settings["spark.driver.extraJavaOptions"] += f' -Duser.home="{directory}"'
    with own_work():
        launch_driver(settings, directory / "log")
        jvm: Any = SparkContext._jvm
    try:
        users = jvm.org.apache.hadoop.security.UserGroupInformation
        users.setLoginUser(users.createRemoteUser("answer"))
        return SparkContext(conf=SparkConf().setAll(list(settings.items())))
    except Py4JError as error:
        raise ServiceError("Spark did not start.", cause=str(error).partition(JAVA_FRAME)[0]) from error


def run_index(given: Any, tell: Tell, java: str, cases: list[list[list[str]]]) -> list[dict[str, Any]]:
    """Run the learner's function on each dataset in the child process, and return the fields of each `IndexResult`."""
    from py4j.protocol import Py4JJavaError
    from pyspark.errors import PythonException

    here = pathlib.Path.cwd()
    try:
        with relay.from_descendants(tell._recorder, here):
            results = build_indexes(given, tell, start_context(java, here), cases)
    except (Py4JJavaError, PythonException) as error:
        tell.send(task_failure(error))  # The check uses the first failure that a child reports.
        raise
    (log,) = here.glob("local-*")
    add_metrics(results, log.read_text().splitlines())
    return [vars(result) for result in results]


def build_indexes(given: Any, tell: Tell, context: SparkContext, cases: list[list[list[str]]]) -> list[IndexResult]:
    """Index each dataset, and stop Spark so that it completes its event log."""
    from pyspark import RDD

    results = []
    for number, lines in enumerate(cases):
        context.setJobGroup(str(number), "")
        index = given.index(context.parallelize([tuple(line) for line in lines], PARTS[number]), TOP_K[number])
        has_run = bool(context.statusTracker().getJobIdsForGroup(str(number)))
        if isinstance(index, RDD):
            collected = index.collect()
            entries = json.loads(json.dumps(collected, default=quote))
            results.append(IndexResult(quote(collected), has_run, entries, list(map(quote, collected))))
        else:
            results.append(IndexResult(quote(index), has_run, entries=None, entry_texts=[]))
        if number == EXAMPLE:
            tell("example", result=vars(results[EXAMPLE]))
    context.stop()
    return results


def task_failure(error: Exception) -> reports.Failed:
    """Return the Python exception that made a Spark job fail, or else Spark's own error without its Java stack."""
    text = str(error).partition(JAVA_FRAME)[0].partition(" SQLSTATE: ")[0].strip()
    _, is_python, stack = text.rpartition("Traceback (most recent call last):\n")
    raised = PYTHON_ERROR.search(stack)
    if not (is_python and raised):
        return reports.Failed(type(error).__name__, text, learner_frames(error))
    frames = [traceback.FrameSummary(file, int(line), name) for file, line, name in PYTHON_FRAME.findall(stack)]
    return reports.Failed(raised[1], raised[2], [*learner_frames(error), *user_frames(traceback.StackSummary(frames))])


def add_metrics(results: list[IndexResult], log: list[str]) -> None:
    """Fill in the task counts and data sizes from Spark's event log. A job's group ID is the index of its dataset."""
    result_of_stage = {}
    name_of_stage = {}
    for event in map(json.loads, log):
        if event["Event"] == "SparkListenerStageSubmitted":
            stage = event["Stage Info"]
            result = results[int(event["Properties"]["spark.jobGroup.id"])]
            result_of_stage[stage["Stage ID"]] = result
            name_of_stage[stage["Stage ID"]] = _action_name(stage["Stage Name"])
            if not stage["Parent IDs"]:
                result.input_tasks = max(result.input_tasks, stage["Number of Tasks"])
        elif event["Event"] == "SparkListenerTaskEnd" and "Task Metrics" in event:
            result = result_of_stage[event["Stage ID"]]
            metrics = event["Task Metrics"]
            read = sum(metrics["Shuffle Read Metrics"][f"{where} Bytes Read"] for where in ("Local", "Remote"))
            result.shuffle_bytes += read
            result.max_task_bytes = max(result.max_task_bytes, read)
            if size := max(0, metrics["Result Size"] - TASK_OVERHEAD_BYTES):
                name = name_of_stage[event["Stage ID"]]
                result.actions[name] = result.actions.get(name, 0) + size
                result.driver_bytes += size


def _action_name(stage_name: str) -> str:
    """Shorten a stage's name, such as "collect at /tmp/answer.py:12", for a verdict."""
    action, _, place = stage_name.partition(" at ")
    file, _, line = place.rpartition(":")
    return "the check's own collect" if file == __file__ else f"{action} at {display_name(file)}:{line}"


def _lists_example_pages(entry: object) -> bool:
    """Return whether an entry pairs a word with some of the example's pages, each of which contains both words."""
    match entry:
        case [str(), [_, *_] as pages]:
            return all(page in ("p1", "p2") for page in pages)
    return False


class Indexes(Stage):
    """Index the example and two generated datasets once, and examine the results in the test cases."""

    passed = "the index was correct, and only combined counts and top pages were shuffled"
    lists_processes = True  # Spark looks its Python workers up in /proc.

    def begin(self) -> None:
        draw = self.run.random
        pages = [(f"page-{number:04}", f"{EVERYWHERE} {draw.choice(RARE)}") for number in range(6000)]
        self.cases = [EXAMPLE_LINES, [line for part in range(PARTS[MIXED]) for line in self.part(part)], pages]
        self.transfers: list[WireEvent | None] = []
        Spark.fetch()
        for lines, parts, top_k in zip(self.cases, PARTS, TOP_K, strict=True):
            partitions = "one partition" if parts == 1 else f"{parts} partitions"
            self.wire.show(f"check: calls index with {len(lines):,} lines in {partitions}, and k={top_k}")
        self.child = self.launch("Spark", run_index, java=Spark.find_java().path, cases=self.cases)

    @functools.cached_property
    def example(self) -> IndexResult:
        """Return the result of the example, even if the answer raised an exception on a later dataset."""
        try:
            return self.results[EXAMPLE]
        except ChildEnded:
            if reported := self.child.heard("example"):
                return IndexResult(**reported[0]["result"])
            raise

    @functools.cached_property
    def results(self) -> list[IndexResult]:
        """Wait for the child process, and return the result for each dataset."""
        try:
            reported = self.child.result(SPARK_TIMEOUT_S, what="Spark to build the index")
        except ChildEnded:
            if (failure := self.child.failure) and failure.kind == ServiceError.__name__:
                self.run.unknown(failure.message)
            raise
        results = [IndexResult(**fields) for fields in reported]
        self.transfers = list(map(self._show_largest_transfer, results))
        return results

    def _show_largest_transfer(self, result: IndexResult) -> WireEvent | None:
        if not result.actions:
            return None
        name = max(result.actions, key=result.actions.__getitem__)
        text = f"the results of {name}: {result.actions[name]:,} bytes, according to Spark's event log"
        return self.wire.show_message("Spark", "executors", Caption("results", text), sent=False)

    def part(self, part: int) -> list[tuple[str, str]]:
        """Return the lines of one partition: short pages, pieces of long pages, and pages with the word `SPREAD`.

        For that word, three pages in each partition rank above page-all, although page-all has the highest total.
        """
        draw = self.run.random
        whole = [(f"page-{part}{letter}", " ".join(draw.choices(RARE, k=6))) for letter in "abb"]
        long = [(f"page-{number}", " ".join(draw.choices(COMMON, k=2000))) for number in range(8)]
        return [
            *whole,
            whole[0],  # A page may contain the same line twice.
            *long,
            *((f"page-{part}{letter}", " ".join([SPREAD] * 3)) for letter in "cde"),
            ("page-all", " ".join([SPREAD, SPREAD, ALONE, VARIANT])),
        ]

    @situation("the example's words are indexed", requirement=1)
    def example_is_indexed(self) -> None:
        result = self.example
        self.must(
            result.entries is not None,
            misconception="",
            sentence=f"index() returned {result.text} instead of an RDD",
            expected="an RDD",
            at=" from index()",
        )
        empty = not result.entries and result.has_run
        self.must(
            not empty,
            misconception="changes_a_copy",
            sentence="index() ran a Spark job but returned an empty RDD",
            expected="one entry per word",
            at=" from index()",
        )
        words = [entry[0] for entry in result.entries if _lists_example_pages(entry)]
        self.must(
            len(words) == len(result.entries) and sorted(words) == EXAMPLE_WORDS,
            misconception="",
            sentence="the example's index does not have exactly one pair (word, list of pages) for each word",
            expected="two pairs, such as ('a', ['p1']) and ('rose', ['p2'])",
            got=result.text,
            at=" from index()",
        )

    @situation("the example's pages are ranked", requirement=2)
    def example_is_ranked(self) -> None:
        self.must_be_right(EXAMPLE, EXAMPLE_WORDS)

    @situation("each page is in a single partition", requirement=1)
    def pages_in_one_partition(self) -> None:
        self.must_be_right(MIXED, RARE)

    @situation("a page's lines are spread over several partitions", requirement=2)
    def pages_across_partitions(self) -> None:
        self.must_be_right(MIXED, [SPREAD], misconception="chooses_too_early")
        self.must_be_right(MIXED, [ALONE, VARIANT, *COMMON])
        extra = len(self.results[MIXED].entries) - len([*RARE, SPREAD, ALONE, VARIANT, *COMMON])
        self.must(
            not extra,
            misconception="",
            sentence=f"the number of index entries exceeds the number of words by {extra}",
            expected="one entry per word",
            at=" from index()",
            requirement=1,
        )

    @situation("long pages repeat a few words many times", requirement=3)
    def repeated_words(self) -> None:
        result = self.results[MIXED]
        self.must(
            result.input_tasks >= PARTS[MIXED],
            misconception="",
            sentence=f"the input has {PARTS[MIXED]} partitions, but it was processed by fewer tasks",
            expected=f"{PARTS[MIXED]} tasks",
            got=result.input_tasks,
            at=" from index()",
        )
        context = "to index 12 distinct words,"
        self.must_be_small(
            result.driver_bytes,
            misconception="collects_everything",
            what=f"{context} the driver received",
            at=self.transfers[MIXED],
        )
        self.must_be_small(result.shuffle_bytes, misconception="sends_every_word", what=f"{context} Spark shuffled")

    @situation("one word occurs on every page", requirement=5)
    def skewed_word(self) -> None:
        self.must_be_right(SKEWED, [EVERYWHERE, *RARE])
        result = self.results[SKEWED]
        context = "with a word that occurs on 6,000 pages,"
        self.must_be_small(
            result.driver_bytes,
            misconception="collects_everything",
            what=f"{context} the driver received",
            at=self.transfers[SKEWED],
        )
        self.must_be_small(
            result.max_task_bytes, misconception="one_process_gets_a_common_word", what=f"{context} one task read"
        )

    # ---------------------------------------------------------------- helpers

    def must_be_right(self, number: int, words: list[str], misconception: str = "") -> None:
        """Require the correct top pages for these words in the index of dataset `number`."""
        result = self.example if number == EXAMPLE else self.results[number]
        entries = result.entries or []
        for word in words:
            counts = Counter({page: 0 for page, _ in self.cases[number]})
            for page, text in self.cases[number]:
                counts[page] += text.split().count(word)
            ranked = sorted((-count, page) for page, count in counts.items() if count)
            wanted = [page for _, page in ranked[: TOP_K[number]]]
            places = [place for place, entry in enumerate(entries) if isinstance(entry, list) and entry[:1] == [word]]
            got = [entries[place][1:] for place in places]
            evidence = [f"occurrences of {word!r} on {page}: {-count}" for count, page in ranked[: TOP_K[number] + 2]]
            lacks_best_page = wanted[0] not in str(got)
            self.must(
                got == [[wanted]],
                misconception={misconception: lacks_best_page},
                sentence=f"the index entry for {word!r} is wrong",
                expected=(word, wanted),
                got=", ".join(result.entry_texts[place] for place in places[:3]) or "no entry",
                evidence=evidence,
                at=" from index()",
                requirement=2 if len(got) == 1 else 1,
            )

    def must_be_small(self, size: int, misconception: str, what: str, at: WireEvent | None = None) -> None:
        """Require that an amount of data, in bytes, is within the exercise's limit."""
        sentence = f"{what} {size:,} bytes; the limit is {MAX_BYTES:,}"
        self.must(
            size <= MAX_BYTES,
            misconception=misconception,
            sentence=sentence,
            expected=f"at most {MAX_BYTES:,} bytes",
            got=f"{size:,} bytes",
            at=at,
        )

    def facts(self) -> list[str]:
        if not self.transfers:  # The answer raised an exception, so there are no metrics.
            return []
        datasets = zip(("long and short pages", "6,000 short pages"), self.results[MIXED:], strict=True)
        return [
            f"{name}: {result.shuffle_bytes:,} bytes shuffled, at most {result.max_task_bytes:,} per task"
            for name, result in datasets
        ]
