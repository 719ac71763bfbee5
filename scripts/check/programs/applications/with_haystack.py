"""Haystack's document store and retrievers: it writes at one address, and searches at both."""
# mypy: disable-error-code="import-not-found"

from typing import Any

from haystack import Document
from haystack.document_stores.errors import DuplicateDocumentError
from haystack.document_stores.types import DuplicatePolicy
from haystack_integrations.components.retrievers.opensearch import (
    OpenSearchBM25Retriever,
    OpenSearchEmbeddingRetriever,
)
from haystack_integrations.document_stores.opensearch import OpenSearchDocumentStore

from .common import (
    CONNECTION,
    DIMENSIONS,
    INDEX,
    QUESTION,
    RARE,
    READER,
    TEXTS,
    WRITER,
    embed,
    expect,
)


def ids(result: dict[str, list[Any]]) -> str:
    return "".join(document.id for document in result["documents"])


def nearest(store: Any, count: int, filters: object = None) -> str:
    return ids(OpenSearchEmbeddingRetriever(document_store=store, top_k=count).run(embed(QUESTION), filters=filters))


def is_refused(store: Any, document: Any) -> bool:
    try:
        store.write_documents([document], policy=DuplicatePolicy.FAIL)
    except DuplicateDocumentError:
        return True
    return False


def main() -> None:
    writer, reader = (OpenSearchDocumentStore(hosts=url, index=INDEX, embedding_dim=DIMENSIONS, **CONNECTION) for url in (WRITER, READER))
    documents = [Document(id=text.id, content=text.text, embedding=embed(text.text), meta={"year": text.year}) for text in TEXTS]
    expect("written", writer.write_documents(documents), len(TEXTS))
    expect("a duplicate is refused", is_refused(writer, documents[0]), True)
    recent = {"field": "meta.year", "operator": ">=", "value": 2021}
    for store in (writer, reader):
        expect("nearest", nearest(store, 3), "abc")
        expect("filtered", nearest(store, 4, recent), "bcd")
        expect("by text", ids(OpenSearchBM25Retriever(document_store=store).run(RARE)), "d")
    writer.delete_documents(["a"])
    for store in (writer, reader):
        expect("after a deletion", nearest(store, 4), "bcd")

    # It creates the index from the settings that it has read, so those must be acceptable at either address.
    writer.delete_all_documents(recreate_index=True)
    expect("after recreating the index", (writer.count_documents(), reader.count_documents()), (0, 0))
    writer.write_documents(documents)
    for store in (writer, reader):
        expect("in the new index", nearest(store, 4), "abcd")


if __name__ == "__main__":
    main()
