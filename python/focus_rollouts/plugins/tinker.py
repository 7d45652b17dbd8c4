"""Samples and trains through Tinker's API. It needs the extra `tinker`."""

from __future__ import annotations

import os
from collections.abc import Callable
from typing import Any, Self

from .. import trainers
from .._forms import ServedPolicy
from .._protocol._large import stored_info
from .._rows._group import Sequences, viewed
from .._running import _across
from ..credit import _refuse_unless_named
from ..job import Job
from ..row import Row, trainable, weighted
from . import _releases

with _releases.checked(_releases.TINKER):
    import tinker

    from ._tinker import checkpoints
    from ._tinker.relay import Relay

_releases.require(
    _releases.TINKER,
    _releases.Names(
        tinker,
        [
            "SamplingClient.sample(include_prompt_logprobs, topk_prompt_logprobs)",
            "SamplingClient.get_base_model",
            "SamplingClient._get_sampler_submit",
            "SampleResponse.prompt_logprobs",
            "SampleResponse.topk_prompt_logprobs",
            "SamplingParams(max_tokens, seed, stop, temperature, top_k, top_p)",
            "RestClient.get_server_capabilities",
            "ModelInput.from_ints",
            "Datum(model_input, loss_fn_inputs)",
            "APIFuture.result",
            "APIConnectionError",
            "APIStatusError",
            "RequestFailedError",
        ],
    ),
)

__all__ = ["TinkerPolicy"]

_OWN_KEYS = {"kind", "url", "urls", "urls_file", "dialect", "model", "api_key_env", "admin_key_env"}


