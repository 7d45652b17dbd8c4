"""Says what to write for the wrong arguments that users try first. The program itself gives advice for wrong keys in a job file."""

import os
from collections.abc import Mapping

from .._protocol._wire import JobError

_RESUME = (
    "leave it out: the same call with the same out= continues its run. "
    "To continue a Job from a checkpoint, also pass the result of its state_dict() as state="
)
_KEYWORDS = {
    "resume": _RESUME,
    "resume_from_checkpoint": _RESUME,
    "max_steps": 'for the most turns of a rollout, write agent={"max_steps": 8}. '
    "The number of training steps is an argument of Job or of your trainer",
}


def check_keywords(keys: Mapping[str, object]) -> None:
    """Refuses the top-level keys for which the advice differs in Python."""
    for key, advice in _KEYWORDS.items():
        if key in keys:
            raise JobError(f"{key}: unknown key; {advice}")


def check_section(key: str, section: str, value: object) -> None:
    """Refuses the wrong ways to give an object further keys. `section` is the key without its positions and `mix`."""
    match value:
        case (reward, int() | float() as weight) | (int() | float() as weight, reward) if section == "reward":
            raise JobError(f"{key}: to give a reward a weight, write {_weighted(reward, weight)}")
        case Mapping() if "path" not in value and value.get("kind", "python") in ("python", "program"):
            for name, inner in value.items():
                if callable(name) and section == "reward":
                    raise TypeError(f"{key}: to give rewards weights, write a list such as [{_weighted(name, inner)}]")
                if callable(inner) and name != "trigger":
                    raise TypeError(
                        f'{key}.{name}: the key of an object is "path": write {{"path": {_name(inner)}, …}}'
                    )


def check_checkpoint(path: object) -> None:
    """Refuses a model in place of its folder."""
    if not isinstance(path, (str, os.PathLike)):
        raise TypeError(
            f"update_weights takes the folder of a checkpoint, and got a {type(path).__name__}: "
            "call model.save_pretrained(FOLDER), and then update_weights(FOLDER, version)"
        )


def _weighted(reward: object, weight: object) -> str:
    is_kind = isinstance(reward, str) and not reward.endswith(".py")
    key = "kind" if is_kind else "path"
    return f'{{"{key}": {_name(reward)}, "weight": {weight}}}'


def _name(code: object) -> str:
    return f'"{code}"' if isinstance(code, str) else getattr(code, "__name__", "…")
