package job

import (
	"slices"

	"focus/dataset"
	"focus/internal/fault/notice"
)

// warnOfReplies warns of a policy whose replies lack what the rows need, as one that a user has written in Go can.
func (r *running) warnOfReplies(group []*dataset.Sample) {
	channel := r.live.Plan.Warnings
	saysSoItself := slices.ContainsFunc(r.live.Model.Can.Notices, func(w notice.Warning) bool { return w.Code == notice.NotTrainable })
	if r.Evaluates || saysSoItself || slices.ContainsFunc(group, func(s *dataset.Sample) bool { return s.Valid }) {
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
