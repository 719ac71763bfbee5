"""The kinds of search, as applications send them."""

import json
from collections.abc import Callable, Iterator

from lib import Failure

from .catalogue import (
    ARTICLES,
    DAY_MILLIS,
    NEWEST_MILLIS,
    OFFERS,
    PRODUCTS,
    Body,
    Catalogue,
    location,
    sku,
)
from .server import Request
from .shopper import Shopper

REPEATS_MAX = 1000
TEXT_FIELDS = ["title^3", "summary", "description"]
IN_STOCK = {"term": {"in_stock": True}}
HIGHLIGHT = {"fields": {"title": {"number_of_fragments": 0}, "summary": {}, "description": {"fragment_size": 120}}}
FACETS = {
    **{field: {"terms": {"field": field}} for field in ("brand", "category", "color", "tags")},
    "price": {"range": {"field": "price", "ranges": [{"to": 20}, {"from": 20, "to": 100}, {"from": 100}]}},
    "rating": {"stats": {"field": "rating"}},
}
BY_SALES = {"field_value_factor": {"field": "sales", "modifier": "log1p"}}
SALES_SCRIPT = {"source": "_score * Math.log(2 + doc['sales'].value)"}
BY_AGE = {"gauss": {"created": {"origin": str(NEWEST_MILLIS), "scale": "200d"}}}


def match(field: str, text: str, **options: object) -> Body:
    return {"match": {field: {"query": text, **options}}}


def phrase(field: str, text: str, **options: object) -> Body:
    return {"match_phrase": {field: {"query": text, **options}}}


def multi_match(text: str, **options: object) -> Body:
    return {"multi_match": {"query": text, "fields": TEXT_FIELDS, **options}}


def boolean(**clauses: object) -> Body:
    return {"bool": clauses}


def search(query: Body, **options: object) -> Body:
    return {"query": query, **options}


def suggest(**suggester: object) -> Body:
    return {"size": 0, "suggest": {"suggestions": suggester}}


def fuzzy(user: Shopper) -> Body:
    return multi_match(user.misspelled(), fuzziness="AUTO")


def browse(user: Shopper) -> Body:
    return boolean(filter=[user.category(), user.prices(), IN_STOCK])


def a_fifth(user: Shopper) -> Body:
    first = NEWEST_MILLIS - user.chance.randrange(200 * DAY_MILLIS, 1000 * DAY_MILLIS)
    return {"range": {"created": {"gte": first, "lt": first + 200 * DAY_MILLIS}}}


def phrase_boost(text: str) -> Body:
    return boolean(must=multi_match(text), should=[phrase("title", text, boost=3), phrase("summary", text, slop=2)])


def rescored(text: str) -> Body:
    return search(match("summary", text), rescore={"window_size": 100, "query": {"rescore_query": phrase("summary", text, slop=3)}})


def nearby(user: Shopper) -> Body:
    here = location(user.chance)
    within = {"geo_distance": {"distance": "100km", "location": here}}
    return search(boolean(filter=[within, IN_STOCK]), sort=[{"_geo_distance": {"location": here}}])


def results_page(user: Shopper) -> Body:
    query = boolean(must=phrase_boost(user.words(3)), filter=[IN_STOCK, user.prices()])
    ranked = {"function_score": {"query": query, "functions": [BY_SALES]}}
    return search(ranked, size=24, aggs=FACETS, post_filter=user.color(), highlight=HIGHLIGHT, _source=["title", "price", "brand"])


def multi_select_facets(user: Shopper) -> Body:
    selected = {"brand": user.brands(), "color": user.color(), "price": user.prices()}
    facets = {
        name: {"filter": boolean(filter=[selected[other] for other in selected if other != name]), "aggs": {name: FACETS[name]}}
        for name in selected
    }
    return search(multi_match(user.words(3)), post_filter=boolean(filter=list(selected.values())), aggs=facets)


def variants(user: Shopper, **options: object) -> Body:
    query = boolean(filter=[user.color("variants.color"), user.prices("variants.price")])
    return boolean(must=match("title", user.words(3)), filter={"nested": {"path": "variants", "query": query, **options}})


Search = Callable[[Shopper], Body]

