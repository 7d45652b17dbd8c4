"""Makes the job encode the prompts of a script as TRL does."""

from __future__ import annotations

import json
import pathlib
import shutil
from typing import TYPE_CHECKING, Any

from transformers.utils import get_json_schema

from .internals import Internals

if TYPE_CHECKING:
    from trl import GRPOTrainer

    from .loss import RowsTrainer

# transformers also describes what a tool returns. A tool of focus has no such field, so the template puts it back.
_WHOLE_SCHEMAS = """\
{%- set focus = namespace(tools=[], tool=none) -%}
{%- for given in tools or [] -%}
{%- set focus.tool = given -%}
{%- for whole in SCHEMAS -%}
{%- if whole.function.name == given.function.name and whole.function.description == given.function.description
    and whole.function.parameters == given.function.parameters -%}{%- set focus.tool = whole -%}{%- endif -%}
{%- endfor -%}
{%- set focus.tools = focus.tools + [focus.tool] -%}
{%- endfor -%}
{%- set tools = focus.tools or tools -%}{{ '' }}"""
_PLAIN_TEXT = "{{ BEFORE }}{% for message in messages %}{{ message.content }}{{ eos_token if message.role == 'assistant' else AFTER }}{% endfor %}"


def images_of(row: dict[str, Any]) -> list[Any]:
    listed = row["images"] if "images" in row else [row.get("image")]
    return [image for image in listed or () if image is not None]


def write_template(trainer: GRPOTrainer, folder: str, prompt: object) -> str:
    """Writes a chat template and the ids that end a reply in TRL into the job's copy of the tokenizer.

    The template is for plain text if `prompt` is a string, and otherwise for messages. Returns the template.
    """
    template = _for_text(Internals(trainer), prompt) if isinstance(prompt, str) else _for_messages(trainer)
    # The template is made to read each variable of chat_template_kwargs. The job refuses a variable that its template
    # never reads. TRL ignores such a variable, so scripts keep it when they change the model.
    template = (
        "".join("{%- set focus_unused = " + name + " -%}{{ '' }}" for name in trainer.args.chat_template_kwargs or ())
        + template
    )
    shutil.rmtree(pathlib.Path(folder, "additional_chat_templates"), ignore_errors=True)
    pathlib.Path(folder, "chat_template.jinja").write_text(template, encoding="utf-8")
    pathlib.Path(folder, "generation_config.json").write_text(json.dumps({"eos_token_id": trainer.eos_token_ids}))
    return template


def _for_text(internals: Internals, prompt: str) -> str:
    """Returns a template that adds only what TRL puts around each text, such as BOS."""
    tokenizer = internals.tokenizer
    # Since 1.21, TRL adds nothing if the first prompt of the batch begins with BOS.
    adds = internals.prompt_ids(prompt, None) != tokenizer.encode(prompt, add_special_tokens=False)
    encoded = tokenizer("a", add_special_tokens=adds, return_special_tokens_mask=True)
    tokens = tokenizer.convert_ids_to_tokens(encoded["input_ids"])
    own = [i for i, added in enumerate(encoded["special_tokens_mask"]) if not added]
    return _PLAIN_TEXT.replace("BEFORE", _literal("".join(tokens[: own[0]]))).replace(
        "AFTER", _literal("".join(tokens[own[-1] + 1 :]))
    )


def _for_messages(trainer: GRPOTrainer) -> str:
    template = trainer.chat_template or trainer.processing_class.chat_template
    if not isinstance(template, str):
        template = Internals(trainer).tokenizer.get_chat_template(tools=trainer.tools or None)
    schemas = [schema for schema in map(get_json_schema, trainer.tools) if "return" in schema["function"]]
    return (_WHOLE_SCHEMAS.replace("SCHEMAS", _literal(schemas)) if schemas else "") + str(template)


def _literal(value: object) -> str:
    # Jinja reads None and escapes as Python writes them, but not as JSON does.
    return repr(json.loads(json.dumps(value)))


def warn_of_other_ids(trainer: RowsTrainer, prompt: object, source: str | None, ids: list[int]) -> bool:
    """Warns if TRL gives a prompt other ids than the job has, and says whether it has warned."""
    theirs = Internals(trainer).prompt_ids(prompt, source)
    if theirs == ids:
        return False
    at = next(i for i, (a, b) in enumerate(zip([*theirs, -1], [*ids, -2])) if a != b)
    want, got = (Internals(trainer).tokenizer.convert_ids_to_tokens(one[at : at + 8]) for one in (theirs, ids))
    trainer._player.warn(
        "prompt-differs",
        f"from its token {at} on, a prompt has {got}, where GRPOTrainer has {want}; see the differences in `focus help reference/trainers`",
    )
    return True
