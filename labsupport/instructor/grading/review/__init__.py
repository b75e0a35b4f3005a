"""Review a graded class in a browser: ``python3 -m labsupport review RESULTS``.

The review has no store and no rules of its own. A decision is a line of changes.csv, and the pages show the marks that
``grade --out RESULTS`` would compute from that file. Only an export enters marks into the ledger, so trying a mark and
undoing it leaves no trace.

    command   starts the server
    server    admits requests, and routes them
    views     renders the pages
    listings  renders code and statements
    items     selects one learner's assignment, and the queue
    groups    sorts an exercise's answers by mistake
    forms     turns a submitted form into edits of lines
    export    compares the marks with a gradebook, and takes the choices on its rows
    desk      keeps the marks in step with the folder, and stores the edits
"""
