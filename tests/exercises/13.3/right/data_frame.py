"""The counts by SQL, the best pages of each word by a reduce."""

from pyspark.sql import SparkSession


def index(lines, k):
    session = SparkSession(lines.context)
    session.createDataFrame(lines, "page string, text string").createOrReplaceTempView("lines")
    counts = session.sql("""
        SELECT word, page, count(*) AS times FROM (SELECT page, explode(split(text, ' ')) AS word FROM lines)
        GROUP BY word, page""")

    def best(some, others):
        return sorted(some + others)[:k]

    return (
        counts.rdd.map(lambda row: (row.word, [(-row.times, row.page)]))
        .reduceByKey(best)
        .mapValues(lambda pages: [page for _, page in pages])
    )
