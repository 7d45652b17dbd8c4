package kinds

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"focus/cmd/internal/job"
	"focus/internal/batch/wiring"
	"focus/internal/config"
	"focus/internal/fault/suggest"
)

// guess is the advice for names that users of other tools try as a kind. The names are separated by
// spaces, and compared without case and separators. Each line of a job in the advice is in backticks.
type guess struct{ names, advice string }

// algorithmGuesses are tried both as `search` and as `credit`.
var algorithmGuesses = []guess{
	{"grpo_vectorized", "write `search: group` and `credit: grpo`"},
	{"rloo_vectorized", "write `search: group` and `credit: rloo`"},
	{"dapo", "for DAPO's dynamic sampling, write `search: group` and `credit: {kind: grpo, drop_zero_spread: true}`. " +
		"credit.overlong has its length penalty, and its clipping is a setting of your trainer"},
	{"gspo cispo sapo gmpo bnpo", "that is a loss, so choose it in your trainer. It uses the advantages of GRPO: write `search: group` and `credit: grpo`"},
	{"ppo", "the loss and the critic of PPO belong to your trainer, so write `search: group` and `credit: critic` (focus help training)"},
	{"reinforce reinforce++ reinforce_plus_plus reinforce_plus_plus_baseline remax opo gpg gdpo grpo_passk dpo online_dpo kto orpo",
		"focus does not have this algorithm. Write `search: group`, and let your trainer compute it from the rewards (focus help training)"},
	{"opd gkd distillation on_policy_distillation", "name a teacher, and write `credit: distill` (focus help distillation)"},
	{"mcts uct", "for Monte Carlo tree search, write `search: puct`"},
	{"beam_search", "write `search: beam`"},
	{"spo", "write `search: spo-tree`"},
	{"best_of_n bon sample sampling independent iid parallel groups", "for independent rollouts of each task, write `search: {kind: group, size: 8}`"},
	{"greedy", "write `search: {kind: group, size: 1}` and `sampling: {temperature: 0}`"},
}

var envGuesses = []guess{
	{"bash shell docker sandbox harbor swe swe_bench terminal_bench", "for a shell in a sandbox, write `env: terminal` (focus help sandbox)"},
	{"math gsm8k aime", "leave env out, name the dataset under tasks, and write `reward: math`"},
	{"code coding humaneval mbpp", "leave env out, name the dataset under tasks, and write `reward: tests`"},
	{"none single_turn single_turn_env single_turn_agent", "for one reply to each prompt, leave env out and name a reward, such as `reward: exact`"},
}

var rewardGuesses = []guess{
	{"accuracy accuracy_reward correctness", "write `reward: math` for formulas, `reward: number` for numbers or `reward: exact` for text"},
	{"math_verify boxed deepscaler dapo", "to compare answers with math-verify, write `reward: math`"},
	{"gsm8k numeric", "write `reward: number`"},
	{"exact_match em match", "write `reward: exact`"},
	{"multiple_choice mcq gpqa", "write `reward: choice`"},
	{"format format_reward", "write a pattern, such as `reward: {kind: regex, pattern: \"</think>\"}`"},
	{"code pytest unit_tests test", "write `reward: tests`"},
	{"llm llm_judge llm_as_judge rubric", "write `reward: {kind: judge, url: \"http://127.0.0.1:8001/v1\", rubric: \"Is the answer right?\"}`"},
	{"model reward_model rm remote_rm", "serve the reward model, and write `reward: {kind: http, url: \"http://127.0.0.1:8001/score\"}` (focus help tasks)"},
	{"function custom", "name your Python file: `reward: score.py`"},
}

var contextGuesses = []guess{
	{"truncate truncation window sliding_window last_n", "to drop old messages, write `context: keep_recent` (focus help folds)"},
	{"compact compaction summary fold", "to replace the conversation by a summary, write `context: summarize` (focus help folds)"},
	{"mask masking last_n_observations clear_tool_uses", "to clear old results, write `context: mask_observations` (focus help folds)"},
	{"none full", "leave context out: by default the model sees the whole conversation"},
}

