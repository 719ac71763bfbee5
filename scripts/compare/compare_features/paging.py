"""Every page of a scroll or a point in time, whole or sliced."""
from ranking import INDEX, documents, query  # noqa: F401 - this module has the same index


def request(rng):
    sort = rng.choice([["rank"], [{"common": "desc"}, "rank"], [{"number": {"order": "desc", "missing": "_first"}}, "rank"]])
    body = {"query": query(rng), "sort": sort, "size": rng.choice([40, 100, 1000]), "_source": False}
    if rng.random() < 0.6:
        parts = rng.randint(2, 5)
        body["slice"] = {"id": rng.randrange(parts), "max": parts, **rng.choice([{}, {"field": "rank"}, {"field": "number"}])}
    return {"by": rng.choice(["scroll", "pit"]), "body": body}


def scroll(call, index, body):
    page = call("POST", f"{index}/_search?scroll=1m", body)
    while page["hits"]["hits"]:
        yield page
        page = call("POST", "/_search/scroll", {"scroll": "1m", "scroll_id": page["_scroll_id"]})
    call("DELETE", "/_search/scroll", {"scroll_id": page["_scroll_id"]})


def point_in_time(call, index, body):
    body["pit"] = {"id": call("POST", f"{index}/_search/point_in_time?keep_alive=1m")["pit_id"]}
    while (page := call("POST", "/_search", body))["hits"]["hits"]:
        yield page
        body["search_after"] = page["hits"]["hits"][-1]["sort"]
    call("DELETE", "/_search/point_in_time", {"pit_id": [body["pit"]["id"]]})


def send(call, index, request):
    pages = (scroll if request["by"] == "scroll" else point_in_time)(call, index, request["body"])
    return {"pages": [page["hits"] for page in pages]}
