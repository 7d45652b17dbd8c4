"""The trainer's own model as the server of its job. cmd/internal/e2e/trl/colocated.py has the real colocated vLLM."""

import http.client
import json
import os
import signal
import subprocess
import threading
from concurrent.futures import Future, ThreadPoolExecutor
from unittest import mock

import runs
import sighted
import test_trl_pictures
import torch
from datasets import Dataset
from focus_rollouts import JobError, RunError, arrays, old_logprobs
from focus_rollouts._running import _caller
from focus_rollouts.plugins._jobfile import JobFile
from focus_rollouts.plugins._trl.sampler import sampler_problems, samples_itself
from focus_rollouts.plugins.trl import FocusTrainer
from peft import LoraConfig
from plugged import MODEL, TASKS, PluginTest
from test_trl_plugin import load, log_ratios
from transformers import PrinterCallback
from trl import GRPOConfig


def config(folder, **more):
    usual = {
        "use_cpu": True,
        "bf16": False,
        "report_to": "none",
        "disable_tqdm": True,
        "save_strategy": "no",
        "max_steps": 1,
    }
    return GRPOConfig(str(folder), **usual | {"num_generations": 4, "max_completion_length": 8} | more)


def trainer_of(args, model=None, tasks=TASKS, **more):
    trainer = FocusTrainer(model or load(), args=args, train_dataset=Dataset.from_list(tasks), **more)
    trainer.remove_callback(PrinterCallback)
    return trainer


def served(call, *args, **more):
    """Makes a call in another thread, while this one waits as it does for a job."""
    with ThreadPoolExecutor(1) as thread:
        future = thread.submit(call, *args, **more)
        _caller.wait_for([future])
    return future.result()


def examine(trainer):
    """Returns the output of `focus doctor` and of the policy suite for the trainer's server, and fails if one of them does."""
    policy = trainer._sampler.keys(MODEL)["policy"]
    [url], variable = policy["urls"], policy["api_key_env"]
    doctor = [os.environ["FOCUS"], "doctor", url, "--api-key-env", variable]
    suite = ["go", "test", "-vet=off", "-count=1", "-v", "-run", "^TestLive$", "./policy/server"]
    with trainer._sampler.serving():
        env = os.environ | {"FOCUS_SERVER_URLS": url, "FOCUS_SERVER_KEY_ENV": variable}
        ended = [
            served(subprocess.run, command, env=env, cwd=runs.REPOSITORY, capture_output=True, text=True)
            for command in (doctor, suite)
        ]
    trainer.close()
    for one in ended:
        assert one.returncode == 0, one.stdout + one.stderr
    return [one.stdout for one in ended]


