"""Counts by groupByKey: every single 1 travels, and nothing is added up before it is sent."""


def index(lines, k):
    ones = lines.flatMap(lambda line: [((word, line[0]), 1) for word in line[1].split()])
    counts = ones.groupByKey().mapValues(sum)
    ranked = counts.map(lambda pair: (pair[0][0], [(-pair[1], pair[0][1])]))
    best = ranked.reduceByKey(lambda a, b: sorted(a + b)[:k])
    return best.mapValues(lambda top: [page for _, page in top[:k]])
