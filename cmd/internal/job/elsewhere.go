package job

import (
	"fmt"
	"slices"
	"strings"

	"focus/internal/config"
)

// Counterpart says what to write for settings of TRL, verl, verifiers, slime or vLLM.
type Counterpart struct {
	// Names are keys, separated by spaces. A name with dots matches the end of a path.
	Names string
	// Key is the key of a job that means the same. It is empty if there is none.
	Key string
	// Note says how the key differs, or what to do without one.
	Note string
}

const (
	forTrainer = "it is a setting of your trainer, not of a job (focus help training)"
	forServer  = "it is a setting of the inference server, not of a job (focus help models)"
	forReplies = "the key path takes scripted replies, as a list or a file: write `policy: {kind: scripted, path: [\"4\"]}`"
)

// Counterparts has the keys that users of other tools try first.
var Counterparts = []Counterpart{
	{"max_tokens max_new_tokens max_completion_tokens rollout_max_response_len", "agent.max_tokens", ""},
	{"max_completion_length max_response_length response_length", "agent.max_response_tokens", "all replies and tool results together; also raise agent.max_tokens, which limits each reply"},
	{"max_prompt_length prompt_length rollout_max_prompt_len", "tasks.max_prompt_tokens", ""},
	{"max_model_len max_seq_len max_length context_length rollout_max_context_len", "policy.window", "the most tokens of prompt and reply together"},
	{"max_turns max_assistant_turns max_tool_calling_iterations", "agent.max_steps", ""},
	{"max_steps", "agent.max_steps", "the most turns of a rollout; the number of training steps is a setting of your trainer"},
	{"stop stop_strings stop_sequences rollout_stop", "agent.stop", ""},
	{"context.max_tokens context.max_length context.threshold", "",
		"to compact a prompt above a length, write `context: {kind: summarize, trigger: {kind: prompt_tokens, max: 4096}}`. " +
			"The key max_reply_tokens limits a summary, tokens a segment, and agent.max_tokens each reply"},

	{"num_generations num_rollouts rollout_n n group_size rollouts rollouts_per_example n_samples_per_prompt num_return_sequences num_samples", "search.size", ""},
	{"strategy", "search", ""},
	{"advantage advantages adv_estimator advantage_estimator estimator algorithm algo", "credit", ""},
	{"gamma", "credit.gamma", ""},
	{"lam lambd", "credit.lambda", "with `credit: gae`"},
	{"filter_groups filter_groups.enable dynamic_sampling dynamic_sampling_filter_path", "credit.drop_zero_spread", "true leaves out zero-variance groups"},
	{"scale_rewards norm_adv_by_std_in_grpo disable_grpo_std_normalization", "", "`credit: grpo` divides by the group's standard deviation, and `credit: drgrpo` does not"},
	{"mask_truncated_completions", "", "write `credit: {overlong: mask}`"},

	{"temperature rollout_temperature", "sampling.temperature", ""},
	{"top_p rollout_top_p", "sampling.top_p", ""},
	{"top_k rollout_top_k", "sampling.top_k", ""},
	{"min_p", "sampling.min_p", ""},
	{"top_logprobs top_logprobs_num rollout_top_logprobs_num", "sampling.top_logprobs", ""},
	{"sampling_params sampling_args generation_kwargs generation_config", "sampling", ""},
	{"do_sample greedy", "", "for greedy decoding, write `sampling: {temperature: 0}`"},
	{"repetition_penalty presence_penalty frequency_penalty logit_bias", "", "a job has no penalties: it samples with temperature, top_p, top_k and min_p"},
	{"sampling.logprobs return_logprob calculate_log_probs", "", "leave it out: the logprobs of the sampled tokens are always recorded"},
	{"seed rollout_seed", "seed", "at the top of the job"},

	{"dataset datasets data data_files train_files train_dataset dataset_name prompt_data prompts tasks.file tasks.files tasks.name", "tasks.path", ""},
	{"dataset_config", "tasks.subset", ""},
	{"split dataset_split dataset_train_split", "tasks.split", ""},
	{"val_files eval_dataset eval_prompt_data", "", "evaluate with focus eval JOB.yaml --set tasks=FILE"},
	{"prompt_key input_key prompt_column question_key", "tasks.columns.prompt", ""},
	{"label_key answer_key answer_column ground_truth columns.answer", "tasks.columns.truth", ""},
	{"system system_prompt", "tasks.system", ""},
	{"num_examples max_samples train_max_samples tasks.limit tasks.n tasks.size", "tasks.count", ""},
	{"shuffle shuffle_dataset rollout_shuffle", "tasks.shuffle", ""},
	{"epochs num_epochs num_epoch num_train_epochs total_epochs", "tasks.epochs", ""},
	{"batch_size train_batch_size rollout_batch_size", "tasks.count", "how many tasks; run.concurrency says how many rollouts run at once, and your trainer chooses its batch size"},
	{"num_workers concurrency max_concurrent max_concurrency", "run.concurrency", ""},
	{"output_dir save_dir", "output.dir", ""},
	{"run_name experiment_name", "name", ""},

	{"reward_function reward_functions reward_func reward_funcs reward_fn reward_model rewards rubric rm_type custom_rm_path custom_reward_function custom_reward_function.path", "reward", ""},
	{"reward_weights", "", "give each reward its weight: `reward: [{kind: exact, weight: 1}, {path: score.py, weight: 0.5}]`"},
	{"environment environments env_id env_name environment_factory", "env", ""},
	{"env_args env_kwargs", "env.args", "for an environment in Python"},
	{"tools tool_config_path", "", "tools are the methods of a Python class: `env: env.py` (focus help environments)"},
	{"tool_parser tool_call_parser reasoning_parser", "", "leave it out: focus picks the parser that fits the chat template, and the key parser names another one"},

	{"model model_name model_name_or_path model_path model.path hf_checkpoint policy.name policy.path", "policy.model", "with the kind local a checkpoint, and for a server the name that it serves"},
	{"url base_url api_base api_base_url server_url endpoint vllm_server_base_url", "policy.url", "with the kind server"},
	{"host port vllm_server_host vllm_server_port sglang_router_ip sglang_router_port use_vllm vllm_mode backend engine rollout.name", "",
		"start vLLM or SGLang yourself, and write `policy: {kind: server, url: \"http://127.0.0.1:8000\"}`"},
	{"api_key api_key_var", "", "put the key into an environment variable, and name that variable with api_key_env, beside the url"},
	{"chat_template_kwargs apply_chat_template_kwargs", "policy.chat_template_kwargs", ""},
	{"enable_thinking", "policy.chat_template_kwargs.enable_thinking", ""},
	{"tokenizer tokenizer_path", "policy.tokenizer", "for a server"},
	{"policy.replies policy.responses policy.turns", "", forReplies},
	{"teacher_model teacher_model_name_or_path", "", "write `teacher: {kind: server, url: \"http://127.0.0.1:8001\"}` (focus help distillation)"},

	{"trainer training optim optimizer lr learning_rate beta kl_coef kl_loss_coef use_kl_loss use_kl_in_reward epsilon epsilon_high eps_clip clip clip_ratio " +
		"clip_ratio_high loss loss_type loss_agg_mode entropy_coeff importance_sampling_level num_iterations ppo_epochs ppo_mini_batch_size global_batch_size " +
		"per_device_train_batch_size gradient_accumulation_steps total_training_steps lora lora_rank peft_config bf16 actor critic ref_model actor_rollout_ref", "", forTrainer},
	{"tensor_parallel_size tensor_model_parallel_size gpu_memory_utilization vllm_gpu_memory_utilization mem_fraction_static dtype enforce_eager max_num_seqs device", "", forServer},
}