class SamplerTest(PluginTest):
    def test_doctor_and_the_policy_suite(self):
        doctor, suite = examine(trainer_of(config(self.dir), job=self.job))
        self.assertRegex(doctor, r"logprobs +processed")
        self.assertIn("kind: server", doctor)
        self.assertRegex(suite, r"PASS: TestLive/.*/score_agrees")

    def test_top_logprobs_are_those_of_the_model(self):
        args = config(self.dir, learning_rate=0, temperature=1.5)
        trainer = trainer_of(args, job=self.job, set=["sampling.top_logprobs=3"])
        trainer.train()
        rows = self.rows()
        self.assertTrue(rows)
        for row in rows:
            at = torch.tensor(row["sampled_mask"]).nonzero()[:, 0]
            logits = trainer.model(torch.tensor([row["token_ids"]])).logits[0, at - 1].detach()
            want = (logits / 1.5).log_softmax(-1).topk(3)
            self.assertEqual(arrays(row)["top_ids"][at.tolist()].tolist(), want.indices.tolist())
            torch.testing.assert_close(
                torch.tensor(arrays(row)["top_logprobs"][at.tolist()]), want.values, rtol=0, atol=1e-4
            )

    def test_a_resumed_script_samples_with_new_noise(self):
        def keep(completion_ids, **_):
            groups.append(completion_ids)
            return [0] * len(completion_ids)

        groups = []
        args = config(self.dir, learning_rate=0, temperature=2, per_device_train_batch_size=4, save_strategy="steps")
        trainer = trainer_of(args, tasks=[{"prompt": "Go"}], reward_funcs=keep)
        trainer.train()
        trainer.args.max_steps = 2
        trainer.train(resume_from_checkpoint=True)
        first, second = groups
        self.assertNotEqual(first, second)

    def test_requests_that_get_no_reply(self):
        def ask(key, **changes):
            body = {
                "prompt": [5],
                "max_tokens": 1,
                "temperature": 1,
                "top_k": 0,
                "top_p": 1,
                "min_p": 0,
                "seed": 1,
                "stop_token_ids": [],
                "logprobs": 0,
            }
            connection = http.client.HTTPConnection("127.0.0.1", server.port)
            self.addCleanup(connection.close)
            connection.request(
                "POST", "/v1/completions", json.dumps(body | changes), {"Authorization": f"Bearer {key}"}
            )
            return connection.getresponse().status

        trainer = trainer_of(config(self.dir), job=self.job)
        self.addCleanup(trainer.close)
        server = trainer._sampler._started()
        with server.serving():
            self.assertEqual([served(ask, key) for key in (server.key, "", server.key[:-1])], [200, 401, 401])
            for name, values in {
                "prompt": ["text", [], [-1], [10**6]],
                "max_tokens": [0, 2048],
                "top_p": [0],
                "seed": [None],
                "repetition_penalty": [2],
            }.items():
                for value in values:
                    self.assertEqual(served(ask, server.key, **{name: value}), 400, (name, value))
        self.assertEqual(ask(server.key), 503)

        # This thread does not wait for a job, as if a program had called the model with a client that blocks.
        warned = threading.Event()
        self.enterContext(
            mock.patch.multiple(
                "focus_rollouts.plugins._sampler.server", _WARN_AFTER=0.01, warn=lambda *_, **__: warned.set()
            )
        )
        with ThreadPoolExecutor(1) as thread, server.serving():
            status = thread.submit(ask, server.key)
            self.assertTrue(warned.wait(60))
        self.assertEqual(status.result(), 503)

    def test_the_clock_of_async_tools_stands_while_the_model_samples(self):
        done, now = Future(), mock.Mock(return_value=0.0)

        def sample(_):
            now.return_value += 100
            done.set_result(None)

        with (
            mock.patch("time.monotonic", now),
            mock.patch.object(_caller, "_server", _caller._Server()),
            _caller.chore(sample),
        ):
            self.addCleanup(_caller._server.loop.close)
            _caller.wait_for([done])
            self.assertEqual(_caller._server.loop.time(), 0)

    def test_a_reward_uses_the_model_between_batches(self):
        threads, modes, keys = set(), set(), set()

        def reference(completion_ids, **_):
            keys.add(trainer._sampler._server.key)
            modes.add((trainer.model.training, torch.is_grad_enabled()))
            with trainer.model.disable_adapter():
                return [trainer.model(torch.tensor([ids])).logits.mean().item() for ids in completion_ids]

        model = load()
        model.model.norm.register_forward_hook(lambda *_: threads.add(threading.current_thread()))
        lora = LoraConfig(target_modules=["v_proj"], init_lora_weights=False, task_type="CAUSAL_LM")
        trainer = trainer_of(
            config(self.dir, learning_rate=0, temperature=1.5), model, reward_funcs=reference, peft_config=lora
        )
        trainer.train()
        self.assertEqual((threads, modes), ({threading.main_thread()}, {(True, True)}))
        self.assertLess(max(log_ratios(trainer.model, row).abs().max() for row in self.rows()), 1e-4)
        self.assertGreater(log_ratios(load(), self.rows()[0]).abs().max(), 1e-2)
        [key] = keys
        self.assertNotIn(key, os.environ.values())
        self.assertEqual(
            [path for path in self.dir.rglob("*") if path.is_file() and key.encode() in path.read_bytes()], []
        )

    def test_it_samples_under_the_autocast_of_the_loss(self):
        types = set()
        model = load()
        model.lm_head.register_forward_hook(lambda _, __, logits: types.add(logits.dtype))
        trainer = trainer_of(config(self.dir), model, job=self.job)
        self.addCleanup(trainer.close)
        trainer.accelerator.autocast = lambda: torch.autocast("cpu", torch.bfloat16)
        trainer.model.train()
        trainer._samples(TASKS[:1] * 4)
        self.assertEqual(types, {torch.bfloat16})

    def test_an_error_or_ctrl_c_ends_the_training_and_gives_no_reward(self):
        def out_of_memory():
            raise torch.OutOfMemoryError

        self.addCleanup(signal.signal, signal.SIGINT, signal.signal(signal.SIGINT, signal.default_int_handler))
        for number, (error, fault) in enumerate(
            {
                torch.OutOfMemoryError: out_of_memory,
                KeyboardInterrupt: lambda: signal.raise_signal(signal.SIGINT),
            }.items(),
            1,
        ):

            def third_token(*_, fault=fault):
                server = self.trainer._sampler._server
                if server and any(
                    request.max_tokens == 8 and len(request.tokens) == 2 for request in server._queue.pending()
                ):
                    fault()

            self.trainer = trainer_of(config(self.dir), job=self.job)
            self.trainer.model.lm_head.register_forward_hook(third_token)
            with self.assertRaises(error):
                self.trainer.train()
            with self.assertRaisesRegex(RunError, "has no samples"):
                self.rows(f"train-{number}")
            self.assertTrue(self.trainer.model.training)

    def test_what_samples(self):
        command = "vllm_mode='server'.*\n.*vllm serve my/model --host"
        self.enterContext(mock.patch.dict(os.environ, LOCAL_WORLD_SIZE="2"))  # so four ranks are two machines
        for job, settings, changes, ranks, workers, want in [
            (self.job, [], {}, 1, None, "itself"),
            (self.job, ["policy.history=keep"], {}, 1, None, "itself"),
            (self.job, ["policy=tinylm"], {"use_vllm": True}, 1, None, "itself"),
            (self.job, ["policy=tinylm"], {}, 1, None, "other"),
            (self.job, ["policy.engine.workers=1"], {}, 1, None, "other"),
            (self.job, [], {"use_vllm": True, "vllm_mode": "server"}, 1, None, "other"),
            (self.job, [], {}, 2, None, "itself"),
            (self.job, [], {}, 4, None, "other"),
            (self.job, [], {}, 1, {"queue": "any"}, "other"),
            (self.job, [], {"temperature": 3}, 1, None, "other"),
            (self.job, ["arrays=[sampling_mask]"], {"top_p": 0.9}, 1, None, "other"),
            (self.job, [], {"use_vllm": True}, 2, None, "itself"),
            (self.job, [], {"use_vllm": True}, 4, None, command),
            (self.job, [], {"use_vllm": True, "vllm_tensor_parallel_size": 2}, 2, None, command),
            (self.job, [], {"use_vllm": True}, 1, {"queue": "any"}, command),
            (os.devnull, [], {}, 2, None, "itself"),
            (os.devnull, [], {}, 4, None, command),
            (os.devnull, ["policy=tinylm"], {}, 2, None, "other"),
        ]:
            with (
                self.subTest((job, settings, changes, ranks, workers)),
                mock.patch.object(GRPOConfig, "world_size", ranks),
            ):
                given = config(self.dir, **changes), JobFile(job, settings), workers
                refusal = "".join(text for text, holds in sampler_problems("my/model", *given).items() if holds)
                self.assertRegex(
                    refusal or ("itself" if samples_itself(*given) else "other"),
                    want if want == command else f"^{want}$",
                )

    def test_a_sharded_model_gets_the_command_for_a_server(self):
        args = config(self.dir)
        with (
            mock.patch.dict(os.environ, ACCELERATE_USE_FSDP="true"),
            self.assertRaisesRegex(ValueError, "(?s)under FSDP.*vllm serve"),
        ):
            trainer_of(args, reward_funcs=print)