PRODUCT_SEARCHES: dict[str, Search] = {
    "match-2-words": lambda user: search(match("description", user.words())),
    "match-6-words": lambda user: search(match("summary", user.sentence(6))),
    "match-15-words": lambda user: search(match("summary", user.sentence(15))),
    "match-40-words": lambda user: search(match("description", user.sentence(40))),
    "match-and": lambda user: search(match("summary", user.sentence(4), operator="and")),
    "match-75-percent": lambda user: search(match("summary", user.sentence(8), minimum_should_match="75%")),
    "match-filtered": lambda user: search(boolean(must=match("summary", user.sentence(5)), filter=browse(user), must_not=user.tag())),
    "match-exact-total": lambda user: search(match("summary", user.sentence(5)), track_total_hits=True),
    "match-without-phrase": lambda user: search(
        boolean(must=match("summary", user.sentence(6)), must_not=phrase("summary", user.sentence(2)))
    ),
    "synonyms": lambda user: search(match("summary", user.with_synonym(), analyzer="synonyms")),
    "best-fields": lambda user: search(multi_match(user.sentence(4), tie_breaker=0.3)),
    "best-fields-75-percent": lambda user: search(boolean(must=multi_match(user.sentence(6), minimum_should_match="75%"), filter=IN_STOCK)),
    "most-fields": lambda user: search(multi_match(user.sentence(4), type="most_fields")),
    "cross-fields": lambda user: search(multi_match(user.sentence(4), type="cross_fields")),
    "phrase": lambda user: search(phrase("summary", user.sentence(3))),
    "phrase-slop": lambda user: search(phrase("summary", user.sentence(3), slop=2)),
    "phrase-boost": lambda user: search(phrase_boost(user.sentence(4))),
    "phrase-rescore": lambda user: rescored(user.sentence(4)),
    "phrase-prefix": lambda user: search({"match_phrase_prefix": {"title": user.typed()}}),
    "query-string": lambda user: search(
        {"query_string": {"query": f'({user.words()} "{user.sentence(2)}") AND in_stock:true', "fields": TEXT_FIELDS}}
    ),
    "simple-query-string": lambda user: search({"simple_query_string": {"query": f"{user.words(3)[:-1]}*", "fields": TEXT_FIELDS}}),
    "fuzzy": lambda user: search(match("summary", user.misspelled(), fuzziness="AUTO")),
    "fuzzy-post-filter": lambda user: search(fuzzy(user), post_filter=user.color(), aggs={"color": FACETS["color"]}),
    "fuzzy-highlight": lambda user: search(fuzzy(user), post_filter=user.color(), aggs={"color": FACETS["color"]}, highlight=HIGHLIGHT),
    "wildcard-infix": lambda user: search(boolean(must={"wildcard": {"summary": f"*{user.words(1)}*"}}, filter=user.prices())),
    "sku-prefix": lambda user: search({"prefix": {"sku": sku(user.product_number())[: user.chance.randint(7, 11)]}}),
    "skus": lambda user: search({"terms": {"sku": [sku(user.product_number()) for _ in range(20)]}}, size=20),
    "sort-score-then-field": lambda user: search(multi_match(user.sentence(5)), sort=["_score", {"sales": "desc"}]),
    "sort-price": lambda user: search(multi_match(user.words(3)), sort=["price"]),
    "page-10": lambda user: search(multi_match(user.sentence(4)), size=24) | {"from": 216},
    "hundred-hits": lambda user: search(multi_match(user.words(3)), size=100, _source=["title", "price"]),
    "browse-facets": lambda user: search(browse(user), sort=[{"sales": "desc"}], size=24, aggs=FACETS),
    "browse-search-after": lambda user: search(browse(user), sort=["title.keyword", "sku"], search_after=[user.words().title(), ""]),
    "facets": lambda user: search(multi_match(user.words(3)), aggs=FACETS),
    "facets-multi-select": multi_select_facets,
    "top-hits": lambda user: search(
        multi_match(user.words()), size=0, aggs={"groups": {"terms": {"field": "category"}, "aggs": {"best": {"top_hits": {"size": 2}}}}}
    ),
    "collapse": lambda user: search(multi_match(user.words(3)), collapse={"field": "brand"}),
    "function-score": lambda user: search(
        {"function_score": {"query": multi_match(user.words(3)), "functions": [BY_SALES, BY_AGE, {"filter": user.tag(), "weight": 2}]}}
    ),
    "script-score": lambda user: search({"script_score": {"query": multi_match(user.words(3)), "script": SALES_SCRIPT}}),
    "script-score-broad": lambda user: search({"script_score": {"query": a_fifth(user), "script": SALES_SCRIPT}}),
    "rank-feature": lambda user: search(boolean(must=multi_match(user.sentence(4)), should={"rank_feature": {"field": "popularity"}})),
    "boosting": lambda user: search({"boosting": {"positive": multi_match(user.words(3)), "negative": user.tag(), "negative_boost": 0.3}}),
    "more-like-this": lambda user: search({"more_like_this": {"fields": ["description"], "like": user.sentence(25), "min_term_freq": 1}}),
    "nearby": nearby,
    "nearest": lambda user: {"sort": [{"_geo_distance": {"location": location(user.chance)}}]},
    "highlight": lambda user: search(multi_match(user.words(3)), highlight=HIGHLIGHT),
    "results-page": results_page,
    "suggest-term": lambda user: suggest(text=user.misspelled(), term={"field": "title"}),
    "suggest-phrase": lambda user: suggest(text=user.misspelled(3), phrase={"field": "title"}),
}
OFFER_SEARCHES: dict[str, Search] = {
    "completion": lambda user: suggest(prefix=user.typed(), completion={"field": "suggest"}),
    "completion-fuzzy": lambda user: suggest(prefix=user.typed(), completion={"field": "suggest", "fuzzy": {"fuzziness": "AUTO"}}),
    "edge-ngrams": lambda user: search(match("title.prefixes", user.typed(), operator="and")),
    "search-as-you-type": lambda user: search(multi_match(user.typed(), type="bool_prefix", fields=["name", "name._2gram", "name._3gram"])),
    "nested": lambda user: search(variants(user)),
    "nested-inner-hits": lambda user: search(variants(user, inner_hits={})),
}
ARTICLE_SEARCHES: dict[str, Search] = {
    "highlight-long": lambda user: search(match("body", user.words(3)), highlight={"fields": {"body": {}}}, _source=["title"]),
}
SEARCHES = {
    name: (index, build)
    for index, searches in ((PRODUCTS, PRODUCT_SEARCHES), (OFFERS, OFFER_SEARCHES), (ARTICLES, ARTICLE_SEARCHES))
    for name, build in searches.items()
}


def distinct_searches(catalogue: Catalogue, name: str) -> Iterator[Request]:
    """Yields seeded requests of one kind, of which no two are equal."""
    index, build = SEARCHES[name]
    user = Shopper(catalogue, index, name)
    seen = set()
    repeats = 0
    while repeats < REPEATS_MAX:
        body = json.dumps(build(user)).encode()
        if body in seen:
            repeats += 1
            continue
        repeats = 0
        seen.add(body)
        yield Request(f"/{index}/_search?request_cache=false", body)
    raise Failure(f"the documents allow only {len(seen)} different searches of the kind {name}: use more documents, or less time")
