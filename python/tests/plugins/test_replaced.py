"""Which keys of a job the warning key-replaced names. The tests of each plug-in check the names of its settings."""

from focus_rollouts.plugins._jobfile import JobFile, Sampling, template_keys
from focus_rollouts.plugins._replaced import Spelling, warn_of_replaced
from plugged import PluginTest

SPELLING = Spelling("SIZE", "TEMPERATURE", "TOP_P", "TOP_K", None, "LENGTH", "TEMPLATE")
HOW = Sampling(size=7, max_tokens=12, temperature=1.0, top_p=1.0, top_k=-1)
MIX = "mix=[{name: a, tasks: a.jsonl}, {name: b, tasks: b.jsonl, agent: {max_response_tokens: 30}}]"


class ReplacedTest(PluginTest):
    def told(self, *settings: str) -> list[str]:
        file = JobFile(self.job, settings)
        keys = file.training(HOW) | file.response_limit(12) | template_keys({"enable_thinking": False})
        texts: list[str] = []
        warn_of_replaced(lambda _, text: texts.append(text.partition(": ")[2]), file, keys, SPELLING)
        return texts

    def test_a_key_with_another_value_is_named(self) -> None:
        for setting, key, own, used, advice in [
            ("sampling.temperature=0", "sampling.temperature", "0", "1.0", "set TEMPERATURE"),
            ("sampling.top_p=0.5", "sampling.top_p", "0.5", "1.0", "set TOP_P"),
            ("sampling.top_k=5", "sampling.top_k", "5", "0", "set TOP_K"),
            ("sampling.min_p=0.1", "sampling.min_p", "0.1", "0", "it has no such setting"),
            (MIX, "mix.1.agent.max_response_tokens", "30", "12", "set LENGTH"),
            (
                "policy={kind: tinylm, chat_template_kwargs: {enable_thinking: true, other: 1}}",
                "policy.chat_template_kwargs.enable_thinking",
                "true",
                "false",
                "set TEMPLATE",
            ),
        ]:
            with self.subTest(key):
                self.assertEqual(
                    self.told(setting), [f"{key} is {own} in the job, and the trainer uses {used} ({advice})"]
                )

    def test_a_key_that_holds_is_not_named(self) -> None:
        for settings in [
            [],
            ["sampling={temperature: 1, top_p: 1, top_k: 0, min_p: 0}"],
            ["agent={max_tokens: 8, max_response_tokens: 0}"],
            ["search={kind: pairs, roots: 3}"],
        ]:
            with self.subTest(settings):
                self.assertEqual(self.told(*settings), [])
