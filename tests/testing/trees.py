"""Generate process trees from a seed. Run as a program, this file becomes such a tree, and prints each PID."""

import os
import random
import sys

LIFETIME_S = "900"


def shape(dice, depth=0):
    """Return how a process detaches, what it does after forking, and the shapes of its children."""
    children = [shape(dice, depth + 1) for _ in range(dice.randint(depth < 2, 2))] if depth < 3 else []
    detach = dice.choice(["", "setsid", "setpgrp"]) if depth else ""
    return detach, dice.choice(["stay", "clear environment", "exit" if children else "stay"]), children


def size(tree):
    _, ending, children = tree
    return (ending != "exit") + sum(map(size, children))


def become(tree, may_clear):
    detach, ending, children = tree
    if detach:
        getattr(os, detach)()
    for child in children:
        if os.fork() == 0:
            become(child, may_clear)
    if ending == "exit":
        os._exit(0)
    environment = {} if ending == "clear environment" and may_clear else os.environ
    os.execve("/bin/sh", ["sh", "-c", f"cd /; echo pid $$; exec sleep {LIFETIME_S}"], environment)


if __name__ == "__main__":
    become(shape(random.Random(int(sys.argv[1]))), may_clear=sys.argv[2] == "True")
