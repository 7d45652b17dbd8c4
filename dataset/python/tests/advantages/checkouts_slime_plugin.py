"""slime's data source and conversion with the plug-in. It needs a clone, so CI does not run this; see docs/plugins.md."""

import functools
import http.server
import json
import threading
from types import SimpleNamespace

import numpy
from focus_rollouts import trainers
from plugged import BROKEN, FOLDS, MODEL, TASKS, TREE, PluginTest, mean_reward, without
from theirs import load

with without("ray", "httpx", "wandb"):
    from focus_rollouts.plugins import slime as plugin
    from slime.observability.rollout_metrics import compute_metrics_from_samples
    from slime.rollout.base_types import call_rollout_fn
    from slime.rollout.data_source import RolloutDataSource
    from slime.utils.eval_config import EvalDatasetConfig
    from slime.utils.types import Sample


class Flags(SimpleNamespace):
    def __getattr__(self, name):
        return None


class SlimePluginTest(PluginTest):
    def flags(self, *settings):
        (self.dir / "workers").write_text(json.dumps({"workers": [{"url": f"http://{self.serve()}"}]}))
        router = self.enterContext(http.server.HTTPServer(("127.0.0.1", 0), functools.partial(http.server.SimpleHTTPRequestHandler, directory=self.dir)))
        threading.Thread(target=router.serve_forever).start()
        self.addCleanup(router.shutdown)
        data = self.dir / "tasks.jsonl"
        data.write_text("\n".join(json.dumps({"text": task["prompt"], "metadata": {"data_source": task["data_source"]}}) for task in (TASKS[0], BROKEN, TASKS[1])))
        columns = {"input_key": "text", "metadata_key": "metadata"}
        return Flags(
            focus_job=self.job, focus_set=settings, save=self.dir, hf_checkpoint=MODEL, sglang_router_ip="127.0.0.1", sglang_router_port=router.server_port,
            rollout_global_dataset=True, prompt_data=str(data), **columns, rollout_batch_size=3, n_samples_per_prompt=4,
            rollout_max_response_len=12, rollout_temperature=0.9, rollout_top_p=1.0, rollout_top_k=-1,
            advantage_estimator="grpo", custom_reward_post_process_path="focus_rollouts.trainers.slime_advantages",
            eval_datasets=[EvalDatasetConfig("test", str(data), **columns, n_samples_per_eval_prompt=2, temperature=0.5, top_p=1, max_response_len=12)],
        )

    def test_folds_failures_and_evaluation(self):
        args = self.flags(*FOLDS)
        trained, held_out = (call_rollout_fn(plugin.generate_rollout, args, 5, RolloutDataSource(args), evaluation=one) for one in (False, True))
        plugin._started.pop(id(args)).player.close()
        samples = [sample for group in trained.samples for sample in group]
        self.assertIn("response_len/mean", compute_metrics_from_samples(args, samples))
        manager = Flags(args=args, _post_process_rewards=functools.partial(trainers.slime_advantages, args))
        out = load("slime/ray/rollout.py", "_convert_samples_to_train_data", Sample=Sample, get_source=str)._convert_samples_to_train_data(manager, samples)
        self.assertEqual(len(set(out["rollout_ids"])), 12)
        self.assertIn("fold", {row["kind"] for row in self.rows()})
        self.assert_trained(self.rows(), zip(out["tokens"], out["loss_masks"], map(numpy.multiply, out["loss_masks"], out["rewards"]), strict=True))
        self.assert_played(self.rows(), {5}, 0.9, rollouts=8)  # the broken task has no rows
        self.assert_played(self.rows("eval-test-1"), {6}, 0.5, rollouts=4)
        self.assertAlmostEqual(numpy.mean(held_out.data["test"]["rewards"]), mean_reward(self.rows("eval-test-1")))

    def test_more_rollouts_than_places_are_refused(self):
        with self.assertRaisesRegex(ValueError, "lower search.until_spread"):
            plugin.generate_rollout(self.flags("search.until_spread=5"), 0, None)

    def test_a_tree_is_refused_before_anything_plays(self):
        with self.assertRaisesRegex(ValueError, "one advantage for each row"):
            plugin.generate_rollout(self.flags(TREE), 0, None)
