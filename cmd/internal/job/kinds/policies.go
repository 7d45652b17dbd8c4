package kinds

import (
	"focus/cmd/internal/job"
	"focus/internal/batch/tally"
	"focus/policy/openai"
	"focus/policy/server"
	"focus/policy/tinylm"
)

// registerPolicies adds the models that come with focus.
func registerPolicies(r *job.Registry) {
	job.RegisterPolicy(r, job.Kind{
		Name: "local", Doc: "the local engine, on the CPU: a checkpoint of Llama, Qwen3 or dense Granite, or else the embedded model",
		Faster:   tally.Change("the model runs in this process, so give", "policy.engine.workers", " more cores"),
		Embedded: true, ModelIsPath: true,
	}, tinylm.PolicyConfig{}, openLocal)
	job.RegisterSecondPolicyName(r, "tinylm", "another name for the kind local, with the same keys", "local")

	job.RegisterPolicy(r, job.Kind{
		Name: "server", Doc: "one or more replicas of vLLM, SGLang or llama-server",
		Faster:  tally.Change("add replicas to", "policy.urls", ""),
		Service: true,
	}, server.Defaults(), openServer)
	job.RegisterSecondPolicyName(r, "vllm", "another name for the kind server, with the same keys", "server")

	job.RegisterPolicy(r, job.Kind{
		Name: "openai", Doc: "any OpenAI-compatible chat API, for evaluation; its rollouts cannot be trained on",
		Faster: tally.Change("raise", "policy.connections", " if the API allows it"),
	}, openai.Config{}, withoutDeps(openChat))

	// A script cannot score tokens, so it is no kind of teacher.
	job.Register(&r.Policies, job.Kind{
		Name: "scripted", Doc: "replies from a list or a file, to try a job without a model; its rollouts cannot be trained on",
	}, withoutDeps(openScripted))
}

// withoutDeps is for a kind that needs only its own keys.
func withoutDeps[C, T any](build func(C) (T, error)) func(job.Deps, C) (T, error) {
	return func(_ job.Deps, c C) (T, error) { return build(c) }
}
