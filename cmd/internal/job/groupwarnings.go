package job

import (
	"fmt"
	"slices"

	"focus/agent/batch"
	"focus/dataset"
	"focus/internal/batch/adviser"
	"focus/internal/fault/notice"
)

// warnOfGroup gives the warnings that can show a finished group to be wrong. It runs before the group is written,
// because the next report of the run would come too late to stop it.
func (l *Live) warnOfGroup(g batch.Group) {
	l.Gather()
	channel := l.Plan.Warnings
	if slices.ContainsFunc(g.Rows.Samples, lacksFinish) {
		channel.Warn(notice.FinishMissing, "the policy has returned a reply without Completion.Finish, so its tool calls cannot run, and focus cannot tell whether it is truncated. "+
			"Set rollout.FinishStop or rollout.FinishLength")
	}
	count := &adviser.ReportOf(g.Report).Count
	channel.WarnAbout(notice.ProgramAgents, "misnamed", count.MisnamedAgent())
	if count.Notes.LostTask > 0 {
		channel.Warn(notice.TaskLost, fmt.Sprintf("task %s: a context manager has removed the task, so the model went on without it. "+
			"Begin the new messages with `c.seed`, or `Compaction.Seed` in Go. If the model needs no task there, write `warnings: {task-lost: ignore}`", g.Task.ID))
	}
}

func lacksFinish(s *dataset.Sample) bool {
	for i := range s.Info.Turns {
		if t := &s.Info.Turns[i]; t.N > 0 && t.Finish == "" {
			return true
		}
	}
	return false
}
