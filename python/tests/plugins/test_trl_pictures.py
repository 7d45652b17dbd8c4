"""TRL trains the tiny Qwen3-VL with the plug-in."""

import sighted
import torch
from datasets import Dataset
from focus_rollouts import weighted
from focus_rollouts.plugins._samples import scored
from focus_rollouts.plugins.trl import FocusTrainer
from sighted import IMAGES, QUESTION
from test_trl_plugin import PLAIN_STEP
from transformers import AutoModelForImageTextToText, PrinterCallback
from trl import GRPOConfig
from trl_servers import generation_at

flat = torch.nn.utils.parameters_to_vector


def load(folder):
    return AutoModelForImageTextToText.from_pretrained(folder, dtype="float32")


class TRLPicturesTest(sighted.SightedTest):
    def trainer(self, **more):
        # The fake server's logprobs are not those of the model, so TRL must not correct for them.
        args = GRPOConfig(
            str(self.dir),
            use_cpu=True,
            bf16=False,
            gradient_checkpointing=False,
            report_to="none",
            disable_tqdm=True,
            logging_steps=1,
            save_steps=1,
            num_generations=6,
            per_device_train_batch_size=6,
            gradient_accumulation_steps=3,
            max_completion_length=100,
            pad_to_multiple_of=8,
            vllm_importance_sampling_correction=False,
            model_init_kwargs={"dtype": "float32"},
            beta=1.0,
            **PLAIN_STEP,
        )
        tasks = [
            {"prompt": [{"role": "user", "content": QUESTION}], "data_source": "any", "images": images}
            for images in (IMAGES[:1], IMAGES[1:2], [])
        ]
        tasks[1]["prompt"][0]["content"] += " Say it in few words."
        trainer = FocusTrainer(
            sighted.model(), args=args, train_dataset=Dataset.from_list(tasks), **{"job": self.job} | more
        )
        trainer.remove_callback(PrinterCallback)
        trainer._sampler = None
        trainer.use_vllm, trainer.vllm_generation = True, generation_at(self.url)
        return trainer

    def gradient(self, seen):
        """Returns the gradient of the first step, computed row by row."""
        model = load(sighted.model())
        divisor = sum(sum(row["loss_mask"]) for row, _ in seen)
        for row, tensors in seen:
            ids = torch.tensor([row["token_ids"]])
            logits = model(ids, mm_token_type_ids=(ids == model.config.image_token_id).int(), **tensors).logits[0, :-1]
            logprobs = logits.log_softmax(-1).gather(1, ids[0, 1:, None])[:, 0]
            (-(logprobs * torch.tensor(weighted(row)[1:])).sum() / divisor).backward()
        return flat(p.grad for p in model.parameters())

    def test_the_loss_sees_the_pixels_of_each_row(self):
        trainer = self.trainer()
        trainer.train()
        got = flat(load(sighted.model()).parameters()) - flat(load(self.dir / "checkpoint-1").parameters())
        seen = self.seen()
        want = self.gradient([(row, tensors) for row, _, tensors in seen])
        self.assertLess(((got - want).norm() / want.norm()).item(), 1e-4)
        self.assertLess(trainer.state.log_history[0]["kl"], 1e-8, "the reference model has seen other pixels")

        swap = {0: 1, 1: 0, 2: 3, 3: 2, 4: 4}
        swapped = self.gradient([(row, self.tensors([swap[n] for n in numbers])) for row, numbers, _ in seen])
        self.assertGreater(((got - swapped).norm() / want.norm()).item(), 0.05)

        # A rank without rows must run the vision tower too.
        [sample] = scored([seen[0][0]])[0]
        [real], [empty] = trainer._deal([sample], 2, 6)
        self.assertEqual((list(map(len, empty["images"])), empty["tool_mask"].sum()), ([1], 0))
        self.assertEqual(trainer.compute_loss(trainer.model, [empty]), 0)
        self.assertEqual(list(map(len, real["images"])), [len(sample.pictures)])

    def test_the_pictures_of_a_script(self):
        def shown(prompts, images, **_):
            self.assertEqual(len(images[0]), str(prompts[0]).count("PIL."))
            return [len(listed) for listed in images]

        self.trainer(job=None, reward_funcs=shown).train()
        self.assertEqual({(len(row.get("pictures") or ()), row["reward"]) for row in self.rows()}, {(0, 0), (1, 1)})

    def test_a_tokenizer_in_place_of_the_processor(self):
        with self.assertRaisesRegex(ValueError, "cannot make their pixels"):
            self.trainer(processing_class=self.processor.tokenizer).train()
