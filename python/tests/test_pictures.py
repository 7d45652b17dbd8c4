"""The pictures of rows: from a run and from a job, in packs, and for the converters."""

import asyncio
import base64
import io
import json
import pathlib
import pickle
import shutil
import subprocess
import sys
import tempfile
import unittest
from unittest import mock

import numpy
import pyarrow
import runs
import shown
from focus_rollouts import AsyncJob, Job, JobError, Run, RunError, pack, pictures, trainers
from focus_rollouts._protocol import _wire
from focus_rollouts._rows import _pictures
from PIL import Image
from shown import file_of, noise, pixels

DATA = runs.REPOSITORY / "dataset/testdata"


def coloured(*names):
    return pixels(Image.open(DATA / f"pictures/{name}.png").convert("RGB") for name in names)


class Stored(unittest.TestCase):
    """The last two rows of the run differ only in their second picture."""

    def setUp(self):
        self.dir = shutil.copytree(DATA / "v5", pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()), "run"))
        *self.texts, self.first, self.second = Run(self.dir).rows()

    def test_each_row_has_its_own(self):
        self.assertEqual(
            [pixels(pictures(row)) for row in (self.first, self.second)],
            [coloured("red", "green"), coloured("red", "blue")],
        )
        self.assertEqual([image for row in [*self.texts, *Run(DATA / "v4").rows()] for image in pictures(row)], [])

    def test_a_pickle_has_each_picture_once_and_needs_no_folder(self):
        red = (self.dir / "pictures" / self.first["pictures"][0]["sha256"]).read_bytes()
        sent = pickle.dumps([self.first, self.second])
        shutil.rmtree(self.dir)
        self.assertEqual(sent.count(red), 1)
        self.assertEqual(pixels(pictures(pickle.loads(pickle.dumps(pickle.loads(sent)))[1])), coloured("red", "blue"))

    def test_a_row_from_json(self):
        row = json.loads(json.dumps(self.second))
        self.assertEqual(row, self.second)
        self.assertRaisesRegex(ValueError, r"with_pictures\(row\)", pictures, row)
        self.assertEqual(pixels(pictures(Run(self.dir).with_pictures(row))), coloured("red", "blue"))
        row["pictures"][0]["sha256"] = "../manifest.json"
        self.assertRaisesRegex(RunError, "no SHA-256", pictures, Run(self.dir).with_pictures(row))

    def test_a_damaged_and_a_missing_file(self):
        green, blue = (self.dir / "pictures" / row["pictures"][1]["sha256"] for row in (self.first, self.second))
        green.replace(blue)
        self.assertRaisesRegex(RunError, f"{green.name} is missing", pictures, self.first)
        self.assertRaisesRegex(RunError, f"{blue.name} is damaged", pictures, self.second)

    def test_reading_and_packing_import_no_pillow(self):
        code = "import sys, focus_rollouts as f; f.pack(f.Run(sys.argv[1]).rows()); assert 'PIL' not in sys.modules"
        subprocess.run([sys.executable, "-c", code, self.dir], check=True)

    def test_a_pack_shares_only_equal_pictures(self):
        [packed] = pack([self.first, self.second, self.first])
        ids = self.first["token_ids"]
        self.assertEqual(packed.ids.tolist(), ids[:-1] + ids[12:-1])
        self.assertEqual([entry["start"] for entry in packed.pictures], [2, 12, 19])
        for predictor, number in zip(
            packed.predictors[packed.targets == ids[-1]], packed.rows[packed.targets == ids[-1]], strict=True
        ):
            seen = [entry["sha256"] for entry in packed.pictures if packed.mask()[predictor, entry["start"]]]
            self.assertEqual(
                seen, [entry["sha256"] for entry in (self.second if number == 1 else self.first)["pictures"]]
            )

    def test_a_pack_cuts_no_picture(self):
        def routed(differs_at):
            experts = (numpy.arange(19) == differs_at).astype(numpy.uint8)
            return self.first | {
                "arrays": [
                    {
                        "name": "routed_experts",
                        "dtype": "uint8",
                        "shape": [19, 1, 1],
                        "data": experts.tobytes(),
                        "offsets": [],
                    }
                ]
            }

        other_ids = self.first | {
            "token_ids": [7 if at == 14 else token for at, token in enumerate(self.first["token_ids"])]
        }
        for name, rows in ("other experts", [routed(None), routed(14)]), ("other ids", [self.first, other_ids]):
            [packed] = pack(rows)
            self.assertEqual((len(packed.ids), [entry["start"] for entry in packed.pictures]), (26, [2, 12, 19]), name)
        [early] = pack([self.first | {"loss_mask": self.first["loss_mask"][:12] + [0] * 8}])
        self.assertEqual([entry["start"] for entry in early.pictures], [2])
        with self.assertRaisesRegex(ValueError, "trains a token of image"):
            pack([self.first | {"loss_mask": [int(at == 12) for at in range(20)]}])

    def test_each_converter_passes_them_on_or_refuses(self):
        row = (
            self.first
            | {"weights": [1.0] * 20, "branch": []}
            | dict.fromkeys(("group_id", "rollout_id", "sample_id"), "1")
        )
        self.assertEqual(pixels(trainers.verl(row)["multi_modal_data"]["images"]), coloured("red", "green"))
        self.assertNotIn("multi_modal_data", trainers.verl(self.texts[0]))
        for name, arguments in {
            "trl": [[row]],
            "prime_rl": [row, "env"],
            "nemo_rl": [row, 0],
            "areal": [row, {}],
            "tinker": [row],
        }.items():
            with (
                self.subTest(name),
                self.assertRaisesRegex(ValueError, "has images, and .* would train without them"),
            ):
                getattr(trainers, name)(*arguments)
        self.assertRaisesRegex(ValueError, "there is no processor", trainers.slime, row)


