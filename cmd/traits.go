package cmd

import (
	"focus/cmd/internal/run/job"
	"focus/cmd/internal/run/program"
	"focus/cmd/internal/run/tally"
	"focus/env/countdown"
	"focus/env/notes"
	"focus/env/reply"
	"focus/env/reward"
	"focus/internal/codetask"
)

// describeKinds tells a job what it must know of the kinds that come with focus, without building them.
func describeKinds(r *Registry) {
	describeEnvs(r)
	describeRewards(r)
	describePolicies(r)
	job.SetTraits(r, "player", program.Name, job.Traits{PathIsFile: true})
}

func describeEnvs(r *Registry) {
	for _, kind := range []string{countdown.Name, notes.Name, reply.Name} {
		job.SetTraits(r, "env", kind, job.Traits{NoMistakeTurn: true})
	}
	job.SetTraits(r, "env", "python", job.Traits{
		Faster:       fasterPython("env"),
		InPython:     true,
		PathIsFile:   true,
		UnscoredHint: "focus takes the methods of the class for tools and finds no get_reward; if `step` plays a game in text, set env.convention to gymnasium",
	})
}

func describeRewards(r *Registry) {
	needsNothing := &reward.Reward{}
	for _, kind := range []string{"exact", "number", "choice", "regex"} {
		job.SetTraits(r, "reward", kind, job.Traits{Unopened: needsNothing, NoMistakeTurn: true})
	}
	job.SetTraits(r, "reward", "env", job.Traits{Unopened: needsNothing, NoMistakeTurn: true, IsOutcome: true})
	job.SetTraits(r, "reward", "python", job.Traits{Unopened: needsNothing, Faster: fasterPython("reward"), PathIsFile: true})
	job.SetTraits(r, "reward", "math", job.Traits{Unopened: needsNothing, Faster: fasterPython("reward"), NoMistakeTurn: true})
	job.SetTraits(r, "reward", "command", job.Traits{Unopened: needsNothing, Faster: tally.Change("raise", "reward.workers", "")})
	for _, kind := range []string{"http", "judge"} {
		faster := tally.Change("raise", "reward.connections", " and `run.concurrency` if its server has room")
		job.SetTraits(r, "reward", kind, job.Traits{Unopened: needsNothing, Faster: faster})
	}
	job.SetTraits(r, "reward", "tests", job.Traits{
		Unopened: &reward.Reward{MaxTokens: codetask.MaxTokens, CodeTasks: true},
		Faster:   tally.Change("raise", "python.workers", " if there are idle cores"),
	})
}

func describePolicies(r *Registry) {
	job.SetTraits(r, "policy", "server", job.Traits{Faster: tally.Change("add replicas to", "policy.urls", "")})
	job.SetTraits(r, "policy", "vllm", job.Traits{Faster: tally.Change("add replicas with `policy.kind: server` and", "policy.urls", "")})
	job.SetTraits(r, "policy", "openai", job.Traits{Faster: tally.Change("raise", "policy.connections", " if the API allows it")})
	job.SetTraits(r, "policy", "tinylm", job.Traits{
		Faster:      tally.Change("the model runs in this process, so give", "policy.engine.workers", " more cores"),
		Embedded:    true,
		ModelIsPath: true,
	})
}

func fasterPython(section string) tally.Remedy {
	return tally.Change("raise", "python.workers", " if the code computes, `"+section+".threads` if it waits, `run.concurrency` if it is async")
}
