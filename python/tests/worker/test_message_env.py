"""Classes with the form of tinker-cookbook's MessageEnv. cmd/internal/e2e/packages plays the real ones."""

from focus_worker.runtime.blame import JobError
from focus_worker.runtime.calls import Unsupported
from played import Played

DOORS = """
import functools, types
class MessageStepResult(types.SimpleNamespace): pass
class Door:
    def __init__(self, code: int, question="The code?", system=None):
        self.code = code
        self.history = [{"role": "system", "content": system}] * bool(system) + [{"role": "user", "content": question}]
    async def initial_observation(self): return self.history
    async def step(self, message) -> MessageStepResult:
        if message["content"] == f"{self.code:d}":
            return MessageStepResult(reward=1, episode_done=True, next_messages=[])
        self.history += [message, {"role": "user", "content": "No."}]
        return MessageStepResult(reward=-0.25, episode_done=False, next_messages=self._shown())
    def _shown(self): return self.history
class Copying(Door):
    def _shown(self): return [dict(one) for one in self.history]
class Window(Door):
    def _shown(self): return self.history[:1] + self.history[-2:]
class Calling(Door):
    async def step(self, message):
        self.history += [message, *({"role": "tool", "content": one.function.arguments} for one in message["tool_calls"])]
        return MessageStepResult(reward=0, episode_done=False, next_messages=self.history)
class Evaluating(Door):
    async def step(self, message):
        self.history += [message, {"role": "user", "content": eval(message["content"])}]
        return MessageStepResult(reward=0, episode_done=False, next_messages=self.history)
class Named(Calling):
    tools = ()
class WithReset(Door):
    def __init__(self): pass
    def reset(self, code): Door.__init__(self, code)
class Tokens(Door):
    async def initial_observation(self): return [1, 2], [3]
def unhinted(code): return Door(code)
def hinted(**row) -> Door: return Door(row["code"])
partial = functools.partial(Door, question="The code?")
def no_door(code): return 3
"""


def said(role: str, content: str) -> dict[str, str]:
    return {"role": role, "content": content}


class Doors(Played):
    def test_the_model_reads_each_message_once(self) -> None:
        for name in "Door", "Copying", "WithReset", "unhinted", "hinted", "partial":
            reward, _ = self.play(DOORS, name, {"code": 7, "other": 1}, ["1", "2", "7"])
            self.assertEqual((reward, [one["content"] for one in self.seen]), (0.5, ["The code?", "No.", "No."]), name)

    def test_the_constructor_gets_cells_by_their_hints_and_keeps_its_defaults(self) -> None:
        self.load("environment", DOORS, "Door")
        opened = self.ask("open", row={"code": "7", "question": ""}, cells=True, empty=["question"])
        self.assertEqual((opened["messages"], self.ask("step", text="7")["reward"]), ([said("user", "The code?")], 1))

    def test_the_prompt_of_the_task_is_neither_doubled_nor_lost(self) -> None:
        self.load("environment", DOORS, "Door")
        why, rules = said("user", "Why?"), said("system", "Rules.")
        for row, prompt, want in (
            ({"question": "Why?"}, [rules, why], [rules, why]),
            ({}, [why], [why, said("user", "The code?")]),
            ({"question": "Why?", "system": "More."}, [rules, why], [said("system", "Rules.\n\nMore."), why]),
        ):
            self.assertEqual(self.ask("open", row={"code": 7, **row}, messages=prompt)["messages"], want)

    def test_only_a_class_that_may_name_tools_needs_a_parser_for_them(self) -> None:
        for name, want in {"Door": False, "hinted": False, "unhinted": True, "Named": True, "Calling": False}.items():
            self.assertEqual(self.load("environment", DOORS, name)["tools_vary"], want, name)
        self.ask("open", row={"code": 7})
        reply = {"content": "", "calls": [{"name": "try", "arguments": {"code": n}} for n in (1, 2)]}
        answer = self.ask("step", call={"name": "call", "arguments": reply})
        self.assertEqual([one["content"] for one in answer["messages"]], ['{"code": 1}', '{"code": 2}'])

    def test_an_unreadable_content_does_not_stop_the_job_at_once(self) -> None:
        self.play(DOORS, "Evaluating", {"code": 7}, ["1", "object()"])
        self.assertEqual([one["content"] for one in self.seen[1:]], ["1", "<object object>"])

    def test_what_cannot_be_played_exactly_is_refused(self) -> None:
        for name, row, error, text in (
            ("Window", {"code": 7}, JobError, "next_messages of Window.step must be the conversation so far"),
            ("Door", {"key": 7}, Unsupported, "Door asks for code, but the row has only key"),
            ("Tokens", {"code": 7}, Unsupported, "no Env that works with tokens"),
            ("no_door", {"code": 7}, Unsupported, "only a function that returns a MessageEnv"),
        ):
            with self.assertRaisesRegex(error, text):
                self.play(DOORS, name, row, ["1", "2"])
