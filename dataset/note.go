package dataset

import "focus/rollout"

// Unplayed returns why a rollout of the tree failed before its first turn, or "". Such a rollout has no
// row, so this is the only part of the rows that their fields do not have.
func (r Rows) Unplayed() string {
	for _, u := range r.unplayed {
		return u.Error
	}
	return ""
}

// WithUnplayed returns the rows of a task with the text of [Rows.Unplayed].
func (r Rows) WithUnplayed(t rollout.Task, why string) Rows {
	if why != "" && len(r.Nodes) > 0 {
		r.unplayed = unplayedTrees{r.Nodes[0].Tree: {t.ID, t.Source, t.Draw, why}}
	}
	return r
}
