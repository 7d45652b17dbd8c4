package starts

import (
	"slices"

	"focus/dataset"
	"focus/dataset/taskfile"
	"focus/rollout"
)

// Result is what the rows of a group say about its start.
type Result struct {
	// Given is the number of turns that the group really got. It can be less than its visit asked for.
	Given int
	// Rewards has one number for each scored rollout from that start.
	Rewards []float64

	// success is the best one of a group from the root. It is only kept with [Config].Own.
	success candidate
	reading rolloutReader
}

// With adds a row of a group whose source has this configuration.
func (r Result) With(s *dataset.Sample, c Config) Result {
	r.Given = int(s.GivenTurns)
	// Every row of a rollout has its reward, so only the last one counts. A probe only estimates a value. A
	// branch of `search: rewind` began at a later turn, so it says nothing about how hard this start is.
	if s.IsLastRow && s.Reward != nil && s.Kind != dataset.KindProbe && s.Info.RewoundTo == nil && !s.Info.Hinted {
		r.Rewards = append(r.Rewards, *s.Reward)
	}
	// A start cannot repeat the hint that has led to a success.
	if !c.Own || r.Given > 0 || s.Info.Hinted {
		return r
	}
	if one, ended := r.reading.read(s, c.Above()); ended && one.reward > c.Above() && one.replaces(r.success) {
		r.success = candidate{messages: slices.Clone(one.messages), reward: one.reward}
	}
	return r
}

// Complete returns the result of a group that has all its rows. It drops a success that no visit will take,
// because a resumed run holds the results of all its groups.
func (r Result) Complete(c Config) Result {
	if c.Own && c.passes(r.Rewards) {
		r.success = candidate{}
	}
	return r
}

// replaces reports whether a conversation is better than the best so far, which may be none. A folded rollout of a
// program or an old release has no messages, and one with a malformed tool call has some that cannot be read.
func (c candidate) replaces(best candidate) bool {
	if c.messages == nil || best.messages != nil && !c.betterThan(best) {
		return false
	}
	_, err := taskfile.Messages(c.messages)
	return err == nil
}

// rolloutReader finds the conversations of rollouts in their rows.
type rolloutReader struct {
	// These describe the rollout whose rows are being read.
	current candidate
	folded  bool
	// rows have only their messages, which the episode of a folded rollout quotes.
	rows []*dataset.Sample
}

// read takes the next row. With the last one of a rollout, it returns its conversation and reward.
func (r *rolloutReader) read(s *dataset.Sample, above float64) (one candidate, ended bool) {
	r.rows = append(r.rows, &dataset.Sample{Row: s.Row, Messages: s.Messages})
	r.folded = r.folded || s.AfterFold()
	// The conversation is in the last row of the main agent. A later row can belong to a subagent, or hold a reply that
	// an agent program did not use.
	ofMainAgent := s.Kind == dataset.KindTask && s.Agent == "" && !s.Unused()
	if ofMainAgent && s.Reward != nil {
		r.current = candidate{messages: s.Messages, reward: *s.Reward}
	}
	if !s.IsLastRow {
		return candidate{}, false
	}
	one = r.current
	if r.folded {
		one.messages = nil
	}
	// After a fold no row has the whole conversation. It is only put together for a success.
	if r.folded && r.current.messages != nil && one.reward > above {
		one.messages, _ = s.Episode(r.rows) // one that cannot be read is not played
	}
	*r = rolloutReader{}
	return one, true
}

// Beginning returns a conversation that has the given turns of a rollout and a reply after them, or nil. rows are
// all rows of the rollout.
func Beginning(rows []*dataset.Sample) *rollout.Solved {
	// The rows of untrained notes stand first, and a question to the policy can come before its first reply.
	first := slices.IndexFunc(rows, func(s *dataset.Sample) bool { return s.Messages != nil && !s.Unused() })
	if first < 0 {
		return nil
	}
	if !rows[first].AfterFold() {
		return SolvedOf(rows[first].Messages)
	}
	messages, err := rows[len(rows)-1].Episode(rows)
	if err != nil {
		return nil
	}
	return SolvedOf(messages)
}
