"""Incidents: small running systems with a hidden fault, which a learner diagnoses and repairs.

Every system handles a shop's orders, and every fault has the same symptom: orders wait. The course submits the orders
(`traffic`), and the programs complete them by calling `backend`, which keeps a ledger. The alert and the verdict
compare those two records, so neither depends on a metric that the learner's programs or the broker report.

    catalogue    `incident`, the call that a lesson makes
    outage       the object through which the learner investigates, repairs and requests the verdict
    scenarios/   one system per lesson, with its causes
    programs/    the files that are copied into the learner's folder
    folder       keeps that folder beside the notebook, and the learner's edits in it
    deployment   runs the programs, the server and the traffic as one service
    watch        decides whether the system has recovered
    invariants/  observes what else each lesson demands, such as a single leader
    job_tap      records what the workers of lesson 12 do with each job
    faults       injects the lesson's faults into the recovered system
    verdict      judges the repair and the diagnosis
    cards        the alert, the runbook and the account
"""
