"""Counts with groupByKey, so a 1 travels for each occurrence: counts are not added up before they are sent."""


def index(lines, k):
    ones = lines.flatMap(lambda line: [((word, line[0]), 1) for word in line[1].split()])
    counts = ones.groupByKey().mapValues(sum)
    ranked = counts.map(lambda item: (item[0][0], [(-item[1], item[0][1])]))
    best = ranked.reduceByKey(lambda a, b: sorted(a + b)[:k])
    return best.mapValues(lambda top: [page for _, page in top[:k]])