class Sent(unittest.TestCase):
    def received(self, value):
        return Image.open(io.BytesIO(base64.b64decode(_wire.plain(value).partition(";base64,")[2])))

    def test_an_image_keeps_what_it_shows(self):
        for mode in "1", "L", "LA", "P", "RGB", "RGBA", "CMYK":
            image = noise(1).convert(mode)
            if mode.endswith("A"):
                image.putalpha(noise(2).convert("L"))
            self.assertEqual(pixels([self.received(image).convert("RGBA")]), pixels([image.convert("RGBA")]), mode)

    def test_an_image_is_turned_as_its_file_would_be(self):
        exif = Image.Exif()
        exif[0x0112] = 6
        received = self.received(Image.open(io.BytesIO(file_of(noise(1), exif=exif))))
        self.assertEqual(
            (pixels([received]), dict(received.getexif())), (pixels([noise(1).rotate(-90, expand=True)]), {})
        )

    def test_only_the_bytes_of_a_picture(self):
        for kind in "PNG", "JPEG", "GIF", "WEBP", "BMP", "TIFF":
            self.assertEqual(self.received(file_of(noise(1), kind)).format, kind)
        self.assertRaisesRegex(TypeError, "<svg.*no PNG", _wire.plain, b"<svg/>")


class Live(unittest.TestCase):
    def setUp(self):
        self.dir = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        model = shown.tokenizer(self.dir)
        policy = {"kind": "server", "url": self.enterContext(shown.server(model)), "tokenizer": str(model)}
        (self.dir / "job.yaml").write_text(
            json.dumps(
                {
                    "policy": policy,
                    "reward": "number",
                    "search": {"kind": "group", "size": 2},
                    "agent": {"max_tokens": 4},
                }
            )
        )
        self.job = self.enterContext(Job(self.dir / "job.yaml", out=self.dir / "run"))

    def test_images_and_bytes_come_back_also_after_the_job_has_ended(self):
        question = {"prompt": "How many?", "answer": 1}
        parts = [{"type": "image", "image": noise(4)}, {"type": "text", "text": "How many?"}]
        forms = [
            {"image": noise(1)},
            {"images": [file_of(noise(2))]},
            {"image": {"bytes": file_of(noise(3)), "path": "gone.png"}},
            {"prompt": [{"role": "user", "content": parts}]},
        ]
        own = [self.job.play([question | form]) for form in forms]
        remote = asyncio.run(
            AsyncJob(Job.connect(self.job.url, self.job.key)).play(
                [question | {"image": noise(seed)} for seed in (1, 2, 3, 4)]
            )
        )
        sent = pickle.dumps(remote)
        self.job.close()
        want = [pixels([noise(seed)]) for seed in (1, 2, 3, 4) for _ in range(2)]
        self.assertEqual([pixels(pictures(row)) for batch in own for row in batch.rows()], want)
        shutil.rmtree(self.dir / "run")
        self.assertEqual([pixels(pictures(row)) for row in pickle.loads(sent).rows()], want)
        self.assertNotIn(self.job.key.encode(), sent)

    def test_what_the_job_sends_is_checked(self):
        [row, _] = (
            Job.connect(self.job.url, self.job.key)
            .play([{"prompt": "How many?", "answer": 1, "image": noise(1)}])
            .rows()
        )
        with mock.patch.object(_pictures, "request", return_value=pyarrow.py_buffer(file_of(noise(2)))):
            self.assertRaisesRegex(JobError, "damaged", pictures, row)
