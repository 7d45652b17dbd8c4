"""Prints the texts of pi-durable-python, and its requests for two summaries of the rollout in prefixtext_test.go."""

import json

from pi_durable.harness import compaction

TASK = "Read the pages."
SUMMARY = "## Goal\nRead {transcript} and {summary}."
MANUAL = "the {characters} of page b"
PAGES = {"a": "né" * 1500, "b": 'A "short" page.\n', "c": "é" * 2000, "d": "The last page."}


def turn(page, *said):
    arguments = {"page": page, "all": [1, {"b": None, "a": 1.5}]}
    call = {"type": "toolCall", "id": page, "name": "look", "arguments": arguments}
    return [
        {"role": "assistant", "content": [*({"type": "text", "text": text} for text in said), call]},
        {"role": "toolResult", "toolCallId": page, "content": [{"type": "text", "text": PAGES[page]}]},
    ]


def user(text):
    return {"role": "user", "content": text}


shown = compaction.SUMMARY_PREFIX + SUMMARY + compaction.SUMMARY_SUFFIX
marked = [user("MARK")]
plain = compaction.summary_prompt(marked, None)
print(
    json.dumps(
        {
            "Instruction": compaction.SUMMARIZATION_SYSTEM_PROMPT,
            "TranscriptTemplate": plain.replace(compaction.serialize_conversation(marked), "{transcript}"),
            "SummaryTemplate": compaction.SUMMARY_PREFIX + "{summary}" + compaction.SUMMARY_SUFFIX,
            "CutTemplate": compaction._truncate("x" * 7, 0).strip().replace("7", "{characters}"),
            "Manual": compaction.summary_prompt(marked, MANUAL).removeprefix(plain).strip(),
            "Task": TASK,
            "Summary": SUMMARY,
            "Shown": shown,
            "Pages": PAGES,
            "Order": list(PAGES),
            "Requests": [
                compaction.summary_prompt([user(TASK), *turn("a", "I look."), *turn("b")], None),
                compaction.summary_prompt([user(shown), *turn("c")], MANUAL),
            ],
        }
    )
)
