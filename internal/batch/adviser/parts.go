package adviser

import (
	"slices"

	"focus/dataset"
	"focus/env"
	"focus/internal/fault/notice"
	"focus/policy"
)

// GatherFromPolicy copies the warnings of a policy into a channel.
func GatherFromPolicy(channel *notice.Channel, can policy.Abilities) {
	// The warnings with codes are added before the plain texts. So a text is added only if no warning with a code has it.
	channel.Add(can.Notices...)
	channel.WarnEach(notice.PolicyOwn, can.Warnings...)
}

// GatherFromEnv copies the warnings of an environment into a channel.
func GatherFromEnv(channel *notice.Channel, can env.Abilities) {
	// The plain texts are read before the warnings with codes. So a warning that arrives between the two reads is added
	// with its code.
	var texts []string
	if can.Warnings != nil {
		texts = can.Warnings()
	}
	if can.Notices != nil {
		channel.Add(can.Notices()...)
	}
	channel.WarnEach(notice.EnvOwn, texts...)
}

// WarnOfReplies warns of a policy whose replies lack what the rows need, as one that a user has written in Go can.
func WarnOfReplies(channel *notice.Channel, can policy.Abilities, group []*dataset.Sample) {
	saysSoItself := slices.ContainsFunc(can.Notices, func(w notice.Warning) bool { return w.Code == notice.NotTrainable })
	if saysSoItself || slices.ContainsFunc(group, func(s *dataset.Sample) bool { return s.Valid }) {
		return
	}
	for _, s := range group {
		switch s.Info.Invalid {
		case dataset.InvalidInexact:
			channel.Warn(notice.NotTrainable, "no rollout of a group can be trained, because its replies are not exact. A policy in Go must set Completion.Exact if it returns the ids that it has sampled")
		case dataset.InvalidUnscored:
			channel.Warn(notice.NotTrainable, "no rollout of a group can be trained, because its replies have no logprobs. A policy in Go must set Completion.Logprobs and LogprobMode")
		}
	}
}
