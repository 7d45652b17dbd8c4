"""The trainer and focus-gradients load a vision-language model whole, and show it the pictures of each row."""

import argparse
import functools
import hashlib
import pathlib
import sys
import tempfile
import unittest

import torch
from flags import ROOT
from focus_rollouts import Run
from focus_rollouts.gradients._sketch import Sketcher
from grpo import packed, train
from models import load
from PIL import Image
from train import save

sys.path.append(str(ROOT / "examples/pictures"))
import colours
import tiny_model


class Pictures(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        torch.set_num_threads(1)
        cls.dir = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        cls.folder = cls.dir / "tiny"
        processor = tiny_model.make_processor()
        model = tiny_model.make_model(processor)
        model.save_pretrained(cls.folder)
        processor.save_pretrained(cls.folder)
        (cls.dir / "pictures").mkdir()
        # The prompts have the same ids. Only the pictures differ.
        cls.rows = [cls.row(model, processor, colour, word) for colour in ("red", "blue") for word in ("red", "blue")]

    @classmethod
    def row(cls, model, processor, colour, word):
        """Returns a row with the logprobs that transformers computes for it alone."""
        image = Image.new("RGB", (96, 64), colour)
        sha256 = hashlib.sha256(colours.png(image)).hexdigest()
        (cls.dir / "pictures" / sha256).write_bytes(colours.png(image))
        inputs = processor(
            text=f"Look<|vision_start|><|image_pad|><|vision_end|>{word}<|im_end|>", images=[image], return_tensors="pt"
        )
        ids = inputs["input_ids"][0]
        logprobs = model(**inputs).logits[0, :-1].log_softmax(-1).gather(1, ids[1:, None])[:, 0]
        start = ids.tolist().index(model.config.vision_start_token_id)
        return Run(cls.dir).with_pictures(
            {
                "sample_id": colour + word,
                "group_id": colour,
                "valid": 1,
                "anchor_logprobs": None,
                "token_ids": ids.tolist(),
                "loss_mask": [0] * (len(ids) - 2) + [1, 1],
                "logprobs": [0, *logprobs.tolist()],
                "advantages": [1 if word == colour else -1] * len(ids),
                "weights": [1] * len(ids),
                "pictures": [
                    {"sha256": sha256, "start": start, "length": len(ids) - 2 - start, "width": 96, "height": 64}
                ],
            }
        )

    def test_a_step_trains_the_vision_tower_and_the_checkpoint_has_it(self):
        model, processor = load(self.folder)
        args = argparse.Namespace(passes=1, steps=1, clip=0.2, entropy=0, model=self.folder, out=self.dir)
        before = model.model.visual.patch_embed.proj.weight.detach().clone()
        result = train(
            model,
            torch.optim.SGD(model.parameters(), lr=0.1),
            self.rows,
            args,
            functools.partial(packed, processor=processor),
        )
        self.assertLess(result["drift"], 1e-4)
        save(model, args)
        saved, saved_processor = load(self.dir / "model")
        self.assertFalse(torch.equal(saved.model.visual.patch_embed.proj.weight, before))
        self.assertEqual(saved_processor.image_processor.to_dict(), processor.image_processor.to_dict())

    def test_focus_gradients(self):
        sketcher = Sketcher(str(self.folder), 1, "cpu", 2048)
        self.assertEqual(
            sketcher.parameters, sum(p.numel() for p in sketcher.model.model.language_model.layers[-1].parameters())
        )
        gradients, drift = sketcher.gradients([self.rows], 1)
        self.assertLess(max(drift), 1e-4)
        self.assertTrue(gradients.any())


if __name__ == "__main__":
    unittest.main()
