"""Writes the data sets of the tests with pyarrow and Hugging Face datasets.

    pip install datasets pillow && python make.py

Each set is written as JSONL and as Parquet. Some are also Arrow files and saved folders.
"""
import datetime
import decimal
import io
import json
import pathlib
import shutil

import datasets
import pyarrow as pa
import pyarrow.parquet as pq
from PIL import Image

HERE = pathlib.Path(__file__).parent
QUESTIONS = [("Ann has 3 apples and buys 4 more. How many has she?", "3 + 4 = <<3+4=7>>7\n#### 7"),
             ("A train of “50” wagons\tloses 1 \\ 2 of them.", "50 / 2 = 25\n#### 25")]


def user(text):
    return [{"role": "user", "content": text}]


def tool(name, **properties):
    return {"type": "function", "name": name, "description": f"Calls {name}.", "strict": True,
            "parameters": {"type": "object", "properties": properties, "required": list(properties)}}


SETS = {
    "gsm8k": [{"question": q, "answer": a} for q, a in QUESTIONS],
    "verl": [{"data_source": "openai/gsm8k", "prompt": user(q + " Answer after \"####\"."), "ability": "math",
              "reward_model": {"style": "rule", "ground_truth": a.split("#### ")[1]},
              "extra_info": {"split": "train", "index": i, "answer": a, "question": q}}
             for i, (q, a) in enumerate(QUESTIONS)],
    "skyrl": [{"data_source": "gsm8k", "prompt": [{"role": "system", "content": "Think."}, *user(q)], "env_class": "gsm8k",
               "reward_spec": {"method": "rule", "ground_truth": a.split("#### ")[1]}, "extra_info": {"index": i}}
              for i, (q, a) in enumerate(QUESTIONS)],
    "trl_text": [{"prompt": q, "solution": a, "level": x} for (q, a), x in zip(QUESTIONS, [1, 2.5])],
    "trl_messages": [{"messages": [*user(q), {"role": "assistant", "content": a}], "source": None if i else "web"}
                     for i, (q, a) in enumerate(QUESTIONS)],
    "nemo_gym": [{"id": i + 10, "responses_create_params": {"input": user(q), "tools": [
                      tool("get_weather", city={"type": "string", "description": "A city."}),
                      tool("add", a={"type": "integer"}, b={"type": "integer"})]},
                  "expected_answer": a, "verifier": {"name": "number", "tolerance": 1e-7}}
                 for i, (q, a) in enumerate(QUESTIONS)],
    # Each row has only one of the two tools, so that the other one is null in columns.
    "padding": [{"prompt": user("Search."), "extra_info": {"tools_kwargs": {"search": {"create_kwargs": {"k": 3}}}}, "hint": "a"},
                {"prompt": user("Read."), "extra_info": {"tools_kwargs": {"read": {"create_kwargs": {"n": [1, 2]}}}}}],
}


def write_types():
    """Writes one column of each type."""
    when = datetime.datetime(2026, 1, 31, 12, 30)
    columns = {
        "prompt": pa.array(["a", "b"], pa.large_string()),
        "int8": pa.array([1, None], pa.int8()),
        "uint64": pa.array([2**64 - 1, 0], pa.uint64()),
        "float32": pa.array([0.1, float("nan")], pa.float32()),
        "float64": pa.array([1e21, -0.0], pa.float64()),
        "bool": pa.array([True, False]),
        "decimal": pa.array([decimal.Decimal("12.50"), decimal.Decimal("-0.01")], pa.decimal128(10, 2)),
        "timestamp": pa.array([when, when], pa.timestamp("ms")),
        "zoned": pa.array([when, when], pa.timestamp("us", "UTC")),
        "date": pa.array([when.date(), None], pa.date32()),
        "kind": pa.array(["x", "y"]).dictionary_encode(),
        "text_bytes": pa.array([b"plain", b"text"], pa.binary()),
        "image": pa.array([{"bytes": b"\x89PNG\r\n", "path": "a.png"}, {"bytes": b"\xff\xd8", "path": None}]),
        "map": pa.array([[("a", 1), ("b", None)], []], pa.map_(pa.string(), pa.int64())),
        "lists": pa.array([[[1, 2], []], None], pa.list_(pa.list_(pa.int32()))),
        "fixed": pa.array([[1.5, 2.0], [3.0, 4.0]], pa.list_(pa.float64(), 2)),
        "json": pa.array(['{"b": 1, "a": [null]}', None], pa.json_()),
        "nothing": pa.nulls(2),
    }
    table = pa.table(columns)
    pq.write_table(table, HERE / "types.parquet")
    with pa.ipc.new_file(HERE / "types.arrow", table.schema) as f:
        f.write_table(table)


