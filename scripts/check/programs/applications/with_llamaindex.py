"""LlamaIndex's vector store: it writes at one address, and searches at both."""
# mypy: disable-error-code="import-not-found"

from typing import Any

from llama_index.core.schema import NodeRelationship, RelatedNodeInfo, TextNode
from llama_index.core.vector_stores.types import (
    FilterOperator,
    MetadataFilter,
    MetadataFilters,
    VectorStoreQuery,
    VectorStoreQueryMode,
)
from llama_index.vector_stores.opensearch import (
    OpensearchVectorClient,
    OpensearchVectorStore,
)
from opensearchpy import OpenSearch

from .common import (
    CONNECTION,
    DIMENSIONS,
    INDEX,
    QUESTION,
    RARE,
    READER,
    TEXTS,
    WRITER,
    Text,
    embed,
    expect,
)

PIPELINE = {
    "phase_results_processors": [
        {"normalization-processor": {"combination": {"technique": "arithmetic_mean", "parameters": {"weights": [0.8, 0.2]}}}}
    ]
}


def node(text: Text) -> Any:
    source = {NodeRelationship.SOURCE: RelatedNodeInfo(node_id=f"source{text.id}")}
    return TextNode(id_=text.id, text=text.text, embedding=embed(text.text), metadata={"year": text.year}, relationships=source)


def open_store(url: str) -> Any:
    return OpensearchVectorStore(OpensearchVectorClient(url, INDEX, DIMENSIONS, search_pipeline=INDEX, **CONNECTION))


def ids(store: Any, count: int, **options: object) -> str:
    return "".join(store.query(VectorStoreQuery(query_embedding=embed(QUESTION), similarity_top_k=count, **options)).ids)


def main() -> None:
    OpenSearch(WRITER, **CONNECTION).search_pipeline.put(id=INDEX, body=PIPELINE)
    writer = open_store(WRITER)
    writer.add([node(text) for text in TEXTS])
    reader = open_store(READER)
    recent = MetadataFilters(filters=[MetadataFilter(key="year", value=2021, operator=FilterOperator.GTE)])
    for store in (writer, reader):
        expect("nearest", ids(store, 3), "abc")
        expect("filtered", ids(store, 2, filters=recent), "bc")
        expect("by text", ids(store, 4, mode=VectorStoreQueryMode.TEXT_SEARCH, query_str=RARE), "d")
        expect("hybrid", ids(store, 2, mode=VectorStoreQueryMode.HYBRID, query_str=RARE), "da")
    writer.delete("sourcea")
    for store in (writer, reader):
        expect("after a deletion", ids(store, 4), "bcd")
    writer.clear()
    for store in (writer, reader):
        expect("after clearing", ids(store, 4), "")


if __name__ == "__main__":
    main()
