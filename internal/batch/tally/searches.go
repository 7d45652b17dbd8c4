package tally

// Searches says what the searches have done, and what they knew.
type Searches struct {
	// Trees says how many trees had a place to branch.
	Trees Trees `json:"trees,omitzero"`
	// Valued counts the checkpoints with a value, and Unvalued those whose value is missing.
	// ValueFailures has the causes.
	Valued        int            `json:"checkpoints_valued"`
	Unvalued      int            `json:"checkpoints_without_value"`
	ValueFailures map[string]int `json:"value_failures,omitempty"`
	// PilotStopped counts the groups that ended after their pilot. Extended counts the groups that got more rollouts
	// because they had no spread, and ExtendedToSpread counts the groups among them that found some.
	PilotStopped     int `json:"groups_stopped_by_pilot,omitempty"`
	Extended         int `json:"groups_extended,omitempty"`
	ExtendedToSpread int `json:"groups_extended_to_spread,omitempty"`
	// Starts counts the groups whose task has a solved conversation.
	Starts Starts `json:"starts,omitzero"`
	// Rewind has what `search: rewind` did.
	Rewind Rewind `json:"rewind,omitzero"`
	// Mistakes has what `credit: mistake` knew.
	Mistakes Mistakes `json:"mistakes,omitzero"`
	// SolvedTasks counts the tasks with a success, and their tokens.
	SolvedTasks SolvedTasks `json:"solved_tasks,omitzero"`
}

func (s *Searches) add(o *Searches) {
	s.Valued += o.Valued
	s.Unvalued += o.Unvalued
	s.PilotStopped += o.PilotStopped
	s.Extended += o.Extended
	s.ExtendedToSpread += o.ExtendedToSpread
	sum(&s.ValueFailures, o.ValueFailures)
	s.Trees.add(o.Trees)
	s.Starts.add(o.Starts)
	s.Rewind.add(o.Rewind)
	s.Mistakes.add(o.Mistakes)
	s.SolvedTasks.add(o.SolvedTasks)
}
