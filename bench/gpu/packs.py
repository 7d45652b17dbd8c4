"""Times packs beside unpacked sequences: beside flash attention for the floors, and beside padded batches."""

import math
from collections.abc import Mapping

import models
import torch
import ways
from focus_rollouts import Pack, Row, pack
from sequences import Sequences
from transformers import PreTrainedModel
from trial import Trial

JOBS = (Sequences.nothing_shared, Sequences.long_prompt, Sequences.tree, Sequences.rewritten_history)
OF_THE_TOKEN_RATIO = 0.8
WITHOUT_SHARING = 1.03
SAME_GRADIENT = 0.2  # Rounding to bfloat16 stays below it, and a way that attends to other tokens does not.
GROUPS = ((50, 50), (250, 120), (1000, 120), (100, 1000), (500, 1000), (2000, 1000), (3000, 200), (200, 2500))


def race(trial: Trial, model: PreTrainedModel, works: Mapping[str, ways.Work], seconds: float) -> dict[str, float]:
    """Returns the best time of each way. They take turns, at least twice and for at least so many seconds."""
    best = dict.fromkeys(works, math.inf)
    start, rounds = trial.clock(), 0
    while rounds < 1 if trial.size == "tiny" else rounds < 2 or trial.clock() - start < seconds:
        for name, work in works.items():
            model.zero_grad()
            began = trial.clock()
            work()
            best[name] = min(best[name], trial.clock() - began)
        rounds += 1
    return best


def counts(packs: list[Pack]) -> dict[str, int]:
    """Returns the passes, their tokens, the pairs of a query and a key, and the rows of logits."""
    return {
        "passes": len(packs),
        "tokens": sum(len(one.ids) for one in packs),
        "pairs": sum(int((one.positions + 1).sum()) for one in packs),
        "logits": sum(len(set(one.predictors.tolist())) for one in packs),
    }


def both_counts(rows: list[Row]) -> dict[str, dict[str, int]]:
    return {"packed": counts(pack(rows, ways.PASS_TOKENS)), "unpacked": counts([pack([row])[0] for row in rows])}


def trainable(trial: Trial, name: str, layers: int) -> PreTrainedModel:
    """Returns a model with so many of its layers. Its vocabulary shrinks alike, and so keeps its share of the time."""
    dtype = torch.bfloat16 if trial.device == "cuda" else torch.float32
    shape = models.SHAPES[name]
    vocabulary = shape["vocab_size"] * layers // shape["num_hidden_layers"]
    trial.note(model=name, layers=layers, vocabulary=vocabulary)
    return models.checkpointed(models.build(trial, name, dtype, num_hidden_layers=layers, vocab_size=vocabulary))


def beside_flash(trial: Trial, name: str, layers: int) -> None:
    model = trainable(trial, name, layers)
    drawn = Sequences(trial.seed, model.config.vocab_size, trial.pick(tiny=0.01, small=0.6, large=1))
    # transformers' own linear attention does not know where a sequence ends, so it gets one at a time.
    is_hybrid = "linear_attention" in model.config.layer_types
    kinds = (ways.packed, ways.single) if is_hybrid else (ways.packed, ways.single, ways.varlen)
    jobs = {job.__name__.replace("_", " "): job(drawn) for job in JOBS}
    works = {job: {way.__name__: way(model, rows) for way in kinds} for job, rows in jobs.items()}

    few = Sequences(trial.seed, model.config.vocab_size, trial.pick(tiny=0.01, small=0.2, large=0.2)).tree()
    right = ways.gradient(model, ways.own(model, few))
    errors = {way.__name__: ways.error(ways.gradient(model, way(model, few)), right) for way in kinds}
    trial.note(gradient_errors=errors)
    trial.require(all(one < SAME_GRADIENT for one in errors.values()), f"the ways have other gradients: {errors}")
    del right

    with trial.alone():
        for job, rows in jobs.items():
            _time_job(trial, model, job, both_counts(rows), works[job])


def _time_job(
    trial: Trial, model: PreTrainedModel, job: str, sizes: dict[str, dict[str, int]], works: dict[str, ways.Work]
) -> None:
    peaks = {}

    def with_peak(name: str) -> ways.Work:
        def work() -> None:
            trial.peak_gib()
            works[name]()
            peaks[name] = trial.peak_gib()

        return work

    seconds = race(trial, model, {name: with_peak(name) for name in works}, 6)
    rival = min(seconds.keys() - {"packed"}, key=seconds.__getitem__)
    ratio, speed_up = sizes["unpacked"]["tokens"] / sizes["packed"]["tokens"], seconds[rival] / seconds["packed"]
    trial.note(**{job: sizes | {"seconds": seconds, "peak_gib": peaks, "token_ratio": ratio, "speed_up": speed_up}})
    trial.show(
        f"{job}: token ratio {ratio:.2f}, speed-up {speed_up:.2f} over {rival} ({seconds[rival]:.2f} s); "
        f"{peaks['packed']:.1f} GiB beside {peaks[rival]:.1f}"
    )
    if job == "nothing shared":
        trial.floor(f"{job}, packed / unpacked", 1 / speed_up, "at most", WITHOUT_SHARING)
    else:
        trial.floor(f"{job}, speed-up / token ratio", speed_up / ratio, "at least", OF_THE_TOKEN_RATIO)
    for name in ("packed", rival) if trial.profiles else ():
        with trial.profiled(f"{job}, {name}"):
            works[name]()


def padded(model: PreTrainedModel, rows: list[Row]) -> ways.Work:
    """Makes one batch, padded on the left, and leaves the choice of the kernel to sdpa, as TRL does."""
    ids = [torch.tensor(row["token_ids"][:-1]) for row in rows]
    batch = torch.nn.utils.rnn.pad_sequence(ids, batch_first=True, padding_side="left").to(model.device)

    def work() -> None:
        model(input_ids=batch, attention_mask=batch > 0, logits_to_keep=1, use_cache=False).logits.sum().backward()

    return work


def beside_padding(trial: Trial, name: str, layers: int) -> None:
    """Shows from which token ratio a pack is faster than a trainer's usual batch of the same group of 8.

    Only the last token of a sequence is trained, because the output layer costs the same in both ways.
    """
    model = trainable(trial, name, layers)
    drawn = Sequences(trial.seed, model.config.vocab_size, trial.pick(tiny=0.01, small=1, large=1))
    groups = []
    for prompt_tokens, reply_tokens in GROUPS:
        prompt = drawn.ids(prompt_tokens)
        groups.append([drawn.row(prompt + drawn.ids(reply_tokens), prompt[:1]) for _ in range(8)])
    for way in (ways.packed, padded):
        way(model, groups[1])()
    found, pairs = [], []
    with trial.alone():
        for rows in groups:
            sizes = both_counts(rows)
            seconds = race(trial, model, {way.__name__: way(model, rows) for way in (ways.packed, padded)}, 0)
            width = max(len(row["token_ids"]) - 1 for row in rows)
            found.append({**sizes, "padded_tokens": width * len(rows), "seconds": seconds})
            trial.note(hidden_size=model.config.hidden_size, groups=found)
            pairs.append(
                (sizes["unpacked"]["tokens"] / sizes["packed"]["tokens"], seconds["padded"] / seconds["packed"])
            )
    trial.show("token ratio " + " ".join(f"{ratio:5.2f}" for ratio, _ in pairs))
    trial.show("speed-up    " + " ".join(f"{speed_up:5.2f}" for _, speed_up in pairs))