// shortForms has the mapping for a section that users write as one value. %s is that value.
var shortForms = map[string]string{
	"search": "search: {kind: group, size: %s}",
	"output": "output: {dir: %q}",
	"python": "python: {interpreter: %q}",
}

// adviseKey says what to write instead of a key that a job does not have, or "".
func (r *Registry) adviseKey(g config.KeyGuess) string {
	if g.Known {
		return adviseForm(g)
	}
	// A tree of verl's settings, such as data: {train_files: …}, gets advice for each key in it.
	var inner []string
	for _, below := range g.Below {
		c, ok := counterpartOf(below.Path)
		if ok && len(inner) < 8 {
			inner = append(inner, below.Path+": "+r.counterpartText(c, below.Value))
		}
	}
	c, ok := counterpartOf(g.Path)
	// A mapping under such a name has the keys of our section, and moves as a whole.
	movesWhole := c.Key == "sampling" || c.Key == "env.args" || c.Key == "policy.chat_template_kwargs"
	switch {
	case len(inner) > 0 && !movesWhole:
		return strings.Join(inner, ". ")
	case ok:
		return r.counterpartText(c, g.Value)
	}
	return ""
}

// counterpartOf prefers the name that matches more of the path.
func counterpartOf(path string) (Counterpart, bool) {
	parts := strings.Split(path, ".")
	last := parts[len(parts)-1]
	section, _, _ := strings.Cut(parts[max(0, len(parts)-2)], "[") // without the position in a list
	for _, name := range []string{section + "." + last, last} {
		i := slices.IndexFunc(Counterparts, func(c Counterpart) bool { return slices.Contains(strings.Fields(c.Names), name) })
		if i < 0 {
			continue
		}
		c := Counterparts[i]
		// The address or model of a teacher, a judge or a tool server is not that of the policy.
		if own, ok := strings.CutPrefix(c.Key, "policy."); ok && hasOwnServer(path) {
			c = Counterpart{Key: strings.TrimSuffix(path, last) + own}
		} else if strings.Contains(c.Note, "`policy:") && hasOwnServer(path) {
			c = Counterpart{Key: strings.TrimSuffix(path, last) + "url"}
		}
		// If the key is in the right place, its kind is wrong, and the error says so already.
		return c, c.Key != path
	}
	return Counterpart{}, false
}