// adviseKinds sets what a job file's errors say about first guesses at a kind.
func adviseKinds(r *job.Registry) {
	for section, advise := range map[string]func(config.KindGuess) string{
		"search":  func(g config.KindGuess) string { return adviseAlgorithm(r, g) },
		"credit":  func(g config.KindGuess) string { return adviseAlgorithm(r, g) },
		"policy":  func(g config.KindGuess) string { return adviseModel("policy", g) },
		"teacher": func(g config.KindGuess) string { return adviseModel("teacher", g) },
		"context": func(g config.KindGuess) string { return lookUp(contextGuesses, g.Text) },
		"env":     adviseEnv,
		"reward":  adviseReward,
		"parser":  adviseParser,
		"player":  advisePlayer,
	} {
		job.AdviseKinds(r, section, func(g config.KindGuess) string {
			if g.Text == wiring.GoKind {
				return "it stands for a value in a Go program, so only that program can run this job (focus help go)"
			}
			return advise(g)
		})
	}
}

func lookUp(guesses []guess, text string) string {
	for _, g := range guesses {
		if isOneOf(text, g.names) {
			return g.advice
		}
	}
	return ""
}

func isOneOf(text, names string) bool {
	return slices.ContainsFunc(strings.Fields(names), func(name string) bool { return suggest.Plain(name) == suggest.Plain(text) })
}

func misspeltKind(g config.KindGuess) string {
	return suggest.Typo(g.Text, slices.Sorted(maps.Keys(g.Known)))
}

func adviseAlgorithm(r *job.Registry, g config.KindGuess) string {
	named := func(kinds []string) string {
		if i := slices.IndexFunc(kinds, func(kind string) bool { return suggest.Plain(kind) == suggest.Plain(g.Text) }); i >= 0 {
			return kinds[i]
		}
		return ""
	}
	own := named(slices.Sorted(maps.Keys(g.Known)))
	estimator := named(r.Estimators.Kinds())
	strategy := named(r.Strategies.Kinds())
	advice := lookUp(algorithmGuesses, g.Text)
	switch {
	case own != "": // only the case or a separator differs
	case estimator != "":
		return fmt.Sprintf("that is an advantage estimator: write `search: group` and `credit: %s`", estimator)
	case strategy != "":
		return fmt.Sprintf("that is a search strategy: write `search: %s`, and leave `credit` out to get its usual advantage estimator", strategy)
	case advice != "":
		return advice
	}
	// A name that is spelt almost the same can be another algorithm, and it would run without complaint.
	// So the user is told what it does.
	if kind := misspeltKind(g); kind != "" {
		return fmt.Sprintf("did you mean %q? It is: %s", kind, g.Known[kind])
	}
	return ""
}

var (
	openAIModel = regexp.MustCompile(`^(gpt-\d|o\d)[\w.-]*$`)
	// pythonName matches score.py:compute_score, package.module:name and package.module.name.
	pythonName = regexp.MustCompile(`^([\w./-]+):([A-Za-z_]\w*)$|^([A-Za-z_][\w.]*)\.([A-Za-z_]\w*)$`)
	// hubName matches a name on Hugging Face that has a capital letter, which the path of a program rarely has.
	hubName = regexp.MustCompile(`^\w[\w.-]*/[\w.-]*[A-Z][\w.-]*$`)
)

