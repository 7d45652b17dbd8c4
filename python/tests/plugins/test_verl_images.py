"""verl's `fit` refuses images before its first rollout, if the installed server cannot take them."""

import contextlib
import io
import json
from unittest import mock

from plugged import TASKS
from shown import file_of
from sighted import IMAGES
from test_verl_plugin import VerlTrainerTest, collate_fn
from verl.utils.dataset.rl_dataset import RLHFDataset

TEXT = {"prompt": TASKS[0]["prompt"], "images": []}
COLUMN = {"prompt": [{"role": "user", "content": "<image>What is this?"}], "images": ["cat.png"]}
PART = {"prompt": [{"role": "user", "content": [{"type": "image", "image": "cat.png"}]}]}
TEXT_PART = {"prompt": [{"role": "user", "content": [{"type": "text", "text": "Hello"}]}]}
NO_FIRST_VALIDATION = "trainer.val_before_train=false"


class Started(Exception):
    pass


class Custom(RLHFDataset):
    pass


class VerlImagesTest(VerlTrainerTest):
    def with_data(self, train: list[dict], val: list[dict], *overrides: str, **more: object) -> object:
        trainer = self.trainer("data.filter_overlong_prompts=false", *overrides, **more)
        self.addCleanup(trainer.agent_loop_manager._player.close)
        vars(trainer).update(total_training_steps=1, steps_per_epoch=1)
        for name, rows in {"train_dataset": train, "val_dataset": val}.items():
            file = self.dir / f"{name}.jsonl"
            file.write_text("\n".join(map(json.dumps, rows)))
            with (
                contextlib.redirect_stdout(None),
                contextlib.redirect_stderr(io.StringIO()),
                mock.patch("datasets.config.HF_DATASETS_CACHE", self.dir / "cache"),
            ):
                setattr(trainer, name, RLHFDataset(str(file), trainer.tokenizer, trainer.config.data, mock.Mock()))
        return trainer

    def assert_start(self, trainer: object, server: str, refused: str | None) -> None:
        name, version = server.split()
        trainer.config.actor_rollout_ref.rollout.name = name
        refusal = self.assertRaisesRegex(ValueError, f"data.{refused}_files has images.*{name} .*ignore_media")
        with (
            mock.patch("importlib.metadata.version", {name: version}.__getitem__),
            mock.patch("verl.trainer.ppo.v1.trainer_base.Tracking", side_effect=Started),
            refusal if refused else self.assertRaises(Started),
        ):
            trainer.fit(trainer.agent_loop_manager)

    def test_only_old_releases_are_refused(self) -> None:
        trainer = self.with_data([TEXT] * 99 + [COLUMN], [TEXT], server="unused")
        for server in ("vllm 0.24.0", "vllm 0.9.2+cu128", "sglang 0.5.12.post1"):
            with self.subTest(server):
                self.assert_start(trainer, server, "train")
        for server in ("vllm 0.32.0", "vllm 0.1.dev5+gabc", "sglang 1.0.1"):
            with self.subTest(server):
                self.assert_start(trainer, server, None)
        trainer.train_dataset.__class__ = Custom
        self.assert_start(trainer, "vllm 0.24.0", None)

    def test_only_images_that_verl_would_use_are_refused(self) -> None:
        for train, val, overrides, refused in [
            (TEXT, TEXT_PART, [], None),
            (TEXT, PART, [], "val"),
            (TEXT, COLUMN, [NO_FIRST_VALIDATION], None),
            (TEXT, COLUMN, [NO_FIRST_VALIDATION, "trainer.test_freq=50"], "val"),
            (COLUMN, TEXT, ["trainer.val_only=true"], None),
            (COLUMN, TEXT, ["data.image_key=photos"], None),
        ]:
            with self.subTest(train=train, val=val, overrides=overrides):
                self.assert_start(self.with_data([train], [val], *overrides, server="unused"), "vllm 0.24.0", refused)

    def test_the_advice_works(self) -> None:
        image = self.dir / "cat.png"
        image.write_bytes(file_of(IMAGES[0]))
        rows = [COLUMN | {"images": [str(image)], "data_source": TASKS[0]["data_source"]}] * 4
        trainer = self.with_data(rows, [TEXT], set=["tasks.ignore_media=true"], server=self.serve())
        self.assert_start(trainer, "vllm 0.24.0", None)
        trainer.train_dataloader = [collate_fn(list(trainer.train_dataset))]
        self.step(trainer)
        self.assertEqual(sum(any(row["sampled_mask"]) for row in self.rows()), 16)
