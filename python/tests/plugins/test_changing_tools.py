"""In a long dialogue whose tools change at each request, the prompts are those that transformers renders."""

import contextlib
import json
import re
import tempfile
import unittest
import warnings

import token_script
from focus_rollouts import Summarize, play
from focus_rollouts.context import Turns
from transformers import AutoTokenizer

REQUESTS = 101
INSTRUCTION = "Write notes."


def schema(number):
    parameters = {"type": "object", "properties": {}}
    return {
        "type": "function",
        "function": {"name": f"door{number}", "description": "Opens.", "parameters": parameters},
    }


class Doors:
    """Each request names a door, and only that door has a tool. The reward is the share of doors that were opened."""

    def reset(self):
        self.door, self.opened = 0, set()
        return "Open door0."

    def schemas(self):
        return [schema(self.door)]

    def operation(self, name, arguments):
        self.opened.add(name)
        return "It is open."

    def step(self, reply: str) -> tuple[str, float, bool]:
        self.door += 1
        if self.door < REQUESTS:
            return f"Open door{self.door}.", 0.0, False
        return "", len(self.opened) / REQUESTS, True


def reply_to(history):
    """Calls the tool of the latest request. So it fails if a fold drops that request, or if the tools are old."""
    doors = re.findall(r"Open (door\d+)\.", history)
    if INSTRUCTION in history or not doors:
        return "Noted."
    if "It is open." in history.rpartition(f"Open {doors[-1]}.")[2]:
        return "Done."
    return f'<tool_call>\n{{"name": "{doors[-1]}", "arguments": {{}}}}\n</tool_call>'


class ChangingToolsTest(unittest.TestCase):
    def test_a_hundred_folds_and_changes(self):
        self.enterContext(contextlib.chdir(self.enterContext(tempfile.TemporaryDirectory())))
        self.enterContext(warnings.catch_warnings(action="ignore"))
        policy = self.enterContext(token_script.policy(reply_to))
        tokenizer = AutoTokenizer.from_pretrained(policy["tokenizer"])
        for in_place in False, True:
            with self.subTest(in_place=in_place):
                context = Summarize(trigger=Turns(2), instruction=INSTRUCTION, in_place=in_place)
                job = {"policy": policy, "env": Doors, "tasks": [{"id": "a"}], "search": {"size": 1}}
                run = play(job, context=context, out=f"run-{in_place}", quiet=True)

                [episode] = run.episodes()
                self.assertEqual((episode.reward, len(episode.notes)), (1, REQUESTS - 1))
                rows = [row for row in run.rows() if row["kind"] == "task"]
                self.assertEqual(len(rows), REQUESTS)
                for door, row in enumerate(rows):
                    self.assertEqual(json.loads(row["tools"]), [schema(door)])
                    messages = json.loads(row["messages"])
                    first_reply = [message["role"] for message in messages].index("assistant")
                    want = tokenizer.apply_chat_template(
                        messages[:first_reply], tools=[schema(door)], add_generation_prompt=True, return_dict=False
                    )
                    self.assertEqual(row["token_ids"][: row["prompt_len"]], want, door)
