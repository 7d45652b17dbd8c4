"""Tells the convention of a reward function by the names of its parameters."""

from __future__ import annotations

from ..boundary.signatures import Signature


def words(text: str) -> list[str]:
    return text.split()


# Parameters that get the last message of the model, without its reasoning; everything after the prompt, as in verl;
# and the correct answer, if the row has no column of that name.
ANSWER_NAMES = words("""response reply completion output text prediction pred result candidate generation generated_text
    generated_answer model_response model_answer response_str response_text output_text""")
TEXT_NAMES = words("predict predict_str completion_str model_output llm_solution llm_output")
TRUTH_NAMES = words("""answer ground_truth solution label target gold reference expected truth gt ref y_true test_cases answer_key
    gold_answer reference_answer ref_answer expected_answer target_answer correct_answer true_answer gt_answer oracle_answer
    standard_answer ground_truth_answer gold_label expected_output expected_response reference_text reference_solution""")
STAND_INS = {"data_source", "extra_info", "info", "task"}  # verl or verifiers pass them also if the row has none
CONVENTIONS = words("plain trl verl verl-batch verifiers slime areal openrlhf rllm nemo-rl easyr1 swift")
# The first of these groups of parameters that a function has tells its convention; else the first two parameters do.
KNOWN = {
    "solution_strs ground_truths": "verl-batch",
    "solution_str": "verl",
    "prompt completions": "areal",
    "queries labels": "openrlhf",
}
KNOWN.update(completions="trl", environments="trl")
KNOWN["predicts ground_truths"] = "verl-batch"  # the first versions of EasyR1
BATCH_NAMES = {"completion_ids", "answers", "infos", "states", "tasks"}  # unless another parameter gets one reply
COLUMN_NAMES = {"completion", "output", "text", "result"}  # they get the reply only if no other parameter does
FORMED_NAMES = {"completion", "completions", "prompt", "prompts", "state", "states"}  # they hold texts or messages
FIRST_TWO = {
    "args sample": "slime",
    "args samples": "slime",
    "task_info action": "rllm",
    "ground_truth response": "nemo-rl",
}


def convention_of(signature: Signature, *, wants_messages: bool) -> str | None:
    """Returns the convention that the parameters of a function belong to, or None."""
    names, first = set(signature.names), " ".join(signature.names[:2])
    if signature.names[:1] in (["reward_inputs"], ["reward_input"]):
        return "easyr1"
    found = [convention for group, convention in KNOWN.items() if names.issuperset(group.split())]
    if found or first in FIRST_TWO:
        return found[0] if found else FIRST_TWO[first]
    replies = replies_of(signature)
    if names & BATCH_NAMES and (not replies or signature.names[0] in {"prompts", "completion_ids", "states"}):
        return "trl"
    if replies == signature.names[:1] and replies not in ([], ["completion"]):
        return "plain"
    if "state" in names or ("completion" in names and (signature.keywords or wants_messages)):
        return "verifiers"
    return "plain" if len(replies) == 1 or replies[1:] == ["output"] else None


def replies_of(signature: Signature) -> list[str]:
    """Returns the parameters that can be meant for the reply."""
    known = [name for name in signature.names if name in ANSWER_NAMES + TEXT_NAMES]
    return [name for name in known if name not in COLUMN_NAMES] or known
