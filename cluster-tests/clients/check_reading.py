"""Reads whole indices with the helpers of opensearch-py, the two DSL packages and elasticdump, and compares the contents.

    check_reading.py SOURCE_URL [TARGET_URL]

Copies go to the target, or without one to the source. elasticdump is looked up in $CLIENTS_HOME.
"""
import asyncio
import os
import subprocess
import sys

from check_py import document, expect, run
from opensearch_dsl import MultiSearch, Search
from opensearchpy import AsyncOpenSearch, OpenSearch, helpers

INDEX = "client-reading"
DOCUMENTS = {str(number): document(number) for number in range(1_200)}


def expect_all(hits):
    """Expects each document exactly once, unchanged."""
    hits = list(hits)
    expect(len(hits), len(DOCUMENTS))
    expect({hit["_id"]: hit["_source"] for hit in hits}, DOCUMENTS)


class Reading:
    def __init__(self, source_url, target_url):
        self.source_url, self.target_url = source_url, target_url
        self.source, self.target = (OpenSearch([url], timeout=60, max_retries=0) for url in (source_url, target_url))

    def clean(self):
        for client in (self.source, self.target):
            client.indices.delete(index=f"{INDEX}*")

    def load(self):
        self.source.indices.create(index=INDEX, body={"settings": {"number_of_shards": 3, "number_of_replicas": 0}})
        helpers.bulk(self.source, ({"_index": INDEX, "_id": key, "_source": value} for key, value in DOCUMENTS.items()), refresh=True)

    def expect_copy(self, index):
        self.target.indices.refresh(index=index)
        expect_all(self.target.search(index=index, size=2 * len(DOCUMENTS))["hits"]["hits"])

    def check_scan(self):
        expect_all(helpers.scan(self.source, index=INDEX, size=100))
        expect(self.source.indices.stats(index=INDEX)["_all"]["total"]["search"]["scroll_current"], 0)

    def check_scan_in_order(self):
        for body in ({}, {"sort": {"day": "desc"}}, {"query": {"match": {"title": "document 7"}}}):
            at_once = self.source.search(index=INDEX, body=body, size=len(DOCUMENTS))["hits"]["hits"]
            expect(list(helpers.scan(self.source, index=INDEX, query=body, size=70, preserve_order=True)), at_once)

    def check_sliced_scan(self):
        for count in (2, 7):
            slices = (helpers.scan(self.source, index=INDEX, query={"slice": {"id": n, "max": count}}, size=100) for n in range(count))
            expect_all(hit for hits in slices for hit in hits)

    def check_point_in_time(self):
        pit = self.source.create_pit(index=INDEX, keep_alive="1m")["pit_id"]
        body, hits = {"pit": {"id": pit}, "sort": "number", "size": 500}, []
        while page := self.source.search(body=body)["hits"]["hits"]:
            hits += page
            body["search_after"] = page[-1]["sort"]
        expect_all(hits)
        expect(self.source.delete_pit(body={"pit_id": [pit]})["pits"], [{"successful": True, "pit_id": pit}])

    def check_reindex_helper(self):
        helpers.reindex(self.source, INDEX, f"{INDEX}-copy", target_client=self.target)
        self.expect_copy(f"{INDEX}-copy")

    def check_async_scan_and_reindex(self):
        async def read():
            async with AsyncOpenSearch([self.source_url]) as source, AsyncOpenSearch([self.target_url]) as target:
                expect_all([hit async for hit in helpers.async_scan(source, index=INDEX, size=250)])
                await helpers.async_reindex(source, INDEX, f"{INDEX}-async", target_client=target)

        asyncio.run(read())
        self.expect_copy(f"{INDEX}-async")

    def check_opensearch_dsl(self):
        search = Search(using=self.source, index=INDEX)
        expect_all({"_id": hit.meta.id, "_source": hit.to_dict()} for hit in search.scan())
        highlighted = search.query("match", title="7").highlight("title")
        suggested = search.suggest("fix", "documnet", term={"field": "title"})
        first, second = MultiSearch(using=self.source).add(highlighted).add(suggested).execute()
        expect([list(hit.meta.highlight.title) for hit in first], [["document number <em>7</em>"]])
        expect(second.suggest.fix[0].options[0].text, "document")

    def check_django_opensearch_dsl(self):
        Book, BookDocument = django_application(self.source_url)
        BookDocument.init()
        books = [Book.objects.create(title=f"volume {number}", pages=number) for number in range(12)]
        books[0].delete()
        books[1].title = "revised"
        books[1].save()
        indexed = sorted((int(hit.meta.id), hit.title, hit.pages) for hit in BookDocument.search().params(size=5).scan())
        expect(indexed, list(Book.objects.order_by("id").values_list("id", "title", "pages")))
        expect(list(BookDocument.search().query("match", title="revised").to_queryset()), [books[1]])

    def check_elasticdump(self):
        program, copy = os.path.join(os.environ["CLIENTS_HOME"], "node_modules/.bin/elasticdump"), f"{INDEX}-dump"
        for part in ("settings", "mapping", "data"):
            ends = [f"--input={self.source_url}/{INDEX}", f"--output={self.target_url}/{copy}"]
            subprocess.run([program, *ends, f"--type={part}", "--limit=500", "--quiet"], check=True, timeout=120)
        self.expect_copy(copy)
        expect(self.target.indices.get_mapping(index=copy)[copy], self.source.indices.get_mapping(index=INDEX)[INDEX])


def django_application(url):
    """Returns a model in an in-memory database, and the document class that mirrors it."""
    import django
    from django.conf import settings
    from django.db import connection, models

    settings.configure(
        INSTALLED_APPS=["django_opensearch_dsl"],
        DATABASES={"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": ":memory:"}},
        OPENSEARCH_DSL={"default": {"hosts": url}},
        OPENSEARCH_DSL_AUTO_REFRESH=True,
    )
    django.setup()
    from django_opensearch_dsl import Document
    from django_opensearch_dsl.registries import registry

    class Book(models.Model):
        title = models.CharField(max_length=100)
        pages = models.IntegerField()

        class Meta:
            app_label = "django_opensearch_dsl"

    @registry.register_document
    class BookDocument(Document):
        class Index:
            name = f"{INDEX}-django"

        class Django:
            model = Book
            fields = ["title", "pages"]

    with connection.schema_editor() as editor:
        editor.create_model(Book)
    return Book, BookDocument


def main(arguments):
    if len(arguments) not in (1, 2):
        print(__doc__)
        return 2
    reading = Reading(arguments[0], arguments[-1])
    reading.clean()
    reading.load()
    failed = run(reading)
    reading.clean()
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
