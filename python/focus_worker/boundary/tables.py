"""Takes the data out of the arrays, tables and database rows of libraries, whose own texts can leave some out.

It imports no library: a value can only be of one that the user's code has imported.
"""

from __future__ import annotations

import itertools
import math
import re
import struct
import sys
from collections.abc import Callable, Iterable, Iterator
from contextlib import ExitStack, suppress
from typing import Any

NUMBER = re.compile(r"\d+\.?\d*(?:e[-+]?\d+)?")
ELISION = re.compile(r"\.\.\.|…")
MAX_CELLS = 1_000_000  # of one table or array, which is more than a model can read
PANDAS_LIMITS = ("max_rows", "max_columns", "max_colwidth", "max_seq_items")


def table(columns: Iterable[object], rows: Iterable[Iterable[object]]) -> dict[str, object]:
    """Returns a table with each name once, which saves tokens. Two columns can have the same name."""
    names = list(columns)
    most = MAX_CELLS // max(1, len(names))
    kept = [cells(row) for row in itertools.islice(rows, most + 1)]
    cut = {"cut": f"only the first {most} rows are shown"} if len(kept) > most else {}
    return {**cut, "columns": names, "rows": kept[:most]}


def cells(row: Iterable[Any]) -> list[object]:
    """Returns a row with Python's numbers in the place of NumPy's, which print their types."""
    numpy = sys.modules.get("numpy")
    kinds = (numpy.number, numpy.bool_) if numpy else ()
    return [cell.item() if isinstance(cell, kinds) and cell.dtype.kind != "m" else cell for cell in row]


def nested(array: Any) -> object:
    """Returns an array of NumPy or torch as lists."""
    if math.prod(array.shape) <= MAX_CELLS:
        return array.tolist()
    cut = f"only the first {MAX_CELLS} cells of the shape {tuple(array.shape)} are shown"
    return {"cut": cut, "cells": array.reshape(-1)[:MAX_CELLS].tolist()}


def record(names: Iterable[object], values: Iterable[object]) -> object:
    """Returns one row as a dict. It returns pairs if a name repeats, as `id` does after a join."""
    pairs = list(zip(names, values))
    return dict(pairs) if len(dict(pairs)) == len(pairs) else pairs


def of_numpy(array: Any) -> object:
    # tolist gives a time with nanoseconds as a bare integer.
    return nested(array.astype(str) if array.dtype.kind in "Mm" else array)


def of_pandas(frame: Any) -> object:
    index = frame.index
    if index.names == [None] and index.equals(sys.modules["pandas"].RangeIndex(len(index))):
        return table(frame.columns, frame.itertuples(index=False, name=None))
    name = "" if not any(index.names) else index.name or tuple(index.names)
    return table([name, *frame.columns], frame.itertuples(name=None))


def of_polars(frame: Any) -> object:
    return table(frame.columns, frame.iter_rows())


def of_lazy_polars(lazy: Any) -> object:
    return of_polars(lazy.collect())


def of_query(query: Iterable[object]) -> object:
    return list(query)


def of_arrow(arrow: Any) -> object:
    rows = (row for batch in arrow.to_batches(1024) for row in zip(*(one.to_pylist() for one in batch.columns)))
    return table(arrow.column_names, rows)


# This is the closed list of the classes whose data focus takes out, by their modules.
CONVERSIONS: dict[str, dict[str, Callable[[Any], object]]] = {
    "numpy": {"ndarray": of_numpy},
    "torch": {"Tensor": lambda tensor: nested(tensor.to_dense())},
    "pandas": {
        "DataFrame": of_pandas,
        "Series": lambda series: of_pandas(series.to_frame("" if series.name is None else series.name)),
        "Index": cells,
    },
    "pandas.api.extensions": {"ExtensionArray": cells},
    "polars": {"DataFrame": of_polars, "LazyFrame": of_lazy_polars, "Series": list},
    "pyarrow": {
        "Table": of_arrow,
        "RecordBatch": lambda batch: of_arrow(sys.modules["pyarrow"].table(batch)),
        "Array": lambda array: array.to_pylist(),
        "ChunkedArray": lambda array: array.to_pylist(),
    },
    "datasets": {"Dataset": lambda rows: table(rows.column_names, (row.values() for row in rows))},
    "sqlite3": {"Row": lambda row: record(row.keys(), row)},
    "sqlalchemy.engine": {"Row": tuple},
    "sqlalchemy.orm": {"Query": of_query},
    "re": {"Match": lambda match: match[0]},
}
# The text of such a value is a plan or a statement, which has the words of its rows only by chance.
LAZY = (of_lazy_polars, of_query)


