"""verl's data set gives pictures to the plug-in, and verl's worker makes tensors and positions from its rows."""

from types import SimpleNamespace
from unittest import mock

import sighted
import torch
from shown import file_of
from sighted import IMAGES, QUESTION
from test_verl_plugin import VerlTrainerTest, collate_fn, plugin
from transformers import AutoModelForImageTextToText
from verl.utils import hf_processor
from verl.utils.dataset.rl_dataset import RLHFDataset


class VerlPicturesTest(sighted.SightedTest, VerlTrainerTest):
    def seeing(self, *overrides, **first):
        """Returns the trainer. first: more fields of the first picture."""
        sizes = "actor_rollout_ref.rollout.response_length=100", "actor_rollout_ref.rollout.n=6"
        trainer = self.trainer(f"actor_rollout_ref.model.path={sighted.model()}", *sizes, *overrides, server=self.url)
        self.addCleanup(trainer.agent_loop_manager._player.close)
        worker = trainer.agent_loop_manager.agent_loop_workers[0].worker
        worker.processor, worker.tokenizer = hf_processor(sighted.model()), self.processor.tokenizer
        data = SimpleNamespace(image_key="images", video_key="videos", audio_key="audios", processor=worker.processor)
        tasks = []
        for images in (
            [{"bytes": file_of(IMAGES[0]), "path": "gone.png"} | first],
            [IMAGES[1]],
            [str(self.dir / "0.png")],
            [],
        ):
            task = {
                "prompt": [{"role": "user", "content": f"Task {len(tasks)}: " + "<image>" * len(images) + QUESTION}]
            }
            prompt = RLHFDataset._build_messages(data, task | {"images": images}, "prompt")
            tasks.append(task | {"raw_prompt": prompt, "data_source": "any", "dummy_tensor": torch.zeros(1)})
        trainer.train_dataloader = [collate_fn(tasks)]
        return trainer

    def test_verl_makes_the_tensors_and_positions_of_transformers(self):
        model = AutoModelForImageTextToText.from_pretrained(sighted.model()).model

        def with_positions(row, tensors):
            ids = torch.tensor([row["token_ids"]])
            positions, _ = model.get_rope_index(
                ids, (ids == model.config.image_token_id).int(), tensors["image_grid_thw"]
            )
            return tensors | {"position_ids": torch.cat([torch.arange(ids.shape[1])[None], positions[:, 0]])}

        def theirs(field):
            return {name: field["multi_modal_inputs"][name] for name in ("pixel_values", "image_grid_thw")} | {
                "position_ids": field["position_ids"]
            }

        fields = [field for field in self.step(self.seeing()) if field["response_mask"].any()]
        self.assert_pixels(
            [(field["input_ids"], field["rollout_log_probs"], theirs(field)) for field in fields], with_positions
        )

    def test_the_tiny_model_marks_videos_as_qwen_does(self):
        """focus learns from the template which ids a reply must not have. verl fails on a row with this one."""
        text = self.processor.apply_chat_template([{"role": "user", "content": [{"type": "video"}]}])
        self.assertIn("<|video_pad|>", text)

    def test_refusals(self):
        with self.assertRaisesRegex(ValueError, "max_pixels of an image"):
            self.step(self.seeing(max_pixels=4096))
        with self.assertRaisesRegex(ValueError, "different ids.*20000"):
            self.step(self.seeing("data.mm_processor_kwargs={size: {shortest_edge: 20000, longest_edge: 65536}}"))
        with (
            mock.patch.object(plugin, "hf_processor", return_value=None),
            self.assertRaisesRegex(ValueError, "verl has no processor"),
        ):
            self.step(self.seeing())
