package agent

import (
	"errors"

	"focus/policy"
	"focus/rollout"
)

// This file keeps a search from branching where no reply can follow. Each such branch would sample nothing, and count
// the same rollout once more.

// withoutDeadEnds drops the branch points after which a limit, the chat template or a failed fold has ended the rollout
// without another turn.
func withoutDeadEnds(path []Checkpoint, end *rollout.State) []Checkpoint {
	if why := end.Reason(); !why.Truncated() && why != rollout.StopRefused && why != rollout.StopFoldFailed {
		return path
	}
	for len(path) > 0 && path[len(path)-1].State.Len() == end.Len() {
		Release(path[len(path)-1].State)
		path = path[:len(path)-1]
	}
	return path
}

// mayPause reports whether an expansion may end at a branch point: it has made its decisions, and the next prompt can
// be sent. If that prompt cannot be sent, only the next step shows whether a manager makes room or the rollout ends. So
// the expansion plays that step too.
func (a *Agent) mayPause(e *Expansion, s *rollout.State, decisions int) (bool, error) {
	if e.Decisions <= 0 || decisions < e.Decisions {
		return false, nil
	}
	st := a.newStep(s, byBudget)
	err := st.prepare()
	if _, refused := errors.AsType[*policy.TemplateError](err); refused {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	return st.room() > 0 && st.window.left() > 0, nil
}
