"""The kinds of update. They change only the field `views`, so a search has the same matches before and after."""

import json
from collections.abc import Callable, Iterable

from .catalogue import PRODUCTS, Body, sku
from .server import Request, bulk_request
from .shopper import Shopper

BULK_UPDATES = 500
INCREMENT = {"script": {"source": "ctx._source.views += params.step", "params": {"step": 1}}}


def partial(user: Shopper) -> Body:
    return {"doc": {"views": user.chance.getrandbits(30)}}


def bulk(updates: Iterable[tuple[int, Body]]) -> Request:
    lines = (f'{{"update":{{"_id":"{number}"}}}}\n{json.dumps(update)}\n' for number, update in updates)
    return bulk_request(PRODUCTS, "".join(lines).encode())


def distinct_products(user: Shopper) -> list[int]:
    return user.chance.sample(range(user.catalogue.sizes[PRODUCTS]), BULK_UPDATES)


def single(user: Shopper) -> Request:
    return Request(f"/{PRODUCTS}/_update/{user.product_number()}", json.dumps(partial(user)).encode())


def by_query(user: Shopper) -> Request:
    query = {"terms": {"sku": [sku(number) for number in distinct_products(user)]}}
    return Request(f"/{PRODUCTS}/_update_by_query?refresh=true", json.dumps({"query": query, **INCREMENT}).encode())


# Each kind has the number of its requests in a round, and a function that draws one.
UPDATES: dict[str, tuple[int, Callable[[Shopper], Request]]] = {
    "update-bulk": (3, lambda user: bulk((number, partial(user)) for number in distinct_products(user))),
    "update-bulk-script": (3, lambda user: bulk((number, INCREMENT) for number in distinct_products(user))),
    "update-one-counter": (2, lambda user: bulk([(user.product_number(), INCREMENT)] * BULK_UPDATES)),
    "update-single": (150, single),
    # Each request makes a segment, and eight segments make a merge.
    "update-by-query": (8, by_query),
}
