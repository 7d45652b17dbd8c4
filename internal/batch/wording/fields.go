package wording

// phrases has what the messages of the library say about a job file, and what that is in Go. The keys of the section
// `agent` are not here, because the tags of [focus/agent.Config] name them.
var phrases = map[string]string{
	"sampling.temperature":  "Agent.Sampling.Temperature",
	"sampling.top_p":        "Agent.Sampling.TopP",
	"sampling.top_k":        "Agent.Sampling.TopK",
	"sampling.min_p":        "Agent.Sampling.MinP",
	"sampling.top_logprobs": "Agent.Sampling.TopLogprobs",
	"top_p":                 "TopP",
	"top_k":                 "TopK",
	"min_p":                 "MinP",
	"run.concurrency":       "Job.Concurrency",
	"tasks.prefill":         "Task.Prefill",

	"add a column `prompt`, or name yours with `tasks.columns: {prompt: …}`":                                                                    "give the task Messages",
	"name the column with the question in tasks.columns.prompt, or return a text from reset":                                                    "give the task Messages, or return some from Reset",
	"name the column that has it in tasks.columns.truth":                                                                                        "set Task.Truth",
	"name the part that has it in tasks.columns.truth, as in answer.city":                                                                       "put only that answer into Task.Truth",
	"or leave such rows out with tasks.max_prompt_tokens or tasks.skip_bad_rows":                                                                "or leave such tasks out",
	"or name it in env.ignore, or use search: {kind: group} without tasks.start. If a Python object is safe to copy, set env.branching to copy": "or use search.Group",
	"search: {kind: group} without tasks.start":                                                                                                 "search.Group",

	"search.size":                            "search.Group.Size",
	"search.budget":                          "search.Strategy.Budget",
	"search.proposal":                        "search.Pass.Proposal",
	"search: {kind: group}":                  "search.Group",
	"`search: pairs`":                        "search.Pairs",
	"`pilot` and `until_spread` in `search`": "search.Spread",
	"add value: FILE.py, or value: {kind: http, url: …}": "set Job.Value",

	"credit.drop_by":             "Credit.Options.DropBy",
	"credit.overlong: mask":      "credit.OverlongMask",
	"`credit.overlong: score`":   "credit.OverlongScore as Credit.Options.Overlong",
	"`credit: mistake`":          "credit.Mistake",
	"`credit: td`":               "credit.TD",
	"the default of its `value`": "the default of Credit.Options.Weighting",

	"`on_error: zero`":                                    `Job.OnError = "zero"`,
	"`on_error: skip`":                                    `Job.OnError = "skip"`,
	"reward.timeout":                                      "reward.HTTPConfig.Timeout",
	"give it the key `compares: false`":                   "clear its field Compares",
	`Let a reward return {"score": 0, "mistake_turn": 7}`: "Let a reward put mistake_turn into Score.Extra",
	"env.limits.call_time":                                "env.Limits.CallTime",
	"env.text":                                            "env.Abilities.Text",

	"`context`":                            "Agent.Context",
	"`context: summarize`":                 "contexts.NewSummarize",
	"context: {kind: segments, tokens: N}": "contexts.Segments{Tokens: N}",
	"`sampling` from the context manager":  "Sampling from the context manager",
	"`c.seed`, or `Compaction.Seed` in Go": "Compaction.Seed",
	"`max_tokens` of `ask`":                "contexts.Question.MaxTokens",
	"`steps` of `ask`":                     "the steps that the context manager gives them",

	"`parser`":                    "Agent.Parser",
	"policy: {kind: server}":      "a policy from server.Open",
	"`tools: text` in `policy`":   "render.Options.Tools to render.ToolsAsText",
	"with `parser: hermes`":       "with the parser hermes",
	"policy.tools":                "render.Options.Tools",
	"policy.tokens":               "render.Options.Tokens",
	"policy.template":             "render.Options.Template",
	"policy.chat_template_kwargs": "render.Options.Kwargs",
	"policy.response_template":    "render.Options.ResponseTemplate",

	"policy.admin_key_env": "server.Config.AdminKeyEnv",
	"policy.connections":   "server.Config.Connections",
	"policy.dialect":       "server.Config.Dialect",
	"policy.omit_seeds":    "server.Config.OmitSeeds",
	"policy.tokenizer":     "server.Config.Tokenizer",
	"policy.trust_samples": "server.Config.TrustSamples",
	"policy.trust_weights": "server.Config.TrustWeights",
	"policy.urls":          "server.Config.URLs",
	"policy.urls_file":     "server.Config.URLsFile",
	"policy.version":       "server.Config.Version",
	"policy.logprobs":      "tinylm.PolicyConfig.Logprobs",
	"policy.model":         "the Model of the policy",

	"remove the key":    "remove the field",
	"remove that key":   "remove that field",
	"Remove these keys": "Remove these fields",
	"leave the key out": "leave the field out",
}

// subjects has the words with which a line of an error says what part of the job it is about.
var subjects = map[string]string{
	"search: ":   "Job.Search: ",
	"credit: ":   "Job.Credit: ",
	"context: ":  "Agent.Context: ",
	"policy: ":   "Agent.Policy: ",
	"env: ":      "Agent.Env: ",
	"on_error: ": "Job.OnError: ",
	"warnings.":  "Job.IgnoreWarnings: ",
}

// withoutField has the keys for which only [focus/cmd.Job] has a place.
var withoutField = []string{"run.outage_wait: -1s", "run.outage_wait", "reward.text", "python.interpreter"}
