from collections import Counter, defaultdict

counts = defaultdict(Counter)


def index(lines, k):
    def count(line):
        for word in line[1].split():
            counts[word][line[0]] += 1

    lines.foreach(count)
    found = [(word, sorted(pages, key=lambda page: (-pages[page], page))[:k]) for word, pages in counts.items()]
    return lines.context.parallelize(found)