class PicturesTest(sighted.SightedTest):
    def trainer(self, **more):
        tasks = [
            {"prompt": [{"role": "user", "content": sighted.QUESTION}], "data_source": "any", "images": images}
            for images in (sighted.IMAGES[:1], sighted.IMAGES[1:2], [])
        ]
        args = config(
            self.dir,
            per_device_train_batch_size=12,
            max_completion_length=100,
            temperature=1.5,
            gradient_checkpointing=False,
        )
        return trainer_of(args, test_trl_pictures.load(sighted.model()), tasks, job=self.job, **more)

    def test_logprobs_with_pictures_of_tasks_and_of_the_environment(self):
        self.trainer().train()
        model = test_trl_pictures.load(sighted.model())
        for row, _, tensors in self.seen():
            ids = torch.tensor([row["token_ids"]])
            logits = (
                model(ids, mm_token_type_ids=(ids == model.config.image_token_id).int(), **tensors).logits[0, :-1] / 1.5
            )
            differences = logits.log_softmax(-1).gather(1, ids[0, 1:, None])[:, 0] - torch.tensor(old_logprobs(row)[1:])
            self.assertLess((differences * torch.tensor(row["loss_mask"][1:])).abs().max(), 1e-4)

    def test_dropped_pictures_stop_the_training(self):
        trainer = self.trainer()
        trainer._pictures = lambda _: {}
        self.assertRaisesRegex(ValueError, "does not get the images", trainer.train)
        self.assertEqual(trainer.state.global_step, 0)

    def test_a_tokenizer_in_place_of_the_processor(self):
        with self.assertRaisesRegex(JobError, "processing_class=AutoProcessor"):
            self.trainer(processing_class=self.processor.tokenizer).train()
