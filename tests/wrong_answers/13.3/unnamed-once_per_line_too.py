"""Takes the set of each line's words, so a word that stands several times in a line counts once."""

from operator import add


def index(lines, k):
    ones = lines.flatMap(lambda line: [((word, line[0]), 1) for word in set(line[1].split())])
    counts = ones.reduceByKey(add)
    ranked = counts.map(lambda item: (item[0][0], [(-item[1], item[0][1])]))
    best = ranked.reduceByKey(lambda a, b: sorted(a + b)[:k])
    return best.mapValues(lambda top: [page for _, page in top[:k]])