def conversion_of(value: object, printed_by: str) -> Callable[[Any], object] | None:
    """Returns the function that takes the data out of a value, or None if its class is not on the list.

    printed_by is the package whose class writes the value's text. A subclass with its own text may hide data on purpose.
    """
    for module, classes in CONVERSIONS.items():
        if module in sys.modules and printed_by in ("builtins", module.partition(".")[0]):
            for name, convert in classes.items():
                if isinstance(value, getattr(sys.modules[module], name, ())):
                    return convert
    if printed_by == "builtins" and hasattr(value, "_sa_instance_state"):
        return of_mapped
    return None


def of_mapped(row: Any) -> object:
    """Returns the columns of an object of SQLAlchemy's ORM."""
    columns = sys.modules["sqlalchemy"].inspect(row).mapper.column_attrs
    return {column.key: getattr(row, column.key) for column in columns}


def has_no_rows(cursor: Any) -> bool:
    """Says whether a value is the result of a statement such as UPDATE. Most drivers raise an error if it is read."""
    return hasattr(type(cursor), "fetchall") and (
        getattr(cursor, "returns_rows", True) is False or getattr(cursor, "description", ()) is None
    )


def shows_all(text: str, data: object) -> bool:
    """Says whether a library's text has all of its data: nothing is left out, cut or rounded."""
    if ELISION.search(text) and len(ELISION.findall(text)) != len(ELISION.findall(repr(data))):
        return False
    numbers = set(readings(text))
    for cell in leaves(data):
        if isinstance(cell, float):
            is_shown = abs(cell) in numbers or not math.isfinite(cell)
        else:
            is_shown = type(cell) not in (str, int) or str(cell) in text or repr(cell).strip("'\"") in text
        if not is_shown:
            return False
    return True


def readings(text: str) -> Iterator[float]:
    """Yields what each number in a text can stand for, without its sign. In an array of float32, 0.1 is 0.10000000149."""
    for number in map(float, NUMBER.findall(text)):
        yield number
        for size in "fe":
            with suppress(OverflowError):
                yield struct.unpack(size, struct.pack(size, number))[0]


def leaves(data: object) -> Iterator[object]:
    if isinstance(data, (dict, list, tuple)):
        for item in data.values() if isinstance(data, dict) else data:
            yield from leaves(item)
    elif isinstance(data, complex):
        yield from (data.real, data.imag)
    else:
        yield data


def unabridged(show: Callable[[object], str], value: object) -> str:
    """Returns the text of an object. If it prints an array or a table, the library leaves nothing out of that."""
    text = show(value)
    if not ELISION.search(text):
        return text
    # The dots can also be the author's own. Then they stay, because the text is the same again.
    with ExitStack() as options:
        if numpy := sys.modules.get("numpy"):
            options.enter_context(numpy.printoptions(threshold=sys.maxsize))
        if torch := sys.modules.get("torch._tensor_str"):
            options.enter_context(torch.printoptions(threshold=sys.maxsize))
        if pandas := sys.modules.get("pandas"):
            for name in PANDAS_LIMITS:
                options.enter_context(pandas.option_context(f"display.{name}", None))
        if polars := sys.modules.get("polars"):
            limits = {"tbl_rows": -1, "tbl_cols": -1, "fmt_str_lengths": 2**31 - 1, "fmt_table_cell_list_len": -1}
            options.enter_context(polars.Config(**limits))
        return show(value)