def write_pictures():
    """Writes two rows with pictures of one size in each form. The files beside them are the pictures."""
    folder = HERE / "pictures"
    shutil.rmtree(folder, ignore_errors=True)
    folder.mkdir()
    files = {}
    for name in ("red.png", "blue.png", "green.jpg"):
        Image.new("RGB", (8, 6), name.split(".")[0]).save(folder / name)
        files[name] = (folder / name).read_bytes()
    red, blue, green = ({"bytes": data, "path": None} for data in files.values())
    problems = ["<image>Find x.", "Is <image> like <image>?"]
    images = [[red], [blue, green]]

    geometry = datasets.Dataset.from_dict({"images": images, "problem": problems, "answer": ["3", "4"]})
    geometry = geometry.cast_column("images", datasets.List(datasets.Image()))
    geometry.to_parquet(folder / "geometry3k.parquet")
    geometry.to_csv(folder / "geometry3k.csv")
    geometry.save_to_disk(folder / "saved")
    (folder / "saved" / "data-00000-of-00001.arrow").rename(folder / "geometry3k.arrow")
    shutil.rmtree(folder / "saved")

    def for_verl(row, i):
        return {"data_source": "hiyouga/geometry3k", "prompt": user(row["problem"]), "ability": "math",
                "reward_model": {"style": "rule", "ground_truth": row["answer"]},
                "extra_info": {"index": i, "answer": row["answer"], "question": row["problem"]}}
    geometry.map(for_verl, with_indices=True, remove_columns=["problem", "answer"]).to_parquet(folder / "verl.parquet")

    slot = {"type": "image"}
    parts = [[slot, {"type": "text", "text": "Find x."}],
             [{"type": "text", "text": "Is "}, slot, {"type": "text", "text": " like "}, slot, {"type": "text", "text": "?"}]]
    geometry.remove_columns("problem").add_column("prompt", [user(p) for p in parts]).to_parquet(folder / "trl.parquet")

    mmmu = datasets.Dataset.from_dict({
        "question": ["<image 1>Find x.", "Is <image 2> like <image 1>?"], "answer": ["3", "4"],
        "image_1": [red, green], "image_2": [blue, blue], "image_3": [None, None]})
    for name in ("image_1", "image_2", "image_3"):
        mmmu = mmmu.cast_column(name, datasets.Image())
    mmmu.to_parquet(folder / "mmmu.parquet")

    paths = [[{"bytes": None, "path": name} for name in names] for names in (["red.png"], ["blue.png", "green.jpg"])]
    pq.write_table(pa.table({"figures": paths, "problem": problems}), folder / "paths.parquet")
    raw = [[picture["bytes"] for picture in row] for row in images]
    pq.write_table(pa.table({"problem": problems, "extra": [{"shots": row} for row in raw]}), folder / "raw.parquet")

    other = io.BytesIO()
    Image.new("RGB", (8, 6)).save(other, "PCX")
    damaged = [files["red.png"], files["red.png"][:-20], other.getvalue(), b"", b"<svg xmlns='x'/>", None]
    pq.write_table(pa.table({"prompt": ["q"] * len(damaged), "screen": damaged}), folder / "damaged.parquet")


def main():
    write_pictures()
    for name, rows in SETS.items():
        (HERE / f"{name}.jsonl").write_text("".join(json.dumps(r, ensure_ascii=name == "gsm8k") + "\n" for r in rows))
        pq.write_table(pa.Table.from_pylist(rows if name != "padding" else [dict(r, hint=r.get("hint")) for r in rows]),
                       HERE / f"{name}.parquet", compression="zstd" if name == "verl" else "snappy")
    write_types()
    pq.write_table(pa.table({"prompt": ["first", "second"], "answer": ["007", "008"]}), HERE / "checksums.parquet",
                   write_page_checksum=True, compression="none", write_statistics=False, use_dictionary=["answer"],
                   data_page_size=1, write_batch_size=1)
    table = pa.Table.from_pylist(SETS["verl"])
    with pa.ipc.new_stream(HERE / "verl.arrows", table.schema) as f:
        for batch in table.to_batches(max_chunksize=1):
            f.write_batch(batch)
    for name in ("gsm8k", "nemo_gym"):
        shutil.rmtree(HERE / name, ignore_errors=True)
        datasets.load_dataset("json", data_files=str(HERE / f"{name}.jsonl"), split="train").save_to_disk(HERE / name, num_shards=2)
    both = datasets.Dataset.from_list(SETS["gsm8k"])
    for name, splits in {"splits": ["test", "train"], "no_train": ["test", "validation"]}.items():
        shutil.rmtree(HERE / name, ignore_errors=True)
        datasets.DatasetDict({s: both.select([i]) for i, s in enumerate(splits)}).save_to_disk(HERE / name)


main()
