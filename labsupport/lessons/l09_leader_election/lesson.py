"""Lesson 09, Leader election: the bully algorithm, etcd leases and ZooKeeper's election recipe."""

from labsupport.checks.exercise import Activity, Exercise, Lesson, Requirement
from labsupport.checks.staircase import StagePlan

LESSON = Lesson(
    title="Leader election",
    notebook="09_leader_election",
    activities=(Activity("incident", "An incident in a leader election"),),
    exercises=(
        Exercise(
            id="09.1",
            title="The bully algorithm",
            points=4,
            takes=("Bully",),
            checked_by="labsupport.lessons.l09_leader_election.checks.bully:ElectionCheck",
            stages={
                "Elect a leader": StagePlan(
                    "basics",
                    ["five nodes start at the same time"],
                    requirements=[1, 2, 6],
                    question="`Highest.on_start` sends `Hello` to every peer: what differs when n3 sends `Election`? "
                    "What happens at n3 after 0.1 seconds unless `on_alive` prevents it? `Coordinator` has no fields, "
                    "so how does n3 learn the leader's name from it, and could a timer make n3 forget that name?",
                    passage="The bully algorithm",
                    hint="Send Election to each higher peer, and answer it with Alive. A node that receives Alive "
                    "cancels its timer `announce`, so only the highest node sends Coordinator. Its receivers store "
                    "the sender in `self.leader`. Leave `leader_timeout` for stage 2: unless repeated announcements "
                    "restart it, it expires and clears `self.leader`.",
                ),
                "Detect a crash": StagePlan(
                    "idea",
                    [
                        "the leader stays the same while there are no faults",
                        "n5 is unreachable from the start",
                        "the leader crashes",
                        "all nodes crash, and all except n5 restart",
                    ],
                    requirements=[2, 4],
                    question="If n5 sends `Coordinator` only once, n1 receives nothing more, whether n5 is healthy or "
                    "has crashed. Which of the two supplied timers could keep a healthy n5 sending? Which could make "
                    "n1 notice a silence, and what should postpone it?",
                    passage="The bully algorithm",
                    hint="Let the leader set `announce` again after each announcement. Each Coordinator message "
                    "restarts the receiver's `leader_timeout`, which must last for several heartbeats.",
                ),
                "Finish every election": StagePlan(
                    "idea",
                    ["the leader crashes, and its successor crashes during the election"],
                    requirements=[3],
                    question="n3 receives `Alive` from n4, which then crashes before it sends `Coordinator`. Which "
                    "timers are running at n3 after `on_alive`? What could start its next election?",
                    passage="The bully algorithm",
                    hint="The sender of Alive may crash before it announces itself, so set `leader_timeout` after "
                    "Alive too.",
                ),
                "Step down": StagePlan(
                    "idea",
                    [
                        "the leader crashes and restarts",
                        "the leader is paused and later resumes",
                        "the network is partitioned and then heals",
                        "random crashes, pauses and partitions",
                        "the leader crashes and restarts eight times",
                    ],
                    requirements=[2, 5],
                    question="n4 took over while n5 was away, and now each receives the other's `Coordinator`. Which "
                    "timer is still running at n4, and what does it do when it fires? Which leader does your "
                    "`on_coordinator` record at n5?",
                    passage="The bully algorithm",
                    hint="In `on_coordinator`, follow the sender only if it is higher than `ctx.me`, and cancel "
                    "`announce` then. If it is lower, start an election, unless `self.leader` is None because one is "
                    "already running. Do not let your timeouts grow.",
                ),
                "Limit traffic": StagePlan(
                    "hardening",
                    ["the nodes send few messages once the cluster is stable again"],
                    requirements=[6],
                    question="Each heartbeat of n5 goes to four peers. How many messages per second does that make "
                    "with your interval for `announce`? Do the other nodes send anything while n5 is healthy?",
                    passage="The bully algorithm",
                    hint="Let only the leader send heartbeats, ten times per second, which makes 40 messages. Do not "
                    "answer them.",
                ),
            },
            requirements=(
                Requirement(
                    1, "Reply to every `WhoLeads` immediately. Reply with `Leads(None)` while no leader is known."
                ),
                Requirement(
                    2,
                    "Within two seconds of any fault or recovery, the nodes agree on the highest running node.",
                    ["highest_that_there_is", "names_the_dead", "stays_with_the_lower", "two_leaders"],
                    stage=4,
                ),
                Requirement(
                    2,
                    "Within two seconds of a crash, the nodes again report the highest running node.",
                    ["highest_that_there_is", "names_the_dead", "stays_with_the_lower", "two_leaders"],
                    stage=2,
                ),
                Requirement(
                    2,
                    "Within two seconds of startup, all running nodes report the running node with the highest ID.",
                    ["highest_that_there_is", "names_the_dead", "stays_with_the_lower", "two_leaders"],
                ),
                Requirement(
                    3,
                    "The nodes agree on the highest running node within two seconds even if another node crashes "
                    "during the election.",
                    ["waits_for_a_word"],
                ),
                Requirement(4, "The nodes keep reporting the elected leader until the next fault or recovery."),
                Requirement(5, "During a partition, each group reports its own highest running node."),
                Requirement(
                    6,
                    "While there are no faults, the five nodes together send each other at most 50 messages per "
                    "second on average.",
                    ["all_talk"],
                    stage=5,
                ),
                Requirement(6, "Do not flood the network.", known_as=["flood"]),
            ),
            misconceptions={
                "highest_that_there_is": "Your nodes chose the highest ID in the cluster although they had never "
                "received a message from that node. A node that is listed in ctx.peers may be down or unreachable. "
                "Accept a leader only after it has sent a message.",
                "names_the_dead": "Your nodes kept reporting the old leader long after it had crashed. A crash "
                "produces no message, so it can be detected only with a timeout. Have the leader send heartbeats, and "
                "start a new election when they stop arriving.",
                "waits_for_a_word": "A higher node crashed in the middle of the election, and your node kept waiting "
                "for it. A reply shows only that the sender was running when it replied. Set a timeout while you wait "
                "for the Coordinator message, and restart the election when it expires.",
                "stays_with_the_lower": "A higher node became available again, but a lower node was still reported as "
                "the leader. The bully algorithm requires the highest running node to lead. Have the higher node take "
                "over, and have the lower node stop announcing itself once a higher node has done so.",
                "two_leaders": "Two nodes both kept reporting themselves as the leader although they could reach each "
                "other. A leader that returns from a pause or a partition does not know that another was elected. "
                "Send heartbeats to all peers, including those that seem to be down, and step down when a higher node "
                "announces itself.",
                "storms": "Your nodes responded to election messages with even more election messages, so the traffic "
                "never stopped. This happens when every incoming message starts a new election. Let each node run at "
                "most one election at a time.",
                "all_talk": "Every node sends heartbeats to every other node, which exceeds the message budget. This "
                "traffic grows with the square of the cluster size. Only the leader's failure needs to be detected, "
                "so only the leader needs to send heartbeats.",
            },
        ),
        Exercise(
            id="09.2",
            title="Leader election with an etcd lease",
            points=4,
            takes=("lead",),
            checked_by="labsupport.lessons.l09_leader_election.checks.lease_leader:LeaseLeaderCheck",
            stages={
                "Campaign and write": StagePlan(
                    "basics",
                    ["ann is elected and writes the schedule a1"],
                    requirements=[1, 2, 7],
                    question="The lesson's `scheduler` campaigns in one line, and writes the schedule in another. "
                    "Which two requests make up its campaign? Which of their results tells Ann that she has won, and "
                    "what does Bob get instead?",
                    passage="Electing a leader with etcd",
                    hint="Get a two-second lease from `grant`, and pass it to `create` with the key `leader` and the "
                    "value `me`. The result is your token. Write each schedule with `put`.",
                ),
                "Keep the lease": StagePlan(
                    "idea",
                    ["a healthy leader runs for longer than the TTL"],
                    requirements=[3],
                    question="Ann is healthy and keeps writing `schedule`, yet the key `leader` disappears after two "
                    "seconds. What was etcd waiting for? How would she find out that it is too late?",
                    passage="Electing a leader with etcd",
                    hint="Call `keep_alive` before each call to `work`, and stop working if it returns False.",
                ),
                "Survive a pause": StagePlan(
                    "idea",
                    ["the leader is paused until its lease expires"],
                    requirements=[5],
                    question="Ann, elected with token 7, pauses inside `work()`, and Bob is elected with token 9. She "
                    "resumes just before her write. What in that request lets etcd tell that it comes from a former "
                    "leader?",
                    passage="Process pauses and fencing tokens",
                    hint="Write with `put_if_leader` and your token, so that etcd rejects a former leader's schedule.",
                ),
                "Campaign again": StagePlan(
                    "idea",
                    [
                        "another candidate takes over and later crashes",
                        "a candidate is paused before each kind of request, and succeeds another leader",
                    ],
                    requirements=[4, 6],
                    question="Ann resumes after Bob has taken over, and later Bob crashes. Which two calls can tell "
                    "her that token 7 is outdated, and where does your code go after each? Which line must she reach "
                    "to be elected again?",
                    passage="Leases in etcd",
                    hint="When `keep_alive` or `put_if_leader` returns False, leave the inner loop with `break` "
                    "instead of returning. The outer loop must then campaign again, with a new lease.",
                ),
                "Resign": StagePlan(
                    "hardening",
                    [
                        "a candidate is elected and later resigns",
                        "a candidate is paused, succeeds another leader and resigns",
                    ],
                    requirements=[7],
                    question="Ann's `work()` returns None, and she returns: how long does the key `leader` still block "
                    "Bob? Which of the given functions can remove her key, but never one that Bob has created in the "
                    "meantime?",
                    passage="Leases in etcd",
                    hint="Revoke your lease before you return. Resign only for None, and not for an empty string.",
                ),
            },
            requirements=(
                Requirement(
                    1,
                    "Campaign by creating the key `leader` with the value `me`, attached to a lease with a TTL of 2 "
                    "seconds.",
                ),
                Requirement(
                    2,
                    "While you are the leader, call `work()` repeatedly and write each string that it returns to the "
                    "key `schedule`. Do not call `work()` while you are on standby.",
                ),
                Requirement(3, "A healthy leader keeps its leadership indefinitely.", ["no_sign_of_life"]),
                Requirement(
                    4,
                    "If the leader crashes or is paused, a standby candidate takes over within five seconds.",
                    ["waits_with_an_old_lease"],
                ),
                Requirement(
                    5,
                    "A former leader never changes the keys `schedule` or `leader` after another candidate has taken "
                    "over.",
                    ["no_fencing", "asks_then_writes", "gives_up_a_foreign_place"],
                ),
                Requirement(
                    6,
                    "After losing leadership, campaign again. Discard any schedule that you computed before you lost "
                    "it.",
                    ["never_runs_again"],
                ),
                Requirement(7, "Return when `work()` returns `None`.", known_as=["returns"]),
                Requirement(
                    7,
                    "Give up leadership immediately when you return.",
                    ["keeps_the_place"],
                    known_as=["resigns"],
                    stage=5,
                ),
            ),
            misconceptions={
                "no_sign_of_life": "Your leader never renewed its lease, so the lease expired while the leader was "
                "healthy. etcd deletes the leader key when it receives no keep-alive for a full TTL. Call keep_alive "
                "regularly for as long as you lead.",
                "waits_with_an_old_lease": "Your candidate kept campaigning with a lease that had already expired. "
                "etcd cannot attach a key to an expired lease, so these attempts fail even when there is no leader. "
                "Request a new lease for each attempt.",
                "keeps_the_place": "Your function returned while the leader key still existed. The other candidates "
                "then have to wait for the lease to expire before one of them can take over. Revoke your lease before "
                "you return.",
                "no_fencing": "Your leader was paused until its lease expired, and then overwrote the new leader's "
                "schedule. A paused process cannot know that it has lost its leadership. Make every write conditional "
                "on your fencing token by using put_if_leader.",
                "asks_then_writes": "Your leader checked its status in one request and wrote the schedule in another. "
                "The lease can expire between the two requests. Use put_if_leader, which makes etcd check the fencing "
                "token and write the value atomically.",
                "gives_up_a_foreign_place": "Your former leader removed the leader key after another candidate had "
                "taken over, which deposed the new leader. Resign by revoking your own lease instead. That deletes "
                "the key only if it is still yours.",
                "never_runs_again": "Your candidate stopped campaigning after it had lost its leadership. When the "
                "next leader crashed, no candidate was left to take over. Return to the campaign loop whenever a "
                "renewal or a fenced write fails.",
                "stops_at_a_failed_request": "Your candidate ended when one request failed. Requests can fail "
                "whenever etcd elects a new leader, so one failover would end all candidates together. Catch OSError, "
                "stop working and campaign again.",
            },
        ),
        Exercise(
            id="09.3",
            title="Leader election with ZooKeeper",
            points=4,
            takes=("stand_in_line",),
            checked_by="labsupport.lessons.l09_leader_election.checks.line:ElectionQueueCheck",
            stages={
                "Join the queue": StagePlan(
                    "basics",
                    ["four candidates join, one after another"],
                    requirements=[1, 2],
                    question="In the lesson, which arguments of `create` gave Ann a numbered znode that ends with her "
                    "session? Yours returns a path such as `/line/n-0000000000`. How does the same znode appear in "
                    "`znodes`?",
                    passage="Znodes and sessions in ZooKeeper",
                    hint="Create an ephemeral sequential znode. `create` returns a full path, but the listing has "
                    "only names, so remove the prefix `/line/`. Call `work` when your znode is the first.",
                ),
                "Watch and take over": StagePlan(
                    "idea",
                    ["a waiting candidate crashes", "the leader resigns"],
                    requirements=[3, 7],
                    question="Ann leads, and Bob, Cid and Dot wait in that order. Which one item of `znodes` matters "
                    "to Dot, and how did the lesson's Bob wait for a deletion without polling? What will wake Bob when "
                    "Ann's `work()` returns False but her session stays open?",
                    passage="Waiting with watches",
                    hint="Call `exists` with `watch=notifications.put` on the znode directly before yours, and wait "
                    "with `notifications.get` only if it exists. Then list the znodes again. When `work` returns "
                    "False, delete your znode and return.",
                ),
                "Survive a partition": StagePlan(
                    "idea",
                    [
                        "a waiting candidate loses its connection",
                        "the leader is partitioned from ZooKeeper",
                        "a predecessor disappears before the watch is set",
                        "the response to a read is lost",
                    ],
                    requirements=[5, 6],
                    question="`get_children` raises `ConnectionLoss`, and kazoo reconnects a moment later. Is your "
                    "function still running by then? If the loop got another pass, which branch would it take with the "
                    "session intact, and which after the session has expired?",
                    passage="Connection loss and the lost `create` response",
                    hint="Catch `ConnectionLoss` and `SessionExpiredError` around the loop's body, and pause briefly. "
                    "List the znodes before each unit of work, which shows whether you still have one. If `exists` "
                    "returns None, list them again.",
                ),
                "Recognize your znode": StagePlan(
                    "idea",
                    [
                        "the response to create is lost",
                        "a candidate joins again after the response to a read is lost",
                    ],
                    requirements=[4],
                    question="ZooKeeper creates `n-0000000004` for you, but the response is lost. What does "
                    "`own_znode` hold on the next pass, and which branch runs? Which part of a znode's name can you "
                    "know before any response arrives?",
                    passage="Connection loss and the lost `create` response",
                    hint="Generate a unique ID once, and begin your znode's name with it. Look for that ID in each "
                    "listing, and create a znode only if it is missing.",
                    weight=2,
                ),
                "Resign reliably": StagePlan(
                    "hardening",
                    ["connections break during create and delete"],
                    requirements=[7],
                    question="`work` has returned False, and your `delete` raises `ConnectionLoss`. Which branch does "
                    "the next pass of your loop take if the znode is still there, and which if it is gone?",
                    passage="Connection loss and the lost `create` response",
                    hint="When `work` returns False, remember in a variable that you are resigning, and test it before "
                    "the other branches. From then on, delete your znode if it is listed, and return once it is gone. "
                    "Catch `NoNodeError` too, because an earlier `delete` may have succeeded.",
                ),
            },
            requirements=(
                Requirement(
                    1,
                    "Join the queue by creating a sequential znode under `/line`. It must disappear when your session "
                    "ends.",
                    ["outlives_its_owner"],
                ),
                Requirement(
                    2,
                    "Call `work()` repeatedly, but only while your znode has the lowest sequence number.",
                    ["compares_whole_names", "waits_for_who_is_gone", "takes_waking_for_its_turn"],
                ),
                Requirement(
                    3,
                    "Do not poll while you wait. When a candidate leaves, only its direct successor is notified.",
                    ["wakes_the_herd"],
                ),
                Requirement(
                    4,
                    "Never own more than one znode, even if the response to `create` is lost.",
                    ["takes_a_second_place"],
                ),
                Requirement(
                    5,
                    "If you are partitioned from ZooKeeper while you lead, stop calling `work()` before the next "
                    "candidate takes over.",
                    ["works_without_a_word"],
                ),
                Requirement(6, "If your session expires, join the queue again."),
                Requirement(
                    7,
                    "Once `work()` has returned `False`, do not call it again. Delete your znode and return.",
                    known_as=["stops working"],
                ),
                Requirement(7, "Finish resigning even if the connection breaks during the deletion.", stage=5),
            ),
            misconceptions={
                "compares_whole_names": "Your code ordered the znodes by their full names. A name begins with the "
                "candidate's own prefix, so alphabetical order differs from the order of arrival. Sort by the "
                "ten-digit sequence number at the end of the name.",
                "wakes_the_herd": "When the leader resigned, a candidate that was not next in the queue was also "
                "notified. With many candidates, this herd effect causes a burst of requests at every failover. Watch "
                "only the znode directly before your own.",
                "outlives_its_owner": "Your candidate created a persistent znode. That znode remains after the "
                "candidate crashes and blocks every candidate after it in the queue. Create it with ephemeral=True, "
                "so that ZooKeeper deletes it when the session ends.",
                "takes_a_second_place": "ZooKeeper created your znode, but the response was lost and your retry "
                "created another. The first znode remains until your session ends and blocks the queue. Put a unique "
                "ID in the name, and look for that ID before you create a znode.",
                "works_without_a_word": "Your leader kept working after it had lost contact with ZooKeeper. Its "
                "session expired and the next candidate took over, so two leaders were active at once. Confirm that "
                "your znode is still first before each call to work.",
                "waits_for_who_is_gone": "Your candidate waited for a predecessor that had been deleted before the "
                "watch was set, so the notification never came. Check the result of exists. If it is None, list the "
                "znodes again instead of waiting.",
                "takes_waking_for_its_turn": "Your candidate started working after a notification although it was not "
                "first in the queue. A watch also fires when a waiting predecessor crashes or when the connection "
                "drops. After every notification, list the znodes again and check your position.",
            },
        ),
    ),
)
