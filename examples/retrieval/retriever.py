"""BM25 search in an index on disk. To build the index: python retriever.py CORPUS.jsonl FOLDER"""

import functools
import json
import os
import sys

from tantivy import (
    Document,
    Filter,
    Index,
    Occur,
    Query,
    SchemaBuilder,
    Searcher,
    TextAnalyzerBuilder,
    Tokenizer,
)

SCHEMA = SchemaBuilder().add_text_field("contents", stored=True, tokenizer_name="english", index_option="freq").build()
ENGLISH = (
    TextAnalyzerBuilder(Tokenizer.simple())
    .filter(Filter.lowercase())
    .filter(Filter.ascii_fold())
    .filter(Filter.stopword("english"))
    .filter(Filter.stemmer("english"))
    .build()
)
MAX_WORDS = 32  # of a query, so that a rambling one does not reach the time limit


def contents_of(line: str) -> object:
    try:
        return json.loads(line)["contents"]
    except (ValueError, KeyError, TypeError):
        return None


def build(corpus: str, folder: str) -> None:
    """Indexes the field `contents` of each line, into a folder that does not exist yet."""
    with open(corpus, encoding="utf-8-sig") as lines:
        os.makedirs(folder)
        index = Index(SCHEMA, folder)
        index.register_tokenizer("english", ENGLISH)
        # More threads would shuffle passages of equal score.
        writer = index.writer(heap_size=500_000_000, num_threads=1)
        for number, line in enumerate(lines, 1):
            if line.isspace():
                continue
            contents = contents_of(line)
            if not isinstance(contents, str):
                sys.exit(
                    f'line {number} of {corpus} is not like {{"contents": "a passage"}}: correct it, remove {folder}, and build again'
                )
            writer.add_document(Document(contents=contents))
    writer.commit()
    writer.wait_merging_threads()


@functools.cache
def load(folder: str) -> Searcher:
    """Maps the index into memory. All processes share its pages."""
    if not os.path.isdir(folder):
        raise FileNotFoundError(f"there is no index in {os.path.abspath(folder)}: build it with retriever.py")
    searcher = Index.open(folder).searcher()
    if not searcher.num_docs:  # an interrupted build leaves an empty index, with which every answer would be wrong
        raise ValueError(f"the index in {folder} is empty: remove it, and build it again")
    return searcher


def search(folder: str, query: str, top_k: int) -> list[str]:
    """Returns the best passages. A query is plain words, so the model cannot cause a syntax error."""
    words = ENGLISH.analyze(query)[:MAX_WORDS]
    any_word = Query.boolean_query(
        [(Occur.Should, Query.term_query(SCHEMA, "contents", word, "freq")) for word in words]
    )
    searcher = load(folder)
    hits = searcher.search(any_word, top_k, count=False).hits
    return [searcher.doc(address)["contents"][0] for _, address in hits]


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    build(sys.argv[1], sys.argv[2])
    print(f"indexed {load(sys.argv[2]).num_docs} passages")
