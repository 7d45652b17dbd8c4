package kinds

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/cmd/internal/job"
	"focus/internal/fault/suggest"
)

const guessedJob = "{tasks: tasks.jsonl, env: calculator, policy: {kind: server, url: 'http://127.0.0.1:1'}}"

var advisedLine = regexp.MustCompile("`([a-z]+): ([^`]+)`")

// requireAdviceIsAccepted puts each line of the advice into the job.
func requireAdviceIsAccepted(t *testing.T, r *job.Registry, advice string) {
	t.Helper()
	for _, line := range advisedLine.FindAllStringSubmatch(advice, -1) {
		set := []string{line[1] + "=" + line[2]}
		if strings.Contains(advice, "name a teacher") {
			set = append(set, "teacher=tinylm")
		}
		if line[1] == "player" {
			set = append(set, "env=terminal") // a program cannot use the tools of the calculator
		}
		_, err := job.Parse(r, "job", []byte(guessedJob), set)
		require.NoError(t, err, line[0])
	}
}

func TestFirstGuessesGetTheLineThatWasMeant(t *testing.T) {
	const server = "`policy: {kind: server, url: \"http://127.0.0.1:8000\"}`"
	r := Builtin()
	for _, c := range []struct{ set, want string }{
		{"search=grpo", "`search: group` and `credit: grpo`"},
		{"search={kind: RLOO}", "`search: group` and `credit: rloo`"},
		{"search=dr_grpo", "`credit: drgrpo`"},
		{"search=dapo", "drop_zero_spread: true"},
		{"search=ppo", "belong to your trainer"},
		{"search=mcts", "`search: puct`"},
		{"search=best-of-n", "`search: {kind: group, size: 8}`"},
		{"search=gruop", `did you mean "group"? It is: independent rollouts`},
		{"search=tree_grpo", `did you mean "tree-grpo"? It is: `},
		{"search=8", "`search: {kind: group, size: 8}`"},
		{"credit=GRPO", `did you mean "grpo"?`},
		{"credit=gspo", "that is a loss"},
		{"credit=arpo", "`search: arpo`"},
		{"credit=reinforce_plus_plus", "does not have this algorithm"},
		{"credit.epsilon=0.2", "a setting of your trainer"},
		{"credit.scale_rewards=false", "`credit: drgrpo` does not"},
		{"credit={kind: gae, lam: 0.9}", "write it as credit.lambda"},
		{"advantage=grpo", "write it as `credit: grpo`"},
		{"algorithm.adv_estimator=rloo", "algorithm.adv_estimator: write it as `credit: rloo`"},
		{"policy=http://127.0.0.1:21801", "write `policy: {kind: server, url: \"http://127.0.0.1:21801\"}`"},
		{"policy=localhost:9", "`policy: {kind: server, url: \"http://localhost:9\"}`"},
		{"policy={url: 'http://127.0.0.1:9'}", "`policy: {kind: server, url: \"http://127.0.0.1:9\"}`"},
		{"policy={url: 'http://me:word@127.0.0.1:9'}", server},
		{"policy=sglang", server},
		{"policy={kind: llama.cpp, url: 'http://127.0.0.1:9'}", "`policy: {kind: server, url: \"http://127.0.0.1:9\"}`"},
		{"policy=Qwen/Qwen3-4B", "`policy: {kind: local, model: \"Qwen/Qwen3-4B\"}`"},
		{"policy={model: Qwen/Qwen3-4B}", server},
		{"policy=qwen3", server},
		{"policy=transformers", "{kind: local, model: "},
		{"policy=gpt-4o", "model: gpt-4o"},
		{"policy=ollama", "{kind: openai"},
		{"policy=servre", `did you mean "server"?`},
		{"policy.api_key=x", "api_key_env"},
		{"policy.port=8000", server},
		{"policy.gpu_memory_utilization=0.5", "a setting of the inference server"},
		{"teacher={url: 'http://127.0.0.1:9'}", "write `teacher: {kind: server, url: \"http://127.0.0.1:9\"}`"},
		{"teacher=http://127.0.0.1:9", "write `teacher: {kind: server, url: \"http://127.0.0.1:9\"}`"},
		{"teacher={model: Qwen/Qwen3-8B}", "`teacher: {kind: local, model: \"Qwen/Qwen3-8B\"}`"},
		{"teacher={kind: server, base_url: x}", "write it as teacher.url"},
		{"reward={kind: judge, base_url: x}", "write it as reward.url"},
		{"reward=score.py:compute_score", "`reward: {kind: python, path: score.py, name: compute_score}`"},
		{"reward=trl.rewards.accuracy_reward", "`reward: {kind: python, path: trl.rewards, name: accuracy_reward}`"},
		{"reward=Skywork/Reward-8B", "serve the reward model"},
		{"reward=math-verify", "`reward: math`"},
		{"reward=f1", "`reward: score.py`"},
		{"env=games.wordle:Wordle", "`env: {kind: python, path: games.wordle, name: Wordle}`"},
		{"env=gsm8k", "`reward: math`"},
		{"env=wordle", "`env: env.py`"},
		{"env=bash", "`env: terminal`"},
		{"parser=deepseek_r1", "`parser: auto`"},
		{"parser=qwen3_coder", "`parser: auto`"},
		{"player=agent.py", "command: [python, agent.py]"},
		{"context=4096", "policy.window"},
		{"context=truncate", "`context: keep_recent`"},
		{"context={kind: summarize, max_tokens: 300}", "trigger: {kind: prompt_tokens, max: "},
		{"context=[{kind: segments, max_tokens: 300}]", "tokens a segment"},
		{"context={kind: summarize, trigger: 300}", "write {kind: prompt_tokens, max: 300}"},
		{"context=[{kind: keep_recent, trigger: 3}]", "{kind: turns, every: 3}"},
		{"search={kind: group, xyzzy: 8}", "unknown key. The keys of group are: "},
		{"policy={kind: scripted, path: {turns: [a]}}", "a mapping is neither the path of a file nor a list"},
		{"policy={kind: scripted, replies: [a, b]}", "the key path takes scripted replies"},
		{"search={kind: tree-grpo, size: 8}", "The keys of tree-grpo are: branch_points, budget, gate, keep, nodes, "},
		{"sampling.top_k=-1", "to keep all tokens, write 0"},
		{"sampling.stop=[a]", "write it as agent.stop"},
		{"sampling_args={temperature: 1}", "write it as sampling"},
		{"max_steps=100", "the number of training steps is a setting of your trainer"},
		{"trainer.nnodes=1", "a setting of your trainer"},
		{"actor_rollout_ref.rollout.n=4", "actor_rollout_ref.rollout.n: write it as search.size"},
		{"data={train_files: a, prompt_key: b}", "data.train_files: write it as tasks.path. data.prompt_key: write it as tasks.columns.prompt"},
		{"rollouts_per_example=4", "write it as search.size"},
		{"n_samples_per_prompt=4", "write it as search.size"},
		{"output=runs/a", "`output: {dir: \"runs/a\"}`"},
		{"python=python3", "`python: {interpreter: \"python3\"}`"},
		{"sandbox=docker", "makes its own sandboxes"},
	} {
		t.Run(c.set, func(t *testing.T) {
			_, err := job.Parse(r, "job", []byte(guessedJob), []string{c.set})
			require.ErrorContains(t, err, c.want)
			require.NotContains(t, err.Error(), "word@")
			requireAdviceIsAccepted(t, r, err.Error())
		})
	}
}

func TestEachAdvisedLineIsAccepted(t *testing.T) {
	r := Builtin()
	for _, g := range slices.Concat(algorithmGuesses, envGuesses, rewardGuesses, contextGuesses) {
		requireAdviceIsAccepted(t, r, g.advice)
	}
	for _, c := range job.Counterparts {
		requireAdviceIsAccepted(t, r, c.Note)
	}
}

// Each of these is one letter from the name of another algorithm.
func TestNoOtherAlgorithmIsSuggestedBySpelling(t *testing.T) {
	r := Builtin()
	for _, name := range []string{"grpo", "gspo", "gmpo", "gdpo", "orpo", "trpo", "srpo", "vapo", "dapo", "gail", "tdpo"} {
		assert.Empty(t, suggest.Typo(name, r.Strategies.Kinds()), name)
		assert.Contains(t, []string{"", name}, suggest.Typo(name, r.Estimators.Kinds()))
	}
}
