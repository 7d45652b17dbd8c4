"""SkyRL's trainer with the plug-in, from the command line to advantages. Ray and the models are stand-ins."""

import asyncio
from unittest import mock

from plugged import BROKEN, FOLDS, MODEL, TASKS, TREE, PluginTest, mean_reward, without
from transformers import AutoTokenizer

with without("ray", "loguru", "jaxtyping", "torchdata", "aiohttp", "httpx", "requests", "peft", "skyrl.tinker"):
    from focus_rollouts.plugins import skyrl as plugin
    from skyrl.train.evaluate import evaluate_step_wise
    from skyrl.train.generators.utils import prepare_generator_input

PROMPTS = [
    {"prompt": task["prompt"], "env_class": None, "env_extras": {"data_source": task["data_source"]}, "uid": str(i)}
    for i, task in enumerate([TASKS[0], BROKEN, *TASKS[1:3]])
]


class SkyRLPluginTest(PluginTest):
    def trainer(self, *overrides, set=()):
        line = [
            "skyrl", str(self.job), f"trainer.policy.model.path={MODEL}", f"trainer.export_path={self.dir}", "trainer.train_batch_size=4",
            "trainer.policy_mini_batch_size=2", "generator.sampling_params.max_generate_length=12", "generator.sampling_params.temperature=0.9",
            "generator.inference_engine.enable_ray_prometheus_stats=false", "trainer.enable_ray_gpu_monitor=false", *overrides,
        ]
        ray = mock.Mock()
        with mock.patch("sys.argv", line), mock.patch.multiple(plugin, ray=ray, initialize_ray=mock.Mock(), validate_cfg=mock.Mock()):
            plugin.main()
        cfg, job = ray.remote()().remote.call_args.args
        with mock.patch.object(plugin.BasePPOExp, "__init__", return_value=None), mock.patch("skyrl.train.trainer.configure_ray_worker_logging"):
            experiment, client = plugin.FocusExp(cfg, job, set), mock.Mock(server_urls=[f"http://{self.serve()}"])
            trainer = experiment.get_trainer(
                cfg=cfg, tracker=None, tokenizer=AutoTokenizer.from_pretrained(MODEL), train_dataset=None,
                inference_engine_client=client, generator=experiment.get_generator(cfg, None, client),
            )
        trainer.dispatch = mock.Mock(get_lcm_dp_size=lambda: 64)
        return trainer

    def step(self, trainer):
        out = asyncio.run(trainer.generate(prepare_generator_input(PROMPTS, 5, {}, "any", "train", 3)[0]))
        trainer.generator._player.close()
        data = trainer.convert_to_training_input(*trainer.postprocess_generator_output(out, [name.instance_id for name in out["trajectory_ids"]]))
        data["values"] = None
        data = trainer.compute_advantages_and_returns(data)
        rows = zip(data["sequences"], data["attention_mask"].bool(), data["response_mask"].bool(), data["loss_mask"], data["advantages"], strict=True)
        self.assert_trained(self.rows(), [(ids[whole], mask[response], advantages[response]) for ids, whole, response, mask, advantages in rows])

    def test_a_tree_with_folds(self):
        self.step(self.trainer(set=[TREE, *FOLDS]))
        self.assert_tree_with_folds(self.rows())

    def test_groups_and_evaluation(self):
        trainer = self.trainer()
        metrics = asyncio.run(evaluate_step_wise([PROMPTS], trainer.generator, trainer.cfg, 2, trainer.tokenizer))
        self.step(trainer)
        self.assert_played(self.rows(), {2}, 0.9, rollouts=20)
        self.assert_played(self.rows("eval-1"), {2}, 0, rollouts=4)
        self.assertAlmostEqual(trainer.all_metrics["reward/avg_raw_reward"], mean_reward(self.rows()))
        self.assertAlmostEqual(metrics["eval/all/avg_score"], mean_reward(self.rows("eval-1")))

    def test_refusals(self):
        with self.assertRaisesRegex(ValueError, "dynamic_sampling"):
            self.trainer("trainer.algorithm.dynamic_sampling.type=filter")
