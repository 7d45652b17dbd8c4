"""`score` on the embedded model, against transformers. Most credits return their scores, so that the rows show them."""

import asyncio
import contextlib
import functools
import json
import pathlib
import socket
import statistics

import runs
import torch
from focus_rollouts import Job, JobError, info, play, trainable
from focus_rollouts.scoring import TooLongError, score
from plugged import FOLDS, MODEL, OWN_MANAGER, TASKS, PluginTest
from transformers import AutoModelForCausalLM, AutoTokenizer

METHODS = runs.REPOSITORY / "examples/methods"
ASKED = [{"role": "user", "content": "What is 3 + 4?"}]
JOB = {
    "seed": 1,
    "tasks": TASKS[:1],
    "policy": "tinylm",
    "search": {"size": 2},
    "agent": {"max_tokens": 12},
    "python": {"workers": 1},
}
model = functools.cache(lambda: AutoModelForCausalLM.from_pretrained(MODEL, dtype=torch.float32).requires_grad_(False))
tokenizer = functools.cache(lambda: AutoTokenizer.from_pretrained(MODEL))


def encoded(text):
    return tokenizer().encode(text, add_special_tokens=False)


def prompt_of(messages, tools=None):
    return encoded(tokenizer().apply_chat_template(messages, tools=tools, add_generation_prompt=True, tokenize=False))


def table_of(prefix, ids):
    return model()(torch.tensor([[*prefix, *ids]])).logits[0, len(prefix) - 1 : -1].log_softmax(-1)


def logprobs_of(prefix, ids):
    return table_of(prefix, ids)[range(len(ids)), list(ids)]


def turns_of(row):
    """Yields the prompt, the sampled ids and their advantages."""
    for turn in info(row)["turns"]:
        span = slice(turn["at"], turn["at"] + turn["n"])
        yield list(row["token_ids"][: span.start]), list(row["token_ids"][span]), list(row["advantages"][span])


def length(response):
    return len(response)


def add(a: int) -> int:
    """Adds one."""
    return a + 1


def scored_tokens(run):
    return json.loads((run.path / "metrics.jsonl").read_text().splitlines()[-1])["scored_tokens"]


async def own_scores(rollouts):
    return [[one.logprobs for one in await asyncio.gather(*(score(None, t) for t in r.turns))] for r in rollouts]


