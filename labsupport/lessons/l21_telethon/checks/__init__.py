"""The checks of lesson 21. They judge a telethon only from outside, because its keys and queues are the learner's.

| Module | Job |
|---|---|
| `processes` | Starts, kills and waits for the learner's processes, and plays the bank and the screen for each |
| `donors` | Calls the learner's API |
| `fault_points` | Chooses the messages at which a process is killed or paused |
| `focus` | Folds the messages that have nothing to do with the failing pledge |
| `audit` | Compares `Get` with the bank's charges and the announcements, and explains a lost pledge |
| `reporters` | Compares the screen with the bank's total, and finds the leader |
| `api`, `work`, `total`, `production` | The test cases |
"""
