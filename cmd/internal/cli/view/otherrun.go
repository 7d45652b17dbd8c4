package view

import (
	"net/url"

	"focus/dataset"
	"focus/internal/task/taskcontent"
)

// otherRun is the right side of a rollout's page, if that rollout is from another run or evaluation.
type otherRun struct {
	target
	// Siblings are the rollouts of the task there.
	Siblings []sibling
	// at is the rollout on the right, and left the one that it stands beside.
	at, left place
	// tree has the rows of all these rollouts, and rows those of the one that is shown.
	tree, rows []*dataset.Sample
	// equalTasks compares a task of the left side with one of this side.
	equalTasks contentRule
}

// otherRunOf reads the rollout that an address names with `in` and `with`. It returns nil without `in`.
func (s *Server) otherRunOf(form url.Values) (*otherRun, error) {
	if form.Get("in") == "" {
		return nil, nil
	}
	t, err := s.open(form.Get("in"))
	if err != nil {
		return nil, err
	}
	o := &otherRun{target: t}
	o.at, err = t.rolloutAt(form.Get("with"))
	if err != nil {
		return nil, err
	}
	o.tree, err = o.at.part.treeRows(int(o.at.entry().Tree))
	if err != nil {
		return nil, err
	}
	o.rows, err = o.at.rows()
	o.Siblings = siblingsOf(o.at, place{})
	return o, err
}

// IsOtherTask reports whether the rollout on the right is of a task with another content than the one on the left.
func (o *otherRun) IsOtherTask() bool {
	if renewedID.MatchString(string(o.at.tree().Task)) { // see needsPrompt
		return !taskcontent.Content(o.left.tree().Content).Equal(o.at.tree().Content)
	}
	return !o.equalTasks(o.left.tree().Content, o.at.tree().Content)
}

// column returns the rollout with its turns, in the colours of the left side.
func (o *otherRun) column(left talk) *column {
	c := left
	c.why = o.WhyUntrained
	c.tok = o.tok
	c.most = largest(o.tree)
	c.successes = rowsOfSuccesses(o.at.part, o.tree)
	c.owners = nil // a link to the rollout that trains a turn would lead into the run of the left side
	c.source = "../../" + o.R + "/text/" + string(o.at.entry().ID) + "?of="
	c.markID = ""
	return &column{Entry: *o.at.entry(), Row: o.rows[0], Steps: c.steps(o.rows), Name: o.Caption()}
}
