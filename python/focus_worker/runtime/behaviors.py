"""Says which behaviours of earlier releases the run keeps. A resumed run behaves like the release that began it."""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from .messages import Behaviors


class Legacy:
    """Has the fields of Go's `legacy.Behaviors` that the worker reads. That struct explains each of them."""

    no_session_scope = False
    rows_as_json = False
    other_loop_is_tool_error = False
    undeclared_games = False
    no_async_close = False
    exit_fails_tool = False
    columns_replace_bound = False
    untyped_tool_arguments = False
    wrapped_methods_are_no_tools = False
    rewards_ignore_hints = False
    reward_columns_replace_bound = False
    reward_keys_unread = False
    env_reads_answer_only = False
    raw_arena_games = False
    arena_reward_as_given = False
    untagged_answer_counts = False
    reset_gets_all_columns = False
    tuples_as_lists = False
    compaction_by_name = False
    tool_arguments_clash = False
    done_is_plain_bool = False
    self_by_name = False
    hints_all_or_none = False
    any_value_converts = False
    running_scores_add_up = False
    schemas_is_tool = False
    null_replaces_default = False
    last_results_are_turn = False


NAMES = [name for name in vars(Legacy) if not name.startswith("_")]


def follow(behaviors: Behaviors) -> None:
    """Sets Legacy from the frame `load`, before any code of the user runs. A worker serves only one run."""
    for name in NAMES:
        setattr(Legacy, name, behaviors.get(name, False))