func hasOwnServer(path string) bool {
	sections := strings.FieldsFunc(path, func(r rune) bool { return r == '.' || r == '[' })
	return slices.ContainsFunc(sections[:len(sections)-1], func(s string) bool {
		return slices.Contains([]string{"teacher", "reward", "env", "value", "judge", "models"}, s)
	})
}

func (r *Registry) counterpartText(c Counterpart, value string) string {
	switch {
	case c.Key == "":
		return c.Note
	case c.Key == "credit" && r.Estimators.Has(value):
		return "write it as `credit: " + value + "`"
	case c.Note == "":
		return "write it as " + c.Key
	}
	return fmt.Sprintf("write it as %s (%s)", c.Key, c.Note)
}

func adviseForm(g config.KeyGuess) string {
	form, ok := shortForms[g.Path]
	isCount := strings.Trim(g.Value, "0123456789") == ""
	switch {
	case g.Value == "":
		return ""
	case strings.HasSuffix(g.Path, ".trigger") && isCount:
		return fmt.Sprintf("write {kind: prompt_tokens, max: %[1]s} for a length of the prompt, or {kind: turns, every: %[1]s} for a number of replies", g.Value)
	case g.Path == "sandbox":
		return "leave it out: focus makes its own sandboxes, without Docker (focus help sandbox)"
	case g.Path == "context" && isCount:
		return "this key chooses the context compaction; for the context length, write policy.window"
	case ok && (g.Path != "search" || isCount):
		return "write `" + fmt.Sprintf(form, g.Value) + "`"
	}
	return ""
}

// AdviseKinds sets what is said about a wrong kind of a section, such as "env".
func AdviseKinds(r *Registry, section string, advise func(config.KindGuess) string) {
	config.AdviseKinds(r.sections()[section], advise)
}
