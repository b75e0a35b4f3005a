"""The exercises of lesson 08: a Redis lock, an etcd mirror, a Cassandra booking and a DynamoDB transfer."""

from labsupport.checks.exercise import Exercise, Lesson, Requirement
from labsupport.checks.staircase import StagePlan

LESSON = Lesson(
    title="Key-value stores in production: Redis, etcd, Cassandra and DynamoDB",
    notebook="08_stores",
    exercises=(
        Exercise(
            id="08.1",
            title="A lock with an ownership check",
            points=4,
            takes=("update",),
            checked_by="labsupport.lessons.l08_stores.checks.lock:LockCheck",
            stages={
                "Update the document": StagePlan(
                    "basics",
                    ["two processes update the document in turn"],
                    requirements=[1],
                    question="Which lines of `sell_ticket` handle the lock, and which would differ for a document? "
                    'What does `store.get("document")` return before the very first update, and can `change` work '
                    "with that?",
                    passage="Distributed locks and process pauses",
                    hint="Repeat `store.set` with `nx=True` until you have the lock. Then read the document, write "
                    "the changed one and delete the lock. `get` returns None for a missing key.",
                ),
                "Survive a crash": StagePlan(
                    "idea",
                    ["the lock holder is killed"],
                    requirements=[3],
                    question="Your process is killed right after it has set `lock`, so none of its later commands run. "
                    "What removes that key? Why would the same crash in `sell_ticket` block the others for only half a "
                    "second?",
                    passage="Distributed locks and process pauses",
                    hint="Pass `ttl_ms` as the `px` option of the command that sets the lock.",
                ),
                "Survive a pause": StagePlan(
                    "idea",
                    ["a former lock holder resumes while another process holds the lock"],
                    requirements=[4],
                    question="Ann pauses inside `change`, her lock expires, and Bob acquires it. Does the value in "
                    "`lock` show that it is no longer hers? She could pause again between a check and her write, so "
                    "how does `RELEASE_IF_OWNER` avoid such a gap?",
                    passage="Atomic scripts",
                    hint="Store a new UUID in the lock. Move the write and the release into one Lua script, which "
                    "first compares the lock with that UUID, as `RELEASE_IF_OWNER` does.",
                ),
                "Lose no change": StagePlan(
                    "idea",
                    [
                        "the lock expires and another process acquires it",
                        "the lock expires and another process on the same host acquires it",
                        "the lock expires and another process completes an update",
                        "the lock expires many times in a row",
                    ],
                    requirements=[5],
                    question='Redis refuses Ann\'s `"ann1;"` because she has lost the lock, and the document is now '
                    '`"bob2;"`. How can `update` learn of the refusal? Which of its steps must run again to arrive '
                    'at `"bob2;ann1;"`?',
                    passage="Atomic scripts",
                    hint="Let the script return whether it wrote. If it did not, start over: acquire the lock, read "
                    "the document again, and apply `change` to that text. Set no limit on these attempts.",
                ),
                "Keep trying": StagePlan(
                    "hardening",
                    ["another process holds the lock for several seconds"],
                    requirements=[2],
                    question="Bob holds the lock for several seconds. Can Ann's loop end before he releases it? How "
                    "long is her longest sleep?",
                    passage="Atomic scripts",
                    hint="Set no limit on the attempts, and keep the pause between them below a second.",
                ),
            },
            requirements=(
                Requirement(
                    1,
                    "Acquire a lock under the key `lock`. Then read the document, apply `change`, write the result "
                    "and release the lock before you return.",
                    ["keeps_the_lock"],
                ),
                Requirement(
                    2, "While another process holds the lock, keep trying to acquire it, at least once per second."
                ),
                Requirement(
                    3,
                    "The lock must expire within `ttl_ms`, wherever your process crashes.",
                    ["never_expires", "expires_in_a_second_step"],
                ),
                Requirement(
                    4,
                    "If your lock has expired, you must neither change the document nor release another process's "
                    "lock.",
                    [
                        "writes_without_its_lock",
                        "checks_then_writes",
                        "deletes_another_lock",
                        "takes_a_free_lock_for_its_own",
                    ],
                ),
                Requirement(
                    5,
                    "Even if it loses the lock, `update` must return with its change in the document exactly once.",
                    ["forgets_a_refused_change"],
                ),
            ),
            misconceptions={
                "never_expires": (
                    "Your code created the lock without a time to live. If the holder crashes, the lock is never "
                    "released and every other process waits forever. Pass `ttl_ms` as the `px` option when you set "
                    "the lock."
                ),
                "expires_in_a_second_step": (
                    "Your code created the lock with one command and set its time to live with another. If the "
                    "process crashes between the two, the lock never expires. Use a single `SET` command with both "
                    "the `nx` and `px` options."
                ),
                "keeps_the_lock": (
                    "Your function returned without releasing the lock. Other processes then have to wait until the "
                    "lock expires, although the work is finished. Delete the lock once the write is done, provided "
                    "that you still own it."
                ),
                "writes_without_its_lock": (
                    "Your code wrote the document after its lock had expired and another process had acquired it. "
                    "One of the two updates is then lost. Use one script that writes only if the lock still has your "
                    "token. The token must be unique, as a UUID is, and not only a process ID or a host name."
                ),
                "checks_then_writes": (
                    "Your code checked the lock and wrote the document in separate commands. The lock can expire "
                    "between the two, so the write can still overwrite another process's update. Perform the check "
                    "and the write atomically in one script."
                ),
                "deletes_another_lock": (
                    "Your code deleted the lock while another process held it. A third process could then acquire "
                    "the lock while the second is still working. Compare the lock's value and delete it in one "
                    "atomic script."
                ),
                "takes_a_free_lock_for_its_own": (
                    "Your code wrote the document although its lock had expired and the lock was free. Another "
                    "process had changed the document in the meantime, so your write erased that change. Write only "
                    "if the lock still holds your own value, and start over otherwise."
                ),
                "forgets_a_refused_change": (
                    "Your function returned although its change was not in the document. After losing the lock it "
                    "did not try again, so the caller's update was silently dropped. If the ownership check fails, "
                    "acquire the lock again and repeat the read and the change."
                ),
            },
        ),
        Exercise(
            id="08.2",
            title="Mirroring etcd with a watch",
            points=3,
            takes=("mirror",),
            checked_by="labsupport.lessons.l08_stores.checks.mirror:MirrorCheck",
            stages={
                "Read and watch": StagePlan(
                    "basics",
                    ["there are 5 apples, and then a client writes 4"],
                    requirements=[1, 2, 3],
                    question="The 5 apples were stored before `mirror` started, and the 4 afterward. Which of `read` "
                    "and `changes` reports each, and in what shape? Would your caller see anything if you assigned a "
                    "new dictionary to `table`?",
                    passage="etcd: revisions and watches",
                    hint="Copy the values from `read` into `table` with `update`. Then loop over `changes`, and "
                    "store each value.",
                ),
                "Miss no change": StagePlan(
                    "idea",
                    ["a key is written while the mirror starts", "keys are written and deleted"],
                    requirements=[2, 3],
                    question="Your `read` returns revision 4, and a client writes revision 5 before your watch begins. "
                    "Why did only the second of the lesson's two watches report such a write? And what does `table` "
                    'hold after your loop receives `(6, "stock/pears", None)`?',
                    passage="etcd: revisions and watches",
                    hint="Start the watch at the revision of the read plus one. Remove a key when its new value is "
                    "None.",
                ),
                "Reconnect": StagePlan(
                    "idea",
                    ["keys change while the connection is broken"],
                    requirements=[4],
                    question="`changes` raises `OSError`, and during the outage a client changes `stock/apples` and "
                    "deletes `stock/pears`. From which of your lines could `mirror` start again to learn about the "
                    "apples? Would the pears then still be in `table`?",
                    passage="etcd: revisions and watches",
                    hint="After an `OSError`, pause briefly and start again with the read. Remove the keys that the "
                    "new read lacks.",
                ),
                "Survive compaction": StagePlan(
                    "idea",
                    ["the history is compacted during an outage"],
                    requirements=[5],
                    question="Your `read` returns revision 4, and etcd compacts up to revision 7 before your watch "
                    "begins. Which exception does `changes` raise, and does your code handle it? Where else can you "
                    "still find the effect of revisions 5 and 6?",
                    passage="etcd: revisions and watches",
                    hint="Catch `Compacted` too, read again, and replace the table's contents with the result. That "
                    "read can also raise an `OSError`.",
                ),
                "Handle edge cases": StagePlan(
                    "hardening",
                    ["all keys are deleted during a long outage", "the first request of a new mirror fails"],
                    requirements=[3, 4],
                    question='A client sets `stock/apples` to `""`: can your loop tell that from a deletion? How '
                    "long is your pause after a minute of errors? What happens if the very first `read` raises "
                    "`OSError`?",
                    passage="etcd: revisions and watches",
                    hint="Test for a deletion with `is None`. Retry the first read like any other, and keep every "
                    "pause short.",
                ),
            },
            requirements=(
                Requirement(1, "Modify `table` in place, and never return."),
                Requirement(2, "Include the keys that exist when `mirror` starts."),
                Requirement(
                    2,
                    "Include keys that change while `mirror` is starting.",
                    ["watches_from_now"],
                    known_as=["startup"],
                    stage=2,
                ),
                Requirement(3, "Reflect every write within three seconds.", ["reads_once"]),
                Requirement(
                    3,
                    "Reflect deletions as well as writes within three seconds.",
                    ["ignores_deletes"],
                    known_as=["deletions"],
                    stage=2,
                ),
                Requirement(3, "An empty string is a valid value.", known_as=["empty value"], stage=5),
                Requirement(
                    4,
                    "Survive connection errors and timeouts. Catch up within three seconds after the connection "
                    "recovers.",
                    ["misses_what_came_meanwhile", "ends_at_a_break"],
                ),
                Requirement(
                    4,
                    "Recover even if the first read fails, and however long an outage lasts.",
                    ["ends_at_a_break"],
                    stage=5,
                ),
                Requirement(
                    5,
                    "Catch up correctly even if the changes that you missed have been compacted.",
                    ["goes_on_behind_the_gap"],
                ),
            ),
            misconceptions={
                "reads_once": (
                    "Your mirror read the keys once and did not pick up a later write in time. A read is only a "
                    "snapshot, so it is out of date after the next change. Follow the read with a watch, and apply "
                    "each change to the table."
                ),
                "ignores_deletes": (
                    "Your mirror kept a key that had been deleted in etcd. A watch reports a deletion as a change "
                    "whose value is None. Remove the key from the table when you receive such a change."
                ),
                "watches_from_now": (
                    "Your mirror started its watch without a revision. Such a watch reports only future changes, so "
                    "it missed a write that happened between the read and the watch. Start the watch at the revision "
                    "of the read plus one."
                ),
                "misses_what_came_meanwhile": (
                    "Your mirror reconnected but missed changes from the time when it was disconnected. A new watch "
                    "does not replay them by default, and merging a new read into the table leaves deleted keys "
                    "behind. Resume from the revision after the last one that you saw, or read again and remove the "
                    "keys that no longer exist."
                ),
                "goes_on_behind_the_gap": (
                    "Your mirror missed changes that etcd had compacted. No watch can replay them, so skipping ahead "
                    "to the oldest remaining revision leaves the table wrong. When you get `Compacted`, read all "
                    "keys again and replace the contents of the table."
                ),
                "ends_at_a_break": (
                    "Your mirror stopped after a connection error or a timeout. The table then stays out of date "
                    "even after etcd is reachable again. Catch `OSError` around both the read and the watch, pause "
                    "briefly and try again."
                ),
                "trusts_a_silent_watch": "Your mirror kept waiting on a connection that had gone silent. A half-open "
                "connection reports no error, so the table stays stale indefinitely. Pass idle_timeout_s to changes, "
                "and reconnect when it expires.",
            },
        ),
        Exercise(
            id="08.3",
            title="Booking a seat with a lightweight transaction",
            points=3,
            takes=("book",),
            checked_by="labsupport.lessons.l08_stores.checks.seat:BookingCheck",
            stages={
                "Book a seat": StagePlan(
                    "basics",
                    ["ann books the free seat 12A"],
                    requirements=[1],
                    question='The lesson stores `("kitchen", 20)` in `metrics.latest` with one call to `execute`. '
                    "Which names in that statement belong to its table, and what are their counterparts for Ann and "
                    "seat 12A?",
                    passage="Cassandra: consistency levels",
                    hint='Pass `"INSERT INTO seats (seat, person) VALUES (%s, %s)"` and the tuple `(seat, person)` '
                    "to `session.execute`. Then return True.",
                ),
                "Respect other bookings": StagePlan(
                    "idea",
                    [
                        "one seat is taken and another is free",
                        "another person books the seat concurrently",
                        "people with similar names request similar seats",
                    ],
                    requirements=[2, 3],
                    question="A plain `INSERT` from Bob for 12A overwrites Ann's row. Why would the lesson's "
                    "`BOOK_12A` not do that? If Ann and Bob each send a statement like `BOOK_12A` for the seat that "
                    "she already owns, what in the result shows which of them should get True?",
                    passage="Lightweight transactions",
                    hint="Add `IF NOT EXISTS`, and get the result with `one()`. If `applied` is false, the row names "
                    "the seat's owner. Return whether the insert was applied or that owner is exactly `person`. Pass "
                    "the seat and the person as parameters.",
                ),
                "Retry": StagePlan(
                    "idea",
                    ["a response is lost", "several statements in a row time out"],
                    requirements=[4],
                    question="Ann's statement raises `OperationTimedOut`, so 12A may or may not be booked. What would "
                    "the same statement return a second time in each case? Would your code draw the right conclusion "
                    "from both results?",
                    passage="Lightweight transactions",
                    hint="After any of the four errors, pause briefly and send the same statement again. The failed "
                    "attempt may have booked the seat.",
                ),
                "Handle edge cases": StagePlan(
                    "hardening",
                    ["100 statements in a row fail"],
                    requirements=[4],
                    question="Cassandra stays unavailable for a long time, and every attempt raises an error. Does "
                    "`book` ever stop trying, and does it know by then who has the seat?",
                    passage="Lightweight transactions",
                    hint="Set no limit on the attempts, and retry until you get a response.",
                ),
            },
            requirements=(
                Requirement(1, "If the seat is free, book it for `person` and return `True`."),
                Requirement(
                    2,
                    "Never change or remove another person's booking, even if that person books at the same moment.",
                    ["last_writer_wins", "asks_then_writes"],
                ),
                Requirement(
                    3,
                    "Return `True` if the seat belongs to `person`, whether it was booked by this call or an earlier "
                    "one. Return `False` only if it belongs to someone else.",
                    ["takes_itself_for_another"],
                ),
                Requirement(4, "Do not give up or raise an exception after one of the given errors."),
                Requirement(4, "Keep trying through up to 100 errors in a row.", stage=4),
            ),
            misconceptions={
                "last_writer_wins": (
                    "Your code replaced another person's booking. An unconditional `INSERT` overwrites the existing "
                    "row, so both people are told that the seat is theirs. Use `IF NOT EXISTS` on every attempt, "
                    "including retries, and never delete the row."
                ),
                "takes_itself_for_another": (
                    "Your function returned False although the seat belongs to this person. An earlier call, or an "
                    "attempt that timed out, may have booked it. So neither a result of “not applied” nor giving up "
                    "after timeouts shows that someone else has the seat. Get a response, and compare the owner in "
                    "the returned row with `person`."
                ),
                "asks_then_writes": (
                    "Your code checked whether the seat was free and booked it in a separate statement. Another "
                    "person booked the seat in between, and your write replaced that booking. Make the check and the "
                    "write one atomic statement with `IF NOT EXISTS`."
                ),
            },
        ),
        Exercise(
            id="08.4",
            title="An idempotent money transfer",
            points=4,
            takes=("move",),
            checked_by="labsupport.lessons.l08_stores.checks.payment:TransferCheck",
            stages={
                "Move the money": StagePlan(
                    "basics",
                    ["a transfer runs without any faults"],
                    requirements=[1],
                    question="The supplied `debit` describes how Ann gets from 100 to 30. Which arguments of "
                    "`account_update` differ for Bob's side? How does the lesson's `register` get its two actions to "
                    "DynamoDB?",
                    passage="Conditional writes and transactions",
                    hint="Build a credit like the supplied debit, and pass both actions to `transact_write_items`, as "
                    "`register` does. Then return True.",
                ),
                "Refuse an overdraft": StagePlan(
                    "idea",
                    ["the source's balance is too low"],
                    requirements=[3],
                    question="Ann has 30 and sends 70, so an unconditional debit would leave her with -40. What in "
                    "`put_if_absent` lets DynamoDB itself refuse a write, and what is its counterpart for `debit`? "
                    "How does `register` learn of a refusal?",
                    passage="Conditional writes and transactions",
                    hint="Give the debit a `ConditionExpression` that compares `balance` with `:amount`. A failed "
                    "condition raises `client.exceptions.TransactionCanceledException`. Catch it, and return False.",
                ),
                "Recognize a retry": StagePlan(
                    "idea",
                    ["a completed transfer is retried"],
                    requirements=[1, 2],
                    question="Another process repeats `t1` an hour later, and sees only the balances 30 and 170. What "
                    "could the first call have left behind, as `register` does for an email address? If the repeated "
                    "transaction is canceled, where does the error say which condition failed?",
                    passage="Conditional writes and transactions",
                    hint="Add an action that records the ID in `transfers`, as `put_if_absent` does for a user. If "
                    "`CancellationReasons` shows that the ID was already there, return True, even if the debit's "
                    "condition failed too.",
                ),
                "Survive faults": StagePlan(
                    "idea",
                    [
                        "another transfer runs concurrently",
                        "the process is killed and the transfer is retried",
                        "a response is lost",
                        "two processes run the same transfer concurrently",
                    ],
                    requirements=[1, 4, 5],
                    question="Two processes run `t1` at once, and both find `transfers` empty before either writes. "
                    "What in the second one's transaction makes DynamoDB refuse it? How could that process tell such a "
                    "refusal from an overdraft?",
                    passage="Conditional writes and transactions",
                    hint="Replace any earlier read with the condition `attribute_not_exists(id)` on the `Put` to "
                    "`transfers`, in the same transaction as the debit and the credit. Return True if that action's "
                    "entry in `CancellationReasons` has the code `ConditionalCheckFailed`. Let a connection error "
                    "propagate.",
                    weight=2,
                ),
                "Handle conflicts": StagePlan(
                    "hardening",
                    ["the transaction conflicts with another one"],
                    requirements=[5],
                    question="Ann has 100 and sends 70, but the transaction is canceled with the code "
                    "`TransactionConflict`. What does your `except` block tell the caller? Which codes would really "
                    "prove that the transfer is new and her balance too low?",
                    passage="Conditional writes and transactions",
                    hint="Return False only if the transfer is new and the debit's condition failed. After a "
                    "conflict, raise the exception again.",
                ),
            },
            requirements=(
                Requirement(1, "Move the money at most once for each transfer ID.", ["forgets_what_it_moved"], stage=3),
                Requirement(1, "Move `amount` from the source to the target, and return `True`.", known_as=["moves"]),
                Requirement(
                    1,
                    "Move the money only once, even if your process crashes, a response is lost, or two processes run "
                    "the same transfer concurrently.",
                    ["moves_in_two_steps", "forgets_what_it_moved"],
                    stage=4,
                ),
                Requirement(
                    2,
                    "Return `True` if an earlier call has moved the money, regardless of the source's current balance.",
                    ["takes_its_own_move_for_another"],
                ),
                Requirement(
                    3,
                    "If the source's balance is less than `amount`, change nothing and return `False`. The same "
                    "transfer must succeed if it is retried when the balance is sufficient.",
                    ["overdraws"],
                ),
                Requirement(
                    4,
                    "Concurrent transfers must neither overwrite each other's updates nor make a balance negative.",
                    ["reads_then_writes"],
                ),
                Requirement(5, "After a connection error, either retry or raise an exception. Do not return `False`."),
                Requirement(
                    5,
                    "After a `TransactionConflict`, also retry or raise an exception.",
                    known_as=["conflicts"],
                    stage=5,
                ),
            ),
            misconceptions={
                "overdraws": (
                    "Your code accepted a transfer that the source's balance did not cover. Reading the balance "
                    "first is not enough, because another transfer can change it before you write. Put a "
                    "`ConditionExpression` on the update that subtracts the amount."
                ),
                "forgets_what_it_moved": (
                    "Your code moved the money again when the same transfer was retried. Nothing in the store "
                    "prevented the second attempt, and a `ClientRequestToken` is not enough: it expires after ten "
                    "minutes, and the emulator ignores it. Record the transfer ID in the same transaction, on the "
                    "condition that it does not exist yet."
                ),
                "takes_its_own_move_for_another": (
                    "Your function returned False for a transfer whose money had moved. False tells the caller that "
                    "the transfer was declined, so the caller may pay again under a new ID. Check the cancellation "
                    "reasons, and return True if the transfer ID was already recorded."
                ),
                "reads_then_writes": (
                    "Your code read a balance and later wrote back a value that it had computed from it. A "
                    "concurrent transfer changed the balance in between, and your write erased that change. Use an "
                    "update expression, so that DynamoDB does the arithmetic atomically."
                ),
                "moves_in_two_steps": (
                    "Your code made the transfer in several separate requests. A crash between them leaves the two "
                    "balances and the transfer record inconsistent, and the retry then loses or duplicates money. "
                    "Put all three writes in one `transact_write_items` call."
                ),
            },
        ),
    ),
)
