"""For a pack with pictures, models of transformers compute what they compute for each row that goes through their processor."""

import hashlib
import pathlib
import pickle
import tempfile
import unittest
from unittest import mock

import numpy
import torch
import transformers as tf
from focus_rollouts import Run, hf, pack
from focus_rollouts._models import _head, _tree
from PIL import Image
from plugged import MODEL

QWEN = {
    "vision_start_token": "<|vision_start|>",
    "vision_end_token": "<|vision_end|>",
    "image_token": "<|image_pad|>",
    "video_token": "<|video_pad|>",
}
TEXT = {
    "vocab_size": 1200,
    "hidden_size": 32,
    "intermediate_size": 32,
    "num_hidden_layers": 2,
    "num_attention_heads": 2,
    "num_key_value_heads": 1,
    "pad_token_id": 0,
    "bos_token_id": 1,
    "eos_token_id": 2,
}
EYES = {"hidden_size": 16, "intermediate_size": 16}
SIZES = {"a": (48, 32), "b": (48, 32), "tall": (32, 80)}
# A word is a picture, a text, or with * a trained text. Rows branch before, at and after pictures.
TREE = [
    "Look a What? *red",
    "Look a What? *green tall Now? *blue",
    "Look a What? *green a Now? *blue b",
    "Look a What? *green b Now? *blue",
    "Look b What? *red",
    "Look b a *red",
    "Look *nothing",
]


def qwen(kind):
    tokenizer = tf.AutoTokenizer.from_pretrained(MODEL, extra_special_tokens=QWEN)
    ids = {f"{name}_id": tokenizer.convert_tokens_to_ids(token) for name, token in QWEN.items()}
    text = TEXT | {"rope_parameters": {"rope_type": "default", "rope_theta": 100.0, "mrope_section": [2, 3, 3]}}
    eyes = EYES | {"depth": 2, "num_heads": 2, "out_hidden_size": 32, "patch_size": 8}
    if kind == "qwen2_5_vl":
        text |= {
            "use_sliding_window": True,
            "sliding_window": 9,
            "layer_types": ["sliding_attention", "full_attention"],
        }
        eyes |= {"fullatt_block_indexes": [1], "window_size": 32}
        processor, video = tf.Qwen2_5_VLProcessor, tf.Qwen2VLVideoProcessor
    else:
        text |= {"head_dim": 16}
        eyes |= {"num_position_embeddings": 16, "deepstack_visual_indexes": [0]}
        processor, video = tf.Qwen3VLProcessor, tf.Qwen3VLVideoProcessor
    if kind.endswith("moe"):
        text |= {"num_experts": 4, "num_experts_per_tok": 2, "moe_intermediate_size": 16}
    if kind.startswith("qwen3_5"):
        text |= {
            "head_dim": 64,
            "layer_types": ["linear_attention", "full_attention"],
            "linear_num_key_heads": 1,
            "linear_num_value_heads": 1,
            "linear_key_head_dim": 8,
            "linear_value_head_dim": 8,
        }
    scaling = tf.Qwen2VLImageProcessor(patch_size=8, size={"shortest_edge": 256, "longest_edge": 4096})
    config = tf.AutoConfig.for_model(kind, text_config=text, vision_config=eyes, **ids)
    return (
        config,
        processor(image_processor=scaling, tokenizer=tokenizer, video_processor=video()),
        "<|vision_start|><|image_pad|><|vision_end|>",
    )


def smolvlm():
    """SmolVLM-256M-Instruct has these classes. It cuts a picture into tiles."""
    tiles = [f"<row_{row}_col_{column}>" for row in (1, 2) for column in (1, 2)]
    tokenizer = tf.AutoTokenizer.from_pretrained(MODEL, extra_special_tokens=["<global-img>", *tiles])
    scaling = tf.Idefics3ImageProcessor(size={"longest_edge": 32}, max_image_size={"longest_edge": 16})
    processor = tf.Idefics3Processor(scaling, tokenizer, image_seq_len=4)
    eyes = EYES | {"num_hidden_layers": 1, "num_attention_heads": 2, "image_size": 16, "patch_size": 4}
    config = tf.Idefics3Config(
        text_config=TEXT | {"model_type": "llama"},
        vision_config=eyes,
        image_token_id=processor.image_token_id,
        pad_token_id=0,
    )
    return config, processor, "<image>"


