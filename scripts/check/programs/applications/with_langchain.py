"""LangChain's vector store: it writes at one address, and searches at both."""
# mypy: disable-error-code="import-not-found, misc"

from typing import Any

from langchain_community.vectorstores import OpenSearchVectorSearch
from langchain_core.embeddings import Embeddings

from .common import (
    CONNECTION,
    INDEX,
    QUESTION,
    RARE,
    READER,
    TEXTS,
    WRITER,
    embed,
    expect,
)

# LangChain accepts only an identifier.
PIPELINE = INDEX.replace("-", "_")


class WordCounts(Embeddings):
    def embed_documents(self, texts: list[str]) -> list[list[float]]:
        return [embed(text) for text in texts]

    def embed_query(self, text: str) -> list[float]:
        return embed(text)


def ids(documents: list[Any]) -> str:
    return "".join(document.id for document in documents)


def main() -> None:
    # The default engine is nmslib, which OpenSearch 3 refuses for a new index.
    writer, reader = (OpenSearchVectorSearch(url, INDEX, WordCounts(), engine="faiss", **CONNECTION) for url in (WRITER, READER))
    writer.add_texts([text.text for text in TEXTS], [{"year": text.year} for text in TEXTS], ids=[text.id for text in TEXTS])
    writer.configure_search_pipelines(PIPELINE, keyword_weight=0.8, vector_weight=0.2)
    recent = {"range": {"metadata.year": {"gte": 2021}}}
    for store in (writer, reader):
        expect("nearest", ids(store.similarity_search(QUESTION, k=3)), "abc")
        expect("filtered", ids(store.similarity_search(QUESTION, k=2, efficient_filter=recent)), "bc")
        expect("exact", ids(store.similarity_search(QUESTION, k=2, search_type="script_scoring", pre_filter=recent)), "bc")
        expect("diverse", ids(store.max_marginal_relevance_search(QUESTION, k=2, fetch_k=4, lambda_mult=1.0)), "ab")
        hybrid = store.similarity_search(RARE, k=1, search_type="hybrid_search", search_pipeline=PIPELINE, query_text=RARE)
        expect("hybrid", ids(hybrid), "d")
    writer.delete(["a"])
    for store in (writer, reader):
        expect("after a deletion", ids(store.similarity_search(QUESTION, k=4)), "bcd")
    writer.delete_index()
    expect("the deleted index exists", (writer.index_exists(), reader.index_exists()), (False, False))


if __name__ == "__main__":
    main()
