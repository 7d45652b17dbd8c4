package dataset

import "focus/rollout"

// turnInfo returns the entry of a turn in [Info].
func turnInfo(t *rollout.Turn, at place) (TurnInfo, error) {
	out := TurnInfo{
		Node: at.node, Turn: at.index, At: t.PrefixLen, N: t.Context.Len() - t.PrefixLen,
		Seed: t.Sampling.Seed, MaxTokens: t.Sampling.MaxTokens,
		Finish: t.Finish, Matched: t.Matched, Inexact: !t.Exact, Status: t.Status, Looped: t.Looped,
	}
	for _, a := range t.Attempts {
		out.Attempts = append(out.Attempts, AttemptInfo{a.Status, a.Call.Name, a.Span.Start, a.Span.End, a.Reason, a.Accepted})
	}
	if t.Tag == rollout.TagFold {
		out.Fold = &FoldInfo{Accepted: t.Accepted, Issue: t.Issue, Penalty: t.Penalty}
		if t.Accepted {
			out.Fold.Replaced = &[2]int{t.Replaced.Start, t.Replaced.End}
		}
	}
	if tr := t.Transition; tr != nil {
		if tr.Action != nil {
			out.Action = tr.Action.Kind()
		}
		out.ToolCalls, out.Reward, out.Outcome, out.Files = tr.ToolCalls, tr.Reward, tr.Outcome, tr.Files
		if tr.Failure != nil {
			out.Failure = &FailureInfo{tr.Failure.Class, tr.Failure.Cause}
		}
	}
	return out, nil
}
