"""Lesson 13, Task frameworks: an idempotent Celery task, a MapReduce coordinator and an inverted index in Spark."""

from labsupport.checks.exercise import Exercise, Lesson, Requirement
from labsupport.checks.staircase import StagePlan

LESSON = Lesson(
    title="Task frameworks: Celery, MapReduce and Spark",
    notebook="13_task_frameworks",
    exercises=(
        Exercise(
            id="13.1",
            title="An idempotent Celery task",
            points=4,
            takes=("application",),
            checked_by="labsupport.lessons.l13_task_frameworks.checks.booking:Invoices",
            requirements=(
                Requirement(
                    1,
                    "The task is named `book`, with no module prefix. It takes only the invoice ID, and updates "
                    "`amounts` and `total`.",
                ),
                Requirement(
                    2,
                    "No invoice is lost if a child process crashes, unless it has used up its attempts.",
                    ["acks_late_alone"],
                    known_as=["no job is lost"],
                    stage=4,
                ),
                Requirement(
                    2,
                    "No invoice is lost if the whole worker crashes.",
                    ["acks_early"],
                    known_as=["no job is lost", "each job is applied and then acknowledged"],
                ),
                Requirement(
                    3,
                    "Each invoice is counted once, even if its task is redelivered, is sent again an hour later with "
                    "a new task ID, or runs on two workers at the same time.",
                    ["not_idempotent", "mark_and_effect_in_two_steps", "knows_the_task_only", "checks_then_acts"],
                    known_as=["each job is applied once"],
                ),
                Requirement(
                    4,
                    "`total` stays correct when several workers process different invoices concurrently.",
                    ["reads_then_writes"],
                ),
                Requirement(
                    5,
                    "After a child process crashes, the invoice is read again within three seconds.",
                    ["waits_for_minutes"],
                ),
                Requirement(6, "Each invoice gets at least three attempts.", ["gives_up_too_soon"]),
                Requirement(
                    6,
                    "An invoice that crashes its process every time gets at most ten attempts.",
                    ["tries_for_ever"],
                    known_as=["the attempts are limited"],
                    stage=5,
                ),
            ),
            stages={
                "Record an invoice": StagePlan(
                    "basics",
                    ["the example's invoices are recorded", "one invoice is processed without faults"],
                    requirements=[1],
                    question="Compare your task with `add` in the lesson's `tasks.py`. The worker's log listed that "
                    "one as `tasks.add`: would a message for plain `book` find a task that is declared in the same "
                    'way? `book("A")` receives no amount, so where does the 30 come from?',
                    passage="Running tasks with Celery",
                    hint='Define book(invoice) under @app.task(name="book"). It calls read, and then updates the '
                    "ledger with store.hset and store.incrby.",
                ),
                "Survive a worker crash": StagePlan(
                    "idea",
                    ["the whole worker is killed while it reads an invoice"],
                    requirements=[2],
                    question='The worker is killed during `read("A")`. Does RabbitMQ still hold that message? Which '
                    "tasks in `slow_tasks.py` survived “worker killed”, and what do they have in common?",
                    passage="Crashes and late acknowledgement",
                    hint="Give the task the option acks_late=True, so that Celery acknowledges its message only after "
                    "the task has finished.",
                ),
                "Count it once": StagePlan(
                    "idea",
                    [
                        "the whole worker is killed after a write, before its acknowledgement arrives",
                        "the whole worker is killed between two Redis commands",
                        "an invoice is sent twice",
                        "two workers process different invoices concurrently",
                        "two workers process the same invoice concurrently",
                    ],
                    requirements=[3, 4],
                    question='`book("A")` adds 30, and is then delivered again: what in the ledger shows that A has '
                    "been counted? Two workers could both look there before either writes. How did `SELL_TICKET` in "
                    "lesson 12 close that gap?",
                    passage="Crashes and late acknowledgement",
                    hint="Replace both writes with one Lua script, which you run with store.eval as in lesson 12. It "
                    "makes them only if HEXISTS, which tests whether a hash has a field, returns 0 for the invoice.",
                ),
                "Survive a child crash": StagePlan(
                    "idea",
                    ["the child process is killed twice while it reads an invoice"],
                    requirements=[2, 5, 6],
                    question='Only the child is killed during `read("A")`, and the main process then acknowledges '
                    "the message. Which tasks in `slow_tasks.py` still finished after “child killed”? How do they "
                    "differ from yours?",
                    passage="Crashes and late acknowledgement",
                    hint="Keep acks_late, and add either reject_on_worker_lost=True, or retry_on_worker_lost=True "
                    "with a default_retry_delay of well under three seconds.",
                    weight=2,
                ),
                "Limit the attempts": StagePlan(
                    "hardening",
                    ["an invoice crashes every process that reads it"],
                    requirements=[6],
                    question="Invoice A has just crashed its tenth process. Does Celery know that this was the tenth? "
                    "Would `late_ack_requeue` or `late_ack_retry` from the lesson ever give up on it?",
                    passage="Crashes and late acknowledgement",
                    hint="Celery counts retries, but it does not count requeued messages. Use retry_on_worker_lost "
                    "instead of reject_on_worker_lost, with a short default_retry_delay and a max_retries from 2 to 9.",
                ),
            },
            misconceptions={
                "acks_early": "Your task was acknowledged before it ran, which is Celery's default. The broker had "
                "therefore deleted the message when the worker crashed, and the invoice was lost. Set acks_late=True "
                "on the task.",
                "acks_late_alone": "Your task did not run again after its child process crashed. Even with acks_late, "
                "the worker's main process acknowledges such a task as failed. Set retry_on_worker_lost=True, so that "
                "Celery retries it.",
                "waits_for_minutes": "Your task was still waiting for its retry several seconds after the crash. "
                "Celery waits for default_retry_delay before a retry, which is three minutes unless you change it. "
                "Set it to less than three seconds.",
                "gives_up_too_soon": "Your task was abandoned after its process had crashed twice. Crashes are often "
                "unrelated to the task, so this can drop valid invoices. Allow at least three attempts, which means "
                "that max_retries must be 2 or more.",
                "tries_for_ever": "Your task kept being retried although it crashed its process every time. Without a "
                "limit, one bad invoice crashes child processes forever. Use retry_on_worker_lost with a max_retries "
                "below 10, because reject_on_worker_lost alone does not count attempts.",
                "not_idempotent": "Your task counted an invoice twice when it was redelivered. With late "
                "acknowledgement, a worker can crash after updating the ledger but before acknowledging. The total may "
                "change only if the invoice is not yet in the ledger. If a Lua script tests that, compare the reply "
                "with 0 or 1, because Lua treats 0 as true.",
                "mark_and_effect_in_two_steps": "Your task recorded the invoice and updated the total in separate "
                "Redis commands. A crash between them leaves only one of the two writes, so the redelivered invoice is "
                "either skipped or counted twice. Make both writes in one Lua script, or between MULTI and EXEC. A "
                "pipeline that watches a key, as in transaction(), sends each command separately until you call its "
                "multi().",
                "knows_the_task_only": "Your task counted an invoice again when it arrived in a new task. A "
                "resubmitted invoice has a new task ID, so that ID cannot identify it as a duplicate. Deduplicate by "
                "the invoice ID.",
                "reads_then_writes": "Your task read the total, computed a new value and wrote it back. That write "
                "overwrote an update that another worker had made in the meantime. Let Redis do the addition with "
                "INCRBY.",
                "checks_then_acts": "Your task checked for the invoice in one request and recorded it in another. Two "
                "workers with the same invoice can both pass the check and then both count it. Put the check and the "
                "update into one Lua script. A transaction protects the check only if you WATCH the key before you "
                "read it.",
                "drops_after_an_error": "Your task was not retried after its connection to Redis broke. Celery "
                "removes a task that raises an exception from the queue, even with late acknowledgement, so the "
                "invoice is lost. List the temporary errors in autoretry_for, and turn on retry_backoff.",
            },
        ),
        Exercise(
            id="13.2",
            title="A MapReduce coordinator",
            points=4,
            takes=("Coordinator",),
            checked_by="labsupport.lessons.l13_task_frameworks.checks.coordinator:Coordinating",
            requirements=(
                Requirement(
                    1,
                    "When all reduce tasks have finished, reply to the client with the correct counts.",
                    ["takes_a_map_for_a_reduce", "done_when_handed_out"],
                    stage=3,
                ),
                Requirement(1, "Run one map task for each text.", known_as=["the texts are mapped"]),
                Requirement(
                    1,
                    "When all map tasks have finished, run one reduce task for each of the three partitions.",
                    ["reduces_too_early"],
                    known_as=["the partitions are reduced"],
                    stage=2,
                ),
                Requirement(2, "Treat an overdue task like an unassigned one.", ["never_reassigns"], stage=4),
                Requirement(
                    2,
                    "Run tasks in parallel. Whenever a worker sends `Free` and a task is unassigned, give that worker "
                    "one task.",
                    ["one_at_a_time"],
                ),
                Requirement(
                    3,
                    "A task is overdue when two seconds have passed since it was last assigned. Do not give it to a "
                    "different worker before then.",
                    ["gives_it_to_all"],
                ),
                Requirement(
                    4,
                    "Count each task's result exactly once. Accept the first result that arrives, even if the task is "
                    "overdue or has been reassigned.",
                    ["counts_twice"],
                ),
                Requirement(5, "Once the job is finished, respond to every `Free` with `Leave`.", stage=6),
                Requirement(5, "Never send `Leave` before the job is finished.", ["sends_workers_away"]),
            ),
            stages={
                "Map": StagePlan(
                    "basics",
                    ["the example's map tasks are assigned"],
                    requirements=[1, 2, 3, 5],
                    question="`self.unfinished` holds tasks 1 and 2, and w1 has just been sent task 1. Unlike in "
                    "`Trusting`, that task stays in the table until its result arrives. When w2 sends `Free`, how can "
                    "`on_free` tell that task 1 is taken?",
                    passage="The coordinator's protocol",
                    hint="In on_free, find a task in self.unfinished that has no deadline yet. Record a deadline two "
                    "seconds after ctx.now(), send the task to the worker, and return.",
                ),
                "Reduce": StagePlan(
                    "basics",
                    ["the example's reduce tasks are assigned"],
                    requirements=[1],
                    question='In the Example, one reduce task gets `[{"a": 2}, {"a": 1}]`. Where does each of those '
                    "dictionaries come from, and when is that list complete?",
                    passage="The coordinator's protocol",
                    hint="In on_done, store the result and remove its task. After the last map task, call start_step "
                    "with three lists, of which list i holds dictionary i of every result.",
                ),
                "Reply": StagePlan(
                    "basics",
                    [
                        "the example's words are counted",
                        "three workers run without faults",
                        "one worker is slower than the others",
                    ],
                    requirements=[1],
                    question="After the Example's last reduce task, `self.results` holds three dictionaries, but "
                    "`Counted` takes one. Can `rose` be in more than one of them? How can `on_done` tell this moment "
                    "from the end of the map step?",
                    passage="The coordinator's protocol",
                    hint="After the last reduce task, merge the three results into one dictionary, and reply to "
                    "self.request with Counted.",
                ),
                "Survive a crash": StagePlan(
                    "idea",
                    ["a worker crashes during a task"],
                    requirements=[2],
                    question="w2 receives task 2 at second 0, and crashes. At second 5, w1 sends `Free`. What does "
                    "`self.deadlines[2]` hold, and what should `on_free` conclude from it?",
                    passage="The coordinator's protocol",
                    hint="In on_free, also choose a task whose deadline has passed, and give it a new deadline.",
                ),
                "Ignore duplicates": StagePlan(
                    "idea",
                    [
                        "every message is duplicated",
                        "a straggler's result arrives after its task was reassigned",
                        "all workers are slow",
                        "messages are lost, and workers crash and restart",
                    ],
                    requirements=[4],
                    question="w1 and the slow w2 both send `Done` for task 2. What does your `on_done` do with the "
                    "second message? Which of your tables already shows that it is not the first?",
                    passage="The coordinator's protocol",
                    hint="In on_done, ignore a result whose task is no longer in self.unfinished.",
                ),
                "Finish cleanly": StagePlan(
                    "hardening",
                    [
                        "workers ask for tasks after the job has finished",
                        "all messages to the workers are lost for 18 seconds",
                    ],
                    requirements=[5],
                    question="Look at the last `Free` messages of the run. How far has the job got, and what do those "
                    "workers hear back?",
                    passage="The coordinator's protocol",
                    hint="Set self.job_finished when you reply to the client, and from then on answer each Free with "
                    "Leave. Until then, keep reassigning overdue tasks, however often they are lost.",
                ),
            },
            misconceptions={
                "gives_it_to_all": "Your coordinator gave a task to a second worker less than two seconds after its "
                "previous assignment. That duplicates work that is probably still in progress. Record the time of "
                "every assignment, including reassignments, and reassign a task only when it is overdue.",
                "one_at_a_time": "Your coordinator waited for each task to finish before it assigned the next one. "
                "The job then runs no faster than it would on a single worker. The tasks of one phase are "
                "independent, so give one to every idle worker.",
                "reduces_too_early": "Your coordinator started a reduce task before all map results had arrived. Each "
                "reduce task needs the output of every map task, so some words were not counted. Start the reduce "
                "phase only when every map task has finished, not when the last one has been assigned.",
                "takes_a_map_for_a_reduce": "Your coordinator reused the map tasks' IDs for the reduce tasks. A late "
                "or duplicate map result is then indistinguishable from a reduce result. Give every task an ID that "
                "is unique within the whole job.",
                "done_when_handed_out": "Your coordinator replied to the client while a task was still in progress, "
                "so that task's counts were missing. An assigned task is not yet a finished task. Reply only after "
                "you have received a result for every task.",
                "sends_workers_away": "Your coordinator sent Leave before the job was finished. Those workers stopped "
                "asking for tasks, although more work can appear when the job arrives, a phase starts or a task times "
                "out. If no task is available yet, ignore the Free message.",
                "never_reassigns": "Your coordinator assigned a task once, got no result, and did not reassign it in "
                "time. A crashed worker or a lost message produces no notification. Record when you assigned each "
                "task, in the map and the reduce phase alike, and reassign it if there is no result after two seconds. "
                "Timers take seconds, not milliseconds.",
                "counts_twice": "Your coordinator used more than one result for the same task. Messages can be "
                "duplicated, and a reassigned task can be completed by both of its workers. Use the first result of "
                "each task, and ignore any later ones.",
            },
        ),
        Exercise(
            id="13.3",
            title="An inverted index with Spark",
            points=3,
            takes=("index",),
            checked_by="labsupport.lessons.l13_task_frameworks.checks.index:Indexes",
            requirements=(
                Requirement(
                    1,
                    "Return an RDD with exactly one pair `(word, pages)` for each word, where `pages` is a list of "
                    "pages that contain it.",
                    ["changes_a_copy"],
                ),
                Requirement(
                    2,
                    "List the `k` pages on which the word occurs most often, or all its pages if there are fewer. Put "
                    "the page with the most occurrences first, and break ties alphabetically by page name.",
                    ["chooses_too_early"],
                ),
                Requirement(
                    3,
                    "Process the lines in their existing partitions. Do not collect them on the driver or merge them "
                    "into fewer partitions.",
                ),
                Requirement(4, "Do not shuffle one record for each occurrence of a word.", ["sends_every_word"]),
                Requirement(
                    5,
                    "Do not send all pages of a common word to one task.",
                    ["one_process_gets_a_common_word"],
                ),
                Requirement(
                    6,
                    "On the check's data, no task reads more than 75 kB of shuffle data, and the driver receives at "
                    "most 75 kB.",
                    ["collects_everything"],
                ),
            ),
            stages={
                "List the pages": StagePlan(
                    "basics",
                    ["the example's words are indexed"],
                    requirements=[1],
                    question='Which pairs should the single line `("p1", "a rose")` produce? Which transformation '
                    "turned one sentence into several words in the lesson, and which gathered all the amounts of one "
                    "shop?",
                    passage="Shuffles in Spark",
                    hint="Use flatMap to turn each line into (word, page) pairs. For now, groupByKey and "
                    "mapValues(list) can gather each word's pages.",
                ),
                "Rank them": StagePlan(
                    "idea",
                    [
                        "the example's pages are ranked",
                        "each page is in a single partition",
                        "a page's lines are spread over several partitions",
                    ],
                    requirements=[2],
                    question='After grouping, `rose` has the pages `["p1", "p2", "p2"]`. What does the supplied '
                    "`rank` need to know about each page, and how can you get that from this list?",
                    passage="Shuffles in Spark",
                    hint="Count each word's pages, for example with collections.Counter. Sort the (page, count) "
                    "pairs with key=rank, and keep the first k pages.",
                ),
                "Shuffle less": StagePlan(
                    "idea",
                    ["long pages repeat a few words many times"],
                    requirements=[3, 4, 6],
                    question="A page contains `rose` a thousand times. How many records cross the network for it, and "
                    "how do they differ from each other?",
                    passage="Shuffles in Spark",
                    hint="Emit ((word, page), 1), and count with reduceByKey(add). Only then make the word the key.",
                ),
                "Handle skew": StagePlan(
                    "idea",
                    ["one word occurs on every page"],
                    requirements=[5],
                    question="`rose` occurs on 10,000 pages, and `k` is 2. How many of its (page, count) pairs does "
                    "each partition send, and how many of those could win? How did the lesson's `two_largest` deal "
                    "with that?",
                    passage="Shuffles in Spark",
                    hint="Wrap each (page, count) in a list. Replace groupByKey with a reduceByKey whose function "
                    "merges two lists and keeps the best k entries. Drop the counts at the end.",
                ),
            },
            misconceptions={
                "changes_a_copy": "Your function ran a Spark job but returned an empty index. This usually means that "
                "the tasks updated their own copies of a variable, so the driver never saw the changes. Build the "
                "index with transformations, and return the resulting RDD.",
                "chooses_too_early": "Your index is missing the best page for a word whose occurrences are spread "
                "over several partitions. A page can rank low in every partition and still have the highest total. "
                "Finish counting each word per page before you select the top pages.",
                "collects_everything": "Your code sent a large amount of intermediate data to the driver. The driver "
                "is a single process and would run out of memory on a real dataset. Do both the counting and the "
                "ranking with RDD transformations instead of collecting the data.",
                "sends_every_word": "Your job shuffled far more data than the counts require. This happens when "
                "individual words or whole lines are shuffled before they are counted. Count with reduceByKey, which "
                "combines the counts within each partition first.",
                "one_process_gets_a_common_word": "Your job sent all pages of a common word to a single task. With "
                "real data, that task becomes a straggler or runs out of memory. Select the top pages with "
                "reduceByKey, so that each partition sends at most k pages per word.",
            },
        ),
    ),
)
