"""What the mock model says. A reply is a function of prompt and seed, and can be continued from any of its beginnings."""

import random
import re

import tokens
from features import Features
from user import plans

USUAL = 24  # the weight of a usual reply, where an odd one has 1
TOO_LONG = "?" * 130
LOOP = "=xyz" * 10
LOOP_TOKENS = 24
# The words that a guided fold gives.
FIRST_WORDS = "The results so far were:\n1."


def logprob(token_hash: int, weights: int) -> float:
    """Returns a number that depends on the weights and the whole prefix, and is exact in float32."""
    return -(1 + hash((token_hash, weights)) % 8191) / 4096


def top(token: int, own: float) -> list[tuple[int, float]]:
    """Returns the two most likely ids in the place of a sampled one, with their logprobs."""
    return [(token, own), (token + 1, own - 4)]


def ends_in_loop(text: str) -> bool:
    ids = tokens.encode(text)[-LOOP_TOKENS:]
    return len(ids) == LOOP_TOKENS and any(ids[period:] == ids[:-period] for period in range(1, LOOP_TOKENS // 4 + 1))


def is_fold(prompt: str) -> bool:
    return "Write the notes" in prompt or "Above is a record of work" in prompt


def luck(history: str) -> float:
    """Returns the probability of a good move, which the task names."""
    named = re.search(r"luck (\d+)", history)
    return int(named[1]) / 10 if named else 0.5


def offers(history: str, tool: str) -> bool:
    return f'"name": "{tool}"' in history.partition(tokens.END)[0]


def fold_patterns(history: str, left: str) -> dict[str, int]:
    # The job's stop string must not end the notes.
    found = {"?????? </m> notes: left " + left: 2}
    if plans.ORDER in history:  # it also calls after its last step, and that call must not run
        name, arguments = ("move", '{"value": #}') if offers(history, "move") else ("turn_round", '{"word": "??????"}')
        found["??????" + tokens.call(name, arguments)] = 2 if tokens.REPLY in history else 12
        found["??????" + tokens.call(name, "{oops")] = 0 if tokens.REPLY in history else 1
        return found
    if is_fold(history.rpartition(tokens.REPLY)[0]):  # only the first reply of a fold calls a tool
        return found
    if offers(history, "store"):
        found["??????" + tokens.call("store", '{"name": "n", "text": "??????"}')] = 6
    if offers(history, "move"):  # the game must not get this move
        found["??????" + tokens.call("move", '{"value": 0}')] = 1
    return found


def patterns(history: str, features: Features) -> dict[str, int]:
    """Returns the possible replies with their weights. `?` is a letter, and `#` a move: 1 is good, and 0 is bad."""
    left = min(re.findall(r"left (\d)", history), default="4")
    odd = 0 if luck(history) == 1 or is_fold(history) else 1
    if is_fold(history):
        found = fold_patterns(history, left)
    elif offers(history, "move") and left != "0":
        found = {"??????" + tokens.call("move", '{"value": #}'): USUAL, "??????" + tokens.call("move", "{oops"): odd}
    elif features["stop"] == "yes":
        found = {"?????? <m>#</m> and <m>0</m>": USUAL}
    else:
        found = {"?????? <m>#</m>": USUAL}
    found["??????-" + TOO_LONG] = odd
    if features["loops"] == "yes":
        found["??????" + LOOP + " <m>#</m>"] = 2 * odd  # the move after the loop must not count
    if "drop_messages" in history and history.count(tokens.REPLY) > 1 and "dropped" not in history:
        found["??????" + tokens.call("drop_messages", '{"from": 1, "to": 2}')] = USUAL
    if "Stored in the workspace" in history and '"recall", "arguments"' not in history and not is_fold(history):
        found["??????" + tokens.call("recall", '{"name": "n"}')] = USUAL
    if offers(history, "pin") and not is_fold(history):
        found["??????" + tokens.call("pin", '{"word": "??????"}')] = USUAL // 4
    if features["think"] != "none":
        # A move in the reasoning must neither count nor end the reply.
        found = {"<think>\n???? <m>0</m>\n</think>\n\n" + pattern: weight for pattern, weight in found.items()}
        found[f"<think>\n???? <m>1</m>{TOO_LONG}\n</think>\n\n<m>#</m>"] = odd
    return found


def begins_with(pattern: str, text: str) -> bool:
    return len(pattern) >= len(text) and all(wanted in ("?", "#", got) for wanted, got in zip(pattern, text))


def say(prompt: str, seed: int, features: Features) -> list[int]:
    """Returns the rest of the reply that the prompt ends in."""
    history, _, begun = prompt.rpartition(tokens.REPLY)
    begun = re.sub(r"~(\d)", lambda hidden: "?" * int(hidden[1]), begun)  # letters that user/manager.py has hidden
    rng = random.Random(f"{seed} {prompt}")
    if FIRST_WORDS in begun:  # the reasoning is over
        begun = begun.partition(FIRST_WORDS)[2]
        features = features | {"think": "none"}
    fitting = {
        pattern: weight
        for pattern, weight in patterns(history, features).items()
        if weight and begins_with(pattern, begun)
    }
    if not fitting:
        return [tokens.END_ID]
    rest = rng.choices(list(fitting), list(fitting.values()))[0][len(begun) :]
    # Without l and t, the letters never spell "luck" or "left".
    rest = re.sub(r"\?", lambda _: rng.choice("abcdefghijkmnopqrsuvwxyz"), rest)
    rest = rest.replace("#", "1" if rng.random() < luck(history) else "0")
    return tokens.encode(rest + tokens.END)
