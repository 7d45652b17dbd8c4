"""slime's data source and conversion with pictures. It needs a clone, so CI does not run this; see .ci/README.md."""

import json
import types

import sighted
from checkouts_slime_plugin import SlimeRoundTest, call_rollout_fn
from focus_rollouts import pictures
from shown import pixels
from sighted import IMAGES, QUESTION
from slime_on_cpu import converted, plugin
from slime_servers import Engine


class SlimePicturesTest(sighted.SightedTest, SlimeRoundTest):
    def test_each_row_has_its_tensors(self):
        args = self.flags(server=self.enterContext(Engine(self.url)).url)
        # The temporary folder in a task changes its replies. With so many, some call for each image.
        args.hf_checkpoint, args.multimodal_keys, args.n_samples_per_prompt = sighted.model(), {"image": "shots"}, 16
        tasks = [
            {"text": f"<image>{QUESTION}", "shots": [str(self.dir / f"{n}.png")], "metadata": {"data_source": source}}
            for n, source in [(0, "any"), (0, "broken"), (1, "any")]
        ]
        (self.dir / "tasks.jsonl").write_text("\n".join(map(json.dumps, tasks)))
        call_rollout_fn(plugin.generate_rollout, args, 0, types.SimpleNamespace(), evaluation=True)
        samples = [sample for group in self.train(args) for sample in group]
        out = converted(args, samples)
        rows = list(zip(out["tokens"], out["rollout_log_probs"], out["multimodal_train_inputs"], strict=True))
        self.assert_pixels(row for row, mask in zip(rows, out["loss_masks"]) if any(mask))
        for ids, _, tensors in rows:
            self.assertEqual(
                ids.count(self.processor.image_token_id) * 4, len(tensors["pixel_values"]), "also in a blank row"
            )
        self.assertEqual(
            {one for row in self.rows("eval-test-1") for one in pixels(pictures(row)[:1])}, set(pixels(IMAGES[:2]))
        )
