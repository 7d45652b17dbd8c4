"""Lists the names of parameters that have a meaning in several conventions."""

from __future__ import annotations

from ...boundary.signatures import Signature


def words(text: str) -> list[str]:
    return text.split()


# These parameters get the last message of the model, without its reasoning.
ANSWER_NAMES = words("""response reply completion output text prediction pred result candidate generation generated_text
    generated_answer model_response model_answer response_str response_text output_text""")
# These parameters get all text after the prompt, as in verl.
TEXT_NAMES = words("predict predict_str completion_str model_output llm_solution llm_output")
# These parameters get the ground truth, if the row has no column of that name.
TRUTH_NAMES = words("""answer ground_truth solution label target gold reference expected truth gt ref y_true test_cases answer_key
    gold_answer reference_answer ref_answer expected_answer target_answer correct_answer true_answer gt_answer oracle_answer
    standard_answer ground_truth_answer gold_label expected_output expected_response reference_text reference_solution""")
# These parameters get the reply only if no other parameter does, because columns often have such names.
COLUMN_NAMES = {"completion", "output", "text", "result"}
# verl or verifiers fill these parameters also if the row has no such column.
STAND_INS = {"data_source", "extra_info", "info", "task"}
# focus sends these parts of a rollout only to a function that has a parameter for them.
ON_REQUEST = ("notes", "turn_agents")


def replies_of(signature: Signature) -> list[str]:
    """Returns the parameters that can be meant for the reply."""
    known = [name for name in signature.names if name in ANSWER_NAMES + TEXT_NAMES]
    return [name for name in known if name not in COLUMN_NAMES] or known


def asks_for_episode(signature: Signature) -> bool:
    """Says whether a function can score a rollout without a parameter for the reply."""
    return "agents" in signature.names or any(name in ON_REQUEST for name in signature.names[:1])
