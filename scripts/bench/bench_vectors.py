"""The part `vectors` of scripts/bench/bench.sh: recall and latency of the knn query, compared with hnswlib in this process."""
import json
import time

import hnswlib
import numpy

INDEX = "bench-vectors"
DIMENSION, CLUSTERS, SPREAD = 128, 1_000, 0.6
QUERIES, K = 500, 10
M, EF_CONSTRUCTION = 16, 100
EF_SEARCH = [16, 24, 32, 48, 64, 100, 200]
BULK = 5_000


def clustered(count):
    """Vectors and queries, normally distributed around normally distributed centres."""
    rng = numpy.random.default_rng(1)
    centres = rng.standard_normal((CLUSTERS, DIMENSION))
    points = centres[rng.integers(CLUSTERS, size=count + QUERIES)] + SPREAD * rng.standard_normal((count + QUERIES, DIMENSION))
    return numpy.split(points.round(3), [count])


def exact(vectors, queries):
    lengths = numpy.einsum("ij,ij->i", vectors, vectors)
    return [set(row.argpartition(K)[:K].tolist()) for part in numpy.array_split(queries, 10) for row in lengths - 2 * part @ vectors.T]


def load(connection, vectors, failure):
    """Indexes without graphs, so that the force merge builds the only one."""
    threshold = "index.knn.advanced.approximate_threshold"
    field = {"type": "knn_vector", "dimension": DIMENSION, "method": {"name": "hnsw", "parameters": {"m": M, "ef_construction": EF_CONSTRUCTION}}}
    connection.call("PUT", f"/{INDEX}", {"settings": {"index.knn": True, threshold: -1}, "mappings": {"properties": {"v": field}}})
    for start in range(0, len(vectors), BULK):
        if start + BULK >= len(vectors):
            connection.call("POST", f"/{INDEX}/_forcemerge?max_num_segments=1")
        lines = (f'{{"index":{{"_id":"{at}"}}}}\n{{"v":{vector}}}\n' for at, vector in enumerate(vectors[start:start + BULK].tolist(), start))
        _, text = connection.raw("POST", f"/{INDEX}/_bulk", "".join(lines).encode(), "application/x-ndjson")
        if b'"errors":false' not in text[:200]:
            raise failure(f"a bulk answered {text[:400]}")
    connection.call("POST", f"/{INDEX}/_refresh")
    connection.call("PUT", f"/{INDEX}/_settings", {threshold: 0})


def timed(work, cpu_seconds):
    wall, cpu = time.perf_counter(), cpu_seconds()
    result = work()
    return result, time.perf_counter() - wall, cpu_seconds() - cpu


def searched(search, requests, ids_of, truth, cpu_seconds):
    """Recall from a first pass, and the mean time of four more."""
    recall = sum(len(right & set(ids_of(search(request)))) for request, right in zip(requests, truth)) / (K * QUERIES)
    answers, wall, cpu = timed(lambda: [search(request) for request in requests * 4], cpu_seconds)
    return f"recall {recall:.3f}, {wall * 1000 / len(answers):.3f} ms ({cpu * 1000 / len(answers):.3f} ms cpu)"


def measure(count, process, connect, table, failure):
    vectors, queries = clustered(count)
    truth = exact(vectors, queries)
    rival = hnswlib.Index("l2", DIMENSION)
    rival.init_index(count, M, EF_CONSTRUCTION)
    rival_build = timed(lambda: rival.add_items(vectors), time.process_time)
    # Connect only now, because the node closes an idle connection.
    connection = connect()
    load(connection, vectors, failure)
    build = timed(lambda: connection.call("POST", f"/{INDEX}/_forcemerge?max_num_segments=1"), process.cpu_seconds)
    table.add(f"building the graph of {count:,} vectors", *(f"{wall:.0f} s ({cpu:.0f} s cpu)" for _, wall, cpu in (build, rival_build)))
    connection.call("POST", f"/{INDEX}/_flush")
    process.wait_until_quiet()
    for ef in EF_SEARCH:
        rival.set_ef(ef)
        clauses = [{"vector": query, "k": K, "method_parameters": {"ef_search": ef}} for query in queries.tolist()]
        bodies = [json.dumps({"_source": False, "query": {"knn": {"v": clause}}}).encode() for clause in clauses]
        ours = searched(lambda body: connection.raw("POST", f"/{INDEX}/_search", body)[1], bodies,
                        lambda text: [int(hit["_id"]) for hit in json.loads(text)["hits"]["hits"]], truth, process.cpu_seconds)
        theirs = searched(lambda query: rival.knn_query(query, K, 1), list(queries.astype("f")),
                          lambda found: found[0][0].tolist(), truth, time.process_time)
        table.add(f"ef_search {ef}", ours, theirs)