class TinkerPolicy(ServedPolicy):
    """Makes a sampling client the policy of `play` and `Job`, and so of evaluations. The key stays in the client.

        with TinkerPolicy(client) as policy, Job("job.yaml", policy=policy) as job:
            batch = job.batch(groups=8)
            trainer.forward_backward(policy.data(batch), "importance_sampling")

    A job with `sampling.min_p`, `sampling.top_logprobs`, `arrays` or images is refused. A rejected key, a spent budget or an expired checkpoint raises `JobError`.
    Each open `Job` needs a policy of its own, because an update changes the weights of only one job.

    client: The result of `create_sampling_client(model_path=…)`. Rows have that path as their version.
    version: The name of weights that have no path, such as a base model. They must not change, so the client must not be of the kind `inflight`.
    window: The context length. Default: what the service allows for the base model.
    tokenizer: The folder with the tokenizer and the chat template, or a name on Hugging Face. Default: the base model. It must have the base model's token ids, or the replies are garbage. That is checked only if both are local folders, because the API has no tokenizer.
    keys: More keys of a policy of the kind `server`, such as `chat_template_kwargs={"enable_thinking": False}`.
    """

    def __init__(
        self,
        client: tinker.SamplingClient,
        *,
        version: str = "",
        window: int | None = None,
        tokenizer: str | os.PathLike[str] | None = None,
        **keys: object,
    ) -> None:
        if own := sorted(keys.keys() & _OWN_KEYS):
            raise TypeError(f"{own[0]}: the sampling client decides this. Remove it")
        first = checkpoints.checkpoint_of(client, version)
        model, served = first.client.get_base_model(), checkpoints.served_models(first.client)
        self._keys = {"tokenizer": checkpoints.tokenizer_of(model, tokenizer), **keys}
        self._trained = 0
        _across.allow_many_connections()  # Each open request has a connection from the job and one to the service.
        self._relay = Relay(first, window or checkpoints.window_of(model, served))
        self._variable = f"FOCUS_TINKER_{self._relay.port}_KEY"
        os.environ[self._variable] = self._relay.key

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def __repr__(self) -> str:
        return f"<TinkerPolicy {self.version}: {self.summary()}>"

    def close(self) -> None:
        """Ends the policy, and cancels its open requests. Close its jobs first."""
        if os.environ.pop(self._variable, None):
            self._relay.close()

    @property
    def version(self) -> str:
        """The checkpoint that samples now."""
        return self._relay.checkpoint.name

    def update(
        self, job: Job, client: tinker.SamplingClient | Callable[[], tinker.SamplingClient], *, version: str = ""
    ) -> None:
        """Gives a job new weights. It waits for the replies under way, which keep the version of the old ones.

        job: The job that was made with `policy=` this object. With an `AsyncJob`, use `await asyncio.to_thread(policy.update, job.job, client)`.
        client: The new weights, or a function that trains and returns them. No request is open while that function runs. SkyRL's server needs it for `optim_step`, because it samples and trains with the same copy of the weights.
        version: As for `TinkerPolicy`. Name a checkpoint by its step, such as `step-12`, if rewards read `trainer_state`.
        """
        if not self._is_policy_of(job):
            # That job would go on with its own weights, and give their tokens the name of the new ones.
            raise ValueError("job: pass the Job that was made with policy= this TinkerPolicy")
        is_unknown = False
        job.pause()
        try:
            self._relay.drain()
            is_unknown = callable(client)  # After an error of the function, the service may have other weights.
            new = checkpoints.checkpoint_of(client() if callable(client) else client, version)
            if (model := new.client.get_base_model()) != self._relay.model:
                raise ValueError(f"client: its base model is {model}, but the job's is {self._relay.model}")
        except BaseException:
            job.resume(failed=is_unknown)
            raise
        self._relay.checkpoint = new
        job.resume(new.name)

    def data(self, rows: Sequences, *, undo_means: bool = False) -> list[tinker.Datum]:
        """Returns the data for `forward_backward` with `importance_sampling` or `ppo`, and counts its tokens as trained.

        It refuses rows with raw logprobs and a temperature other than 1, as `logprobs-raw`.

        rows: A batch, groups or training sequences. Sequences without a gradient are left out, because the service bills them too. So the result can be empty.
        undo_means: Set it for SkyRL's server. The weights of the rows need Tinker's sum over all tokens. That server divides each sequence by its length and all by their number, which changes the gradient with folds and trees. Pass all rows of one `optim_step` in one call.
        """
        kept = [row for row in viewed(rows) if trainable(row) and any(weighted(row))]
        if hiding := next(filter(_hides_temperature, kept), None):
            text = "the temperature is not 1 and the service returns raw logprobs, so the rows would be trained as if sampled at 1, which biases the gradient: set sampling.temperature to 1"
            _refuse_unless_named(hiding, "logprobs-raw", text, stacklevel=2)
        factors = [(len(row["token_ids"]) - 1) * len(kept) if undo_means else 1 for row in kept]
        data = list(map(trainers._tinker, kept, factors))
        self._trained += sum(datum.model_input.length for datum in data)
        return data

    @property
    def tokens(self) -> dict[str, int]:
        """The tokens that the service has read and sampled for this object, and those of `data`, for a logger.

        They include evaluations, scores, and about 400 tokens with which each job tests the service at its start.
        A request counts when its reply has come. `job.pause()` waits for the open ones.
        """
        return {"tokens/read": self._relay.read, "tokens/sampled": self._relay.sampled, "tokens/trained": self._trained}

    def summary(self) -> str:
        """Returns `tokens` as a line."""
        return f"{self._relay.read} tokens read, {self._relay.sampled} sampled, {self._trained} trained"

    def _is_policy_of(self, job: Job) -> bool:
        settings = job._keys.settings if isinstance(job, Job) else []
        return self._variable in next((one for one in reversed(settings) if one.startswith("policy=")), "")

    def _job_keys(self) -> dict[str, Any]:
        if self._variable not in os.environ:
            raise ValueError("policy: this TinkerPolicy is closed")
        defaults = {
            "cache_tokens": "off",
            # The SDK has its own limits. A request that is sent again is paid again, and waits at the end of the queue.
            "generate_timeout": "0s",
            # Each reply names its checkpoint, so no paid request needs to test an update.
            "trust_weights": True,
        }
        return defaults | self._keys | {"kind": "server", "url": self._relay.url, "api_key_env": self._variable}


def _hides_temperature(row: Row) -> bool:
    # A row with a proposal is trained against the anchor's logprobs, whose temperature is 1.
    return row["temperature"] != 1 and not row["anchor_logprobs"] and stored_info(row)["logprob_mode"] == "raw"