class ScoresTest(PluginTest):
    def setUp(self):
        super().setUp()
        self.enterContext(contextlib.chdir(self.dir))

    def play(self, **keys):
        return play(JOB | ({} if "set" in keys else {"reward": length}) | keys.pop("job", {}), quiet=True, **keys)

    def trained(self, run):
        rows = list(filter(trainable, run.rows()))
        self.assertTrue(rows)
        return rows

    def assert_close(self, got, want, within=2e-4):
        torch.testing.assert_close(torch.as_tensor(got).float(), torch.as_tensor(want).float(), atol=within, rtol=0)

    def test_a_text_with_and_without_the_tools_of_the_task(self):
        got = []

        async def advantages(rollouts):
            calls = [score(ASKED, " 7.", 3, begin="It is"), score(ASKED, " 7.", 1, begin="It is", tools=False)]
            got[:] = await asyncio.gather(*calls, score(ASKED, " 7.", 3, begin="It is"))
            return [1] * len(rollouts)

        run = self.play(tools=[add], credit=advantages)
        tools = json.loads(self.trained(run)[0]["tools"])
        prefixes = [prompt_of(ASKED, shown) + encoded("It is") for shown in (tools, None)]
        self.assertNotEqual(*prefixes)
        for one, prefix, top in zip(got, prefixes, (3, 1)):
            self.assertEqual(one.ids, encoded(" 7."))
            self.assert_close(one.logprobs, logprobs_of(prefix, one.ids))
            best = table_of(prefix, one.ids).topk(top)
            self.assertEqual([list(place) for place in one.top], best.indices.tolist())
            self.assert_close([list(place.values()) for place in one.top], best.values)
        self.assertEqual(got[2], got[0])
        self.assertEqual(scored_tokens(run), sum(len(prefix + got[0].ids) for prefix in prefixes))

    def test_own_prompts_with_notes_and_a_rewrite_inside_a_reply(self):
        rows = self.trained(self.play(set=OWN_MANAGER, credit=own_scores))
        self.assertIn("fold", [tag for row in rows for tag in row["span_tag"]])
        for prefix, ids, advantages in (turn for row in rows for turn in turns_of(row)):
            self.assert_close(advantages, logprobs_of(prefix, ids))

    def test_other_messages_keep_the_sampled_ids_and_the_prefill(self):
        async def advantages(rollouts):
            return [
                [(await score(ASKED + r.messages[1 : 1 + 2 * i], turn)).logprobs for i, turn in enumerate(r.turns)]
                for r in rollouts
            ]

        task = TASKS[0] | {"prompt": [*TASKS[0]["prompt"], {"role": "assistant", "content": "Well"}]}
        keys = [*FOLDS[:3], "tasks.prefill=true", "sampling.temperature=2", "context={kind: segments, tokens: 5}"]
        rows = self.trained(self.play(set=[*keys, "search.size=8"], tasks=[task], credit=advantages))
        turns = [turn for row in rows for turn in turns_of(row)]
        self.assertTrue(any(encoded(tokenizer().decode(prefix)) != prefix for prefix, *_ in turns))
        for prefix, ids, got in turns:
            self.assert_close(got, logprobs_of(prompt_of(ASKED) + prefix[len(prompt_of(TASKS[0]["prompt"])) :], ids))

    def test_a_value_and_a_search_pay_for_their_scores(self):
        pathlib.Path("value.py").write_text(
            "from focus_rollouts.scoring import score\n"
            "async def value(nodes):\n"
            "    return [min((await score(None, node)).logprobs) for node in nodes]\n"
        )
        got = []

        async def search(t):
            got.clear()
            _, [[*_, node]] = await asyncio.gather(score(ASKED, "7"), t.expand([t.root]))
            while True:
                got.append(await score(ASKED, node))

        run = self.play(job={"search": {"path": search, "budget": {"prompt_tokens": 400}}}, value="value.py")
        [row] = self.trained(run)
        [(prefix, ids, _)] = turns_of(row)
        self.assert_close(info(row)["estimate"], logprobs_of(prefix, ids).min())
        self.assert_close(got[0].logprobs, logprobs_of(prompt_of(ASKED), ids))
        before = len(prompt_of(ASKED) + encoded("7")) + len(prefix + ids)
        each = len(prompt_of(ASKED) + ids)
        self.assertEqual(len(got), (400 - len(prefix) - before) // each)
        self.assertEqual(scored_tokens(run), before + each * len(got))

    def test_the_log_serves_a_run_without_its_server(self):
        policy = {"kind": "server", "url": "http://" + self.serve(), "tokenizer": MODEL}
        first = self.play(job={"policy": policy}, credit=own_scores)
        with socket.socket() as closed:
            closed.bind(("127.0.0.1", 0))
            url = f"http://127.0.0.1:{closed.getsockname()[1]}"
            again = self.play(job={"policy": policy | {"url": url}}, credit=own_scores, reuse=first.path)
        for row in self.trained(again):
            [(prefix, ids, advantages)] = turns_of(row)
            self.assert_close(advantages, logprobs_of(prefix, ids))

    def test_a_score_names_its_weights_and_can_be_too_long(self):
        async def advantages(rollouts):
            try:
                await score(ASKED, "7 " * 20_000)
            except TooLongError:
                return [int((await score(ASKED, "7")).version)] * len(rollouts)
            return [0] * len(rollouts)

        with Job(JOB, reward=length, credit=advantages, version=3) as job:
            batches = [job.play(TASKS[:1])]
            job.update_weights(MODEL, 4)
            batches.append(job.play(TASKS[:1]))
        self.assertEqual([{row["advantages"][-1] for row in batch.rows()} for batch in batches], [{3}, {4}])
        self.assertEqual(batches[1].metrics["scored_tokens"], len(prompt_of(ASKED) + encoded("7")))

    def test_refusals(self):
        for text, arguments in {
            "top is -1": (ASKED, "7", -1),
            "is no list of messages": ("What?", "7"),
            "the reply is 7": (ASKED, 7),
            "For a text.* pass messages": (None, "7"),
            "the last message is a reply": ([*ASKED, {"role": "assistant", "content": "It"}], "7"),
        }.items():

            async def advantages(rollouts, arguments=arguments):
                await score(*arguments)
                return [0] * len(rollouts)

            with self.subTest(text), self.assertRaisesRegex(JobError, rf"test_scores.py:\d+.*{text}"):
                self.play(credit=advantages)
        with self.assertRaisesRegex(JobError, "check at the start.*cannot score, because it shows no token ids"):
            play(METHODS / "supo.yaml", credit=own_scores, quiet=True)
        self.assertRaisesRegex(
            RuntimeError, "only in a search, a value model, an advantage estimator or a", score, ASKED, "7"
        )

    def test_igpo(self):
        rows = self.trained(play(METHODS / "igpo.yaml", set=["tasks.count=1", "credit.args.gamma=0.5"], quiet=True))
        rewards = []
        for row in rows:
            truth, begin = encoded(str(info(row)["task"]["truth"]["answer"])), encoded("The answer is ")
            beliefs = torch.stack([logprobs_of(prefix + begin, truth).mean().exp() for prefix, *_ in turns_of(row)])
            rewards.append([*beliefs.diff().tolist(), row["reward"]])
        pooled = [reward for own in rewards for reward in own]
        self.assertGreater(len(pooled), len(rows))
        for row, own in zip(rows, rewards):
            scaled = [(reward - statistics.mean(pooled)) / statistics.pstdev(pooled) for reward in own]
            want = [sum(0.5**k * later for k, later in enumerate(scaled[i:])) for i in range(len(own))]
            self.assert_close([got[0] for *_, got in turns_of(row)], want, 2e-3)

    def test_sdpo(self):
        rows = list(play(METHODS / "sdpo.yaml", set=["tasks.count=1"], quiet=True).rows())
        self.assertTrue(any(map(trainable, rows)))
        for row in filter(trainable, rows):
            success = next(other for other in rows if other["reward"] >= 0.5 and other is not row)
            answer = json.loads(success["messages"])[-1]["content"]
            messages = json.loads(row["messages"])
            prompt = messages[: [m["role"] for m in messages].index("assistant")]
            prompt[-1]["content"] += f"\n\nThis answer is right:\n{answer}\n\nNow solve the task yourself."
            hinted = prompt_of(prompt, json.loads(row["tools"]))
            for prefix, ids, got in turns_of(row):
                teacher = logprobs_of(hinted + prefix[row["prompt_len"] :], ids)
                self.assert_close(got, teacher - logprobs_of(prefix, ids), 4e-4)