class PackedPictures(unittest.TestCase):
    def setUp(self):
        self.dir = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (self.dir / "pictures").mkdir()
        self.images, self.hashes = {}, {}
        for seed, (name, (width, height)) in enumerate(SIZES.items()):
            self.images[name] = Image.fromarray(
                numpy.random.default_rng(seed).integers(0, 256, (height, width, 3), numpy.uint8)
            )
            self.images[name].save(self.dir / "new.png")
            self.hashes[name] = hashlib.sha256((self.dir / "new.png").read_bytes()).hexdigest()
            (self.dir / "new.png").rename(self.dir / "pictures" / self.hashes[name])

    def load(self, kind, attention="eager"):
        config, self.processor, self.mark = smolvlm() if kind == "idefics3" else qwen(kind)
        torch.manual_seed(1)
        self.model = tf.AutoModelForImageTextToText.from_config(config, attn_implementation=attention).eval()
        for weight in self.model.parameters():
            if weight.ndim > 1:  # with the usual small weights, a wrong position would hardly change a logprob
                torch.nn.init.normal_(weight, std=0.2)

    def processed(self, words):
        """Returns what the processor makes of a whole text with its pictures."""
        text = "".join(self.mark if word in SIZES else f"{word.lstrip('*')}<|im_end|>" for word in words)
        return self.processor(
            text=[text], images=[self.images[word] for word in words if word in SIZES] or None, return_tensors="pt"
        )

    def row(self, line):
        ids, mask, pictures = [], [], []
        for word in line.split():
            new = self.processed([word])["input_ids"][0].tolist()
            if word in SIZES:
                pictures.append(
                    {
                        "sha256": self.hashes[word],
                        "start": len(ids),
                        "length": len(new),
                        "width": SIZES[word][0],
                        "height": SIZES[word][1],
                    }
                )
            ids += new
            mask += [int(word[0] == "*")] * len(new)
        numbers = {
            "logprobs": [0] * len(ids),
            "advantages": numpy.sin(numpy.arange(len(ids)) + len(line)).tolist(),
            "weights": [1] * len(ids),
        }
        return Run(self.dir).with_pictures(
            {"token_ids": ids, "loss_mask": mask, "valid": 1, "anchor_logprobs": None, "pictures": pictures} | numbers
        )

    def gradient(self, loss):
        found = torch.autograd.grad(loss, list(self.model.parameters()), materialize_grads=True)
        return torch.cat([one.flatten() for one in found])

    @mock.patch.object(_head, "CHUNK_SIZES", (2, 2))
    @mock.patch.object(_head, "FIRST", 1)
    def check(self, *limits):
        rows, want, loss = [self.row(line) for line in TREE], [], 0
        for line, row in zip(TREE, rows):
            given, at = self.processed(line.split()), torch.tensor(row["loss_mask"]).nonzero()[:, 0]
            self.assertEqual(given["input_ids"].tolist(), [row["token_ids"]])
            want.append(
                self.model(**given, use_cache=False).logits[0].log_softmax(-1)[at - 1, given["input_ids"][0, at]]
            )
            loss += (want[-1] * torch.tensor(row["advantages"])[at]).sum()
        self.assertGreater(
            (want[0] - want[4]).abs().max(), 0.01, "the model does not tell two pictures of one size apart"
        )
        gradient = self.gradient(loss)
        self.assertLess(len(pack(rows)[0].ids), 0.8 * sum(len(one.ids) for one in pack(rows, 1)), "nothing is shared")
        for limit in limits:
            loss = 0
            for packed in pickle.loads(pickle.dumps(pack(rows, limit))):
                got = hf.logprobs(self.model, packed, processor=self.processor)
                loss += (got * torch.from_numpy(packed.advantages)).sum()
                for i in set(packed.rows):
                    torch.testing.assert_close(got[packed.rows == i], want[i], atol=1e-4, rtol=0)
            self.assertLess((self.gradient(loss) - gradient).norm() / gradient.norm(), 1e-4)

    def test_logprobs_and_gradient_of_a_tree(self):
        for kind in _tree.MROPE_MODELS + _tree.WRAPPER_MODELS:
            with self.subTest(kind):
                self.load(kind)
                self.check(None, 1)
        self.load("qwen3_vl", "sdpa")
        self.check(None, 60)

    def test_a_tree_without_pictures_needs_no_processor(self):
        self.load("qwen3_vl")
        rows = [self.row("Look *red"), self.row("Look *green")]
        [tree] = pack(rows)
        torch.testing.assert_close(
            hf.logprobs(self.model, tree), torch.cat([hf.logprobs(self.model, one) for one in pack(rows, 1)])
        )

    def test_inputs_are_those_of_the_processor(self):
        for kind in "qwen3_vl", "idefics3":
            with self.subTest(kind):
                self.load(kind)
                want = dict(self.processed(TREE[1].split()))
                del want["attention_mask"]
                torch.testing.assert_close(hf.inputs(self.processor, self.row(TREE[1])), want, atol=0, rtol=0)

    def test_a_processor_with_other_settings_than_the_server(self):
        for kind, name, value, text in [
            ("qwen3_vl", "size", {"shortest_edge": 256, "longest_edge": 600}, "server to 6 .* to 1. .*600"),
            ("qwen3_vl", "size", {"shortest_edge": 4000, "longest_edge": 9000}, "server to 6 .* to 20. .*4000"),
            ("idefics3", "do_image_splitting", False, "server to 20 .* to 4. .*do_image_splitting=False"),
        ]:
            self.load(kind)
            row = self.row(TREE[0])
            self.processor.image_processor = type(self.processor.image_processor).from_dict(
                self.processor.image_processor.to_dict() | {name: value}
            )
            with self.subTest(text), self.assertRaisesRegex(ValueError, f"48x32 .*{text}.*--mm-processor-kwargs"):
                hf.inputs(self.processor, row)

    def test_no_way_to_the_pixels(self):
        self.load("qwen3_vl")
        row = self.row(TREE[0])
        [packed] = pack([row])
        self.assertRaisesRegex(ValueError, "there is no processor", hf.logprobs, self.model, packed)
        self.assertRaisesRegex(
            ValueError, "cannot make their pixels", hf.logprobs, self.model, packed, processor=self.processor.tokenizer
        )
        self.assertRaisesRegex(
            ValueError,
            "reads only text",
            hf.logprobs,
            tf.AutoModelForCausalLM.from_pretrained(MODEL),
            packed,
            processor=self.processor,
        )
        row["token_ids"][-1] = self.processor.image_token_id
        self.assertRaisesRegex(ValueError, "belongs to no image", hf.inputs, self.processor, row)