// adviseModel is for the sections policy and teacher.
func adviseModel(section string, g config.KindGuess) string {
	address := cmp.Or(g.Keys["url"], g.Keys["base_url"])
	model := g.Keys["model"]
	switch {
	case strings.Contains(g.Text, "://"):
		address = g.Text
	case IsHostAndPort(g.Text):
		address = "http://" + g.Text
	case strings.Contains(g.Text, "/"):
		model = g.Text
	}
	hasAddress := address != ""
	// An address with a user or a query can hold a secret, which an error must not repeat.
	if !hasAddress || strings.ContainsAny(address, "@?") {
		address = "http://127.0.0.1:8000"
	}
	server := fmt.Sprintf("`%s: {kind: server, url: %q}`", section, address)
	local := fmt.Sprintf("`%s: {kind: local, model: %q}`", section, cmp.Or(model, "Qwen/Qwen3-0.6B"))
	chat := section == "policy" // a teacher needs token ids
	switch {
	case isOneOf(g.Text, "sglang llama llama.cpp llama-server vllm_server vllm_serve"):
		return "the kind server works with vLLM, SGLang and llama-server: write " + server
	case isOneOf(g.Text, "hf huggingface transformers torch cpu"):
		return "for a small model on the CPU, write " + local + ". On a GPU, serve it with vLLM or SGLang and write " + server
	case chat && openAIModel.MatchString(g.Text):
		return fmt.Sprintf("to evaluate it, write `policy: {kind: openai, url: \"https://api.openai.com/v1\", model: %s, api_key_env: OPENAI_API_KEY}`. Its rollouts are not trainable", g.Text)
	case chat && isOneOf(g.Text, "ollama tgi lmstudio litellm openrouter together anthropic api chat"):
		return fmt.Sprintf("to evaluate a model behind an OpenAI-compatible chat API, write `policy: {kind: openai, url: %q}`. To train, use vLLM or SGLang and the kind server", address)
	case misspeltKind(g) != "":
		return ""
	case hasAddress && chat:
		return "for vLLM, SGLang or llama-server, write " + server + ". Any other chat API needs the kind openai, whose rollouts are not trainable"
	case hasAddress:
		return "write " + server
	case g.Text == "" && model == "":
		return ""
	}
	return "serve the model with vLLM or SGLang, and write " + server + ". A small model also runs on the CPU: " + local
}

// advisePython returns the section for the name of a Python function or class, or "".
func advisePython(section, text string) string {
	m := pythonName.FindStringSubmatch(text)
	if m == nil || isOneOf(m[4], "js mjs ts sh rb pl jar exe yaml yml json toml") {
		return ""
	}
	return fmt.Sprintf("write `%s: {kind: python, path: %s, name: %s}`", section, m[1]+m[3], m[2]+m[4])
}

func adviseEnv(g config.KindGuess) string {
	advice := cmp.Or(lookUp(envGuesses, g.Text), advisePython("env", g.Text))
	if advice != "" || g.Text == "" || strings.ContainsAny(g.Text, "./ ") || misspeltKind(g) != "" {
		return advice
	}
	return "for an environment of your own, name its Python file: `env: env.py` (focus help environments)"
}

func adviseReward(g config.KindGuess) string {
	if hubName.MatchString(g.Text) && job.PlainFile(g.Text) == nil {
		return lookUp(rewardGuesses, "reward_model")
	}
	advice := cmp.Or(lookUp(rewardGuesses, g.Text), advisePython("reward", g.Text))
	if advice != "" || g.Text == "" || strings.ContainsAny(g.Text, "./ ") || misspeltKind(g) != "" {
		return advice
	}
	return "for a function of your own, name its Python file: `reward: score.py` (focus help tasks)"
}

// adviseParser is mostly for the names of vLLM's and SGLang's parsers, which differ from ours.
func adviseParser(g config.KindGuess) string {
	const auto = "`parser: auto` picks the parser that fits the model's chat template"
	switch kind := misspeltKind(g); {
	case g.Text == "":
		return ""
	case kind != "":
		return fmt.Sprintf("did you mean %q? %s", kind, auto)
	}
	return auto
}

func advisePlayer(g config.KindGuess) string {
	command := strings.Fields(g.Text)
	if len(command) == 1 && strings.HasSuffix(g.Text, ".py") {
		command = []string{"python", g.Text}
	} else if len(command) != 1 || strings.ContainsAny(g.Text, "./") || misspeltKind(g) != "" {
		return ""
	}
	return "to run an agent program, write `player: {kind: program, command: [" + strings.Join(command, ", ") + "]}` (focus help programs)"
}

var hostAndPort = regexp.MustCompile(`^[\w.-]+:\d+(/v1)?/?$`)

// IsHostAndPort reports whether text is the address of a server without its http://.
func IsHostAndPort(text string) bool { return hostAndPort.MatchString(text) }
