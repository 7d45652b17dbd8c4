"""Asks SkyRL's server and our small one the same questions, and fails if they answer differently.

    answers.py MODEL SKYRL_URL SMALL_URL

It needs the folder of the recipe on the PYTHONPATH.
The servers train different parameters, so gradients are compared by their ratios, and only first weights by value.
"""

import os
import sys

import guard
import httpx
import numpy as np
import skyrl_state
import tinker
from transformers import AutoTokenizer

TOLERANCE = 2e-4
# JAX compiles each shape, so all replies have this limit, and all texts fit into 32 tokens.
MAX_TOKENS = 7


class Questions:
    def __init__(self, model, url):
        os.environ.update(guard.environment(url))
        self.service = guard.service()
        self.model = model
        self.url = url
        self.tokenizer = AutoTokenizer.from_pretrained(model)
        self.prompt = self.tokenizer.encode("<|im_start|>user\nFind\nAda.pet<|im_end|>\n<|im_start|>assistant\n")
        self.before_end = self.prompt + self.tokenizer.encode('"}}\n</tool_call>')  # the model ends its turn here
        self.trainer = self.new_trainer()
        self.first = self.sampler(self.trainer, "first")

    def new_trainer(self):
        return self.service.create_lora_training_client(self.model, rank=8, seed=1, train_unembed=False).result()

    def resumed(self, state):
        return self.service.create_training_client_from_state_with_optimizer(state).result()

    def sampler(self, trainer, name):
        path = trainer.save_weights_for_sampler(name).result().path
        return self.service.create_sampling_client(model_path=path).result()

    def reply(self, prompt=None, **how):
        how = tinker.SamplingParams(**{"max_tokens": MAX_TOKENS, "temperature": 0.0, "seed": 1} | how)
        return self.first.sample(tinker.ModelInput.from_ints(prompt or self.prompt), 1, how).result().sequences[0]

    def scores(self, sampler, tokens=()):
        """Returns the logprobs from the second token on. Tinker's list begins with None, which SkyRL leaves out."""
        text = [*self.prompt, *tokens]
        return sampler.compute_logprobs(tinker.ModelInput.from_ints(text)).result()[1 - len(text) :]

    def datum(self, untrained=0, log_ratio=0.0):
        """Trains the prompt's tokens, which `untrained` more tokens follow."""
        tokens = self.prompt + [5] * untrained
        rest = [0.0] * untrained
        inputs = {
            "target_tokens": tokens[1:],
            "logprobs": [value - log_ratio for value in self.scores(self.first)] + rest,
            "advantages": [1.0] * (len(self.prompt) - 1) + rest,
        }
        return tinker.Datum(model_input=tinker.ModelInput.from_ints(tokens[:-1]), loss_fn_inputs=inputs)

    def norm(self, *calls, loss="importance_sampling", rate=0.0):
        """Returns the norm of the gradient that the calls of forward_backward add up."""
        for data in calls:
            self.trainer.forward_backward(data, loss).result()
        return self.trainer.optim_step(tinker.AdamParams(learning_rate=rate)).result().metrics["skyrl.ai/grad_norm"]

    def of_sampling(self):
        whole = self.reply(stop=[])
        yield "the base model", self.first.get_base_model()
        served = tinker.RestClient(self.first.holder).get_server_capabilities().result().supported_models
        yield "the models that it serves", [one.model_name for one in served]
        yield "a reply that reaches its limit", (whole.tokens, whole.stop_reason)
        yield "its logprobs", np.array(whole.logprobs)
        stopped = self.reply(stop=[whole.tokens[2]])
        yield "a reply with a stop id", (stopped.tokens, stopped.stop_reason)
        last = self.reply(stop=[whole.tokens[-1]])
        yield "a stop id at the limit", (last.tokens, last.stop_reason)
        stopped = self.reply(stop=[self.tokenizer.decode(whole.tokens[1:3])])
        yield "a reply with a stop text", (stopped.tokens, stopped.stop_reason)
        stopped = self.reply(self.before_end, stop=["<|im_end|>"])
        yield "a stop text that is a special token", (stopped.tokens, stopped.stop_reason)
        narrow = self.reply(stop=[], temperature=5.0, top_p=1e-6)
        yield "a tiny top-p leaves the most probable token", narrow.tokens
        yield "logprobs leave out top-p", np.array(narrow.logprobs)
        yield "the scores of a prompt", np.array(self.scores(self.first))
        warm = self.reply(stop=[], temperature=5.0)
        yield "the same seed gives the same reply", warm.tokens == self.reply(stop=[], temperature=5.0).tokens
        yield "another seed gives another", warm.tokens != self.reply(stop=[], temperature=5.0, seed=2).tokens
        plain = self.scores(self.first, warm.tokens)[-len(warm.tokens) :]
        yield "logprobs leave out the temperature", np.allclose(warm.logprobs, plain, atol=TOLERANCE)

    def of_gradients(self):
        one = self.datum()
        outputs = self.trainer.forward_backward([one], "importance_sampling").result().loss_fn_outputs
        yield "the trainer's logprobs", np.array(outputs[0]["logprobs"].data)
        norm = self.norm()
        yield "a sequence twice", np.array(self.norm([one, one]) / norm)
        yield "a sequence in each of two calls", np.array(self.norm([one], [one]) / norm)
        yield "a sequence with untrained tokens", np.array(self.norm([self.datum(untrained=6)]) / norm)
        yield "an importance ratio", np.array(self.norm([self.datum(log_ratio=0.5)]) / norm)
        yield "a ratio that PPO keeps", np.array(self.norm([self.datum(log_ratio=0.1)], loss="ppo") / norm)
        yield "a ratio that PPO clips", np.array(self.norm([self.datum(log_ratio=0.5)], loss="ppo") / norm)

    def of_checkpoints(self):
        before = self.scores(self.first)
        self.norm([self.datum()], rate=1e-3)
        state = self.trainer.save_state("second").result().path
        after = self.scores(self.sampler(self.trainer, "second"))
        yield "an update makes the trained tokens more likely", sum(after) > sum(before) + 0.001
        resumed = self.resumed(state)
        loaded = self.scores(self.sampler(resumed, "second"))
        yield "a saved state has the weights", np.allclose(loaded, after, atol=1e-6)
        # Without a gradient, only Adam's momentum moves the weights.
        moved = []
        for trainer in self.trainer, resumed:
            trainer.optim_step(tinker.AdamParams(learning_rate=1e-3)).result()
            moved.append(self.scores(self.sampler(trainer, "third")))
        yield "the optimizer has momentum", not np.allclose(moved[0], after, atol=1e-5)
        yield "a saved state has that momentum", np.allclose(*moved, atol=1e-6)
        yield "an older checkpoint keeps its weights", np.allclose(self.scores(self.first), before, atol=1e-6)

    def of_crashes(self):
        data = [self.datum()]

        def has_gradient(trainer):
            return trainer.optim_step(tinker.AdamParams(learning_rate=0)).result().metrics["skyrl.ai/grad_norm"] > 0

        def crash(trainer):
            trainer.forward_backward(data, "importance_sampling").result()
            skyrl_state.unload(trainer)

        state = self.trainer.save_state("before-crash").result().path
        crash(self.trainer)
        trainer = self.new_trainer()
        yield "a new client has the gradient of an unloaded one", has_gradient(trainer)
        for what, path in ("new", None), ("continued", state):
            crash(trainer)
            trainer = skyrl_state.clean_trainer(self.new_trainer, path)
            yield f"the recipe's {what} training has that gradient", has_gradient(trainer)
        crash(trainer)  # The recipe runs next, and against_transformers.py checks its first gradient.

    def of_routes(self):
        for route in "client/config", "client/dynamic_config", "cancel_future", "sessions/one/finish":
            yield f"it lacks {route}", httpx.post(f"{self.url}/api/v1/{route}", json={}).status_code == 404

    def answers(self):
        return dict(
            [*self.of_routes(), *self.of_sampling(), *self.of_gradients(), *self.of_checkpoints(), *self.of_crashes()]
        )


class QuestionsForSkyRL(Questions):
    def resumed(self, state):
        return skyrl_state.clean_trainer(self.new_trainer, state)


def agree(one, other):
    if isinstance(one, np.ndarray):
        return one.shape == other.shape and np.allclose(one, other, rtol=0, atol=TOLERANCE)
    return one == other


def main(model, skyrl, small):
    theirs = QuestionsForSkyRL(model, skyrl).answers()
    ours = Questions(model, small).answers()
    different = [question for question in theirs if not agree(theirs[question], ours[question])]
    for question in different:
        print(f"{question}: {theirs[question]} and {ours[question]}")
    print(f"{len(theirs)} questions, {len(different)} different answers")
    return bool(different)


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
