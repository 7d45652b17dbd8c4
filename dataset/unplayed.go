package dataset

import "focus/rollout"

// unplayed describes the first rollout of a tree that failed before its first turn.
type unplayed struct {
	Task   rollout.TaskID `json:"task_id"`
	Source string         `json:"source,omitempty"`
	Draw   int            `json:"draw,omitempty"`
	Error  string         `json:"error"`
}

type unplayedTrees map[rollout.TreeID]unplayed

func (t Tree) unplayed() unplayedTrees {
	for _, n := range t.Nodes {
		if s := n.State; s.Len() == 0 && s.Failure != nil {
			why := s.Failure.Error()
			if t.Task.Origin != "" {
				why = t.Task.Origin + ": " + why
			}
			return unplayedTrees{t.ID: {t.Task.ID, t.Task.Source, t.Task.Draw, why}}
		}
	}
	return nil
}

// Unplayed returns why a rollout of the tree failed before its first turn, or "". Such a rollout has no row, so no
// exported field of [Rows] has this text.
func (r Rows) Unplayed() string {
	for _, u := range r.unplayed {
		return u.Error
	}
	return ""
}

// WithUnplayed returns the rows of a task with why recorded as the result of [Rows.Unplayed].
func (r Rows) WithUnplayed(t rollout.Task, why string) Rows {
	if why != "" && len(r.Nodes) > 0 {
		r.unplayed = unplayedTrees{r.Nodes[0].Tree: {t.ID, t.Source, t.Draw, why}}
	}
	return r
}
