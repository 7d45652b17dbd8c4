"""SkyRL's trainer gets the tensors of pictures from the plug-in, and from the converter."""

import base64

import sighted
from focus_rollouts import trainers
from shown import file_of
from sighted import IMAGES, QUESTION
from test_skyrl_plugin import SCALED, SkyRLTrainerTest, validate_generator_output


def prompt(uid, images, source="any"):
    parts = [
        {
            "type": "image_url",
            "image_url": {"url": "data:image/png;base64," + base64.b64encode(file_of(image)).decode()},
        }
        for image in images
    ]
    return {
        "prompt": [{"role": "user", "content": [*parts, {"type": "text", "text": QUESTION}]}],
        "env_class": None,
        "env_extras": {"data_source": source},
        "uid": uid,
    }


class SkyRLPicturesTest(sighted.SightedTest, SkyRLTrainerTest):
    def generate(self, trainer):
        return super().generate(
            trainer,
            [
                prompt("a", IMAGES[:1]),
                prompt("b", IMAGES[:1], "broken"),
                prompt("c", IMAGES[1:2]),
                prompt("d", IMAGES[:1], "other"),
            ],
        )

    def seeing(self, *overrides):
        return self.trainer(
            f"trainer.policy.model.path={sighted.model()}",
            "generator.vision_language_generator=true",
            "generator.sampling_params.temperature=1.0",  # the server gives raw logprobs, and the default loss reads them
            *overrides,
            server=self.url,
        )

    def test_each_row_has_its_tensors(self):
        data = self.step(self.seeing(SCALED))  # the converters below hand over only rewards
        rows = []
        for i, (whole, response) in enumerate(zip(data["attention_mask"].bool(), data["response_mask"].bool())):
            ids, tensors = (
                data["sequences"][i][whole],
                {name: data[name][i] for name in ("pixel_values", "image_grid_thw")},
            )
            self.assertEqual(
                (ids == self.processor.image_token_id).sum() * 4, len(tensors["pixel_values"]), "also in a blank row"
            )
            if data["loss_mask"][i].any():
                rows.append((ids, data["rollout_logprobs"][i][response], tensors))
        self.assert_pixels(rows)

        stored = [row for row, _, _ in self.seen()]
        out = trainers.skyrl(stored, self.processor)
        validate_generator_output(len(stored), out)
        tensors = [
            {"pixel_values": values, "image_grid_thw": grid}
            for values, grid in zip(out["pixel_values"], out["image_grid_thw"], strict=True)
        ]
        self.assert_pixels(zip([row["token_ids"] for row in stored], out["rollout_logprobs"], tensors, strict=True))
        self.assertRaisesRegex(ValueError, "there is no processor", trainers.skyrl, stored)
        self.assertRaisesRegex(
            ValueError,
            "for all sequences or for none",
            trainers.skyrl,
            [stored[0] | {"pictures": []}, *stored[1:]],
            self.processor,
        )

        # slime's own test needs a clone.
        samples = [trainers.slime(row, self.processor) for row in stored]
        self.assert_pixels((one["tokens"], one["rollout_log_probs"], one["multimodal_train_inputs"]) for one in samples)

    def test_refusals(self):
        other_size = "generator.inference_engine.engine_init_kwargs.mm_processor_kwargs={size: {shortest_edge: 20000, longest_edge: 65536}}"
        for setting, text in (
            ("trainer.policy.language_model_only=true", "remove language_model_only"),
            (other_size, "different ids.*20000"),
        ):
            with self.subTest(setting), self.assertRaisesRegex(ValueError, text):
                self.step(self.seeing(setting))
