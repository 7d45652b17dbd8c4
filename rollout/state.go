package rollout

import (
	"cmp"
	"fmt"
	"iter"
)

// State is a checkpoint of a rollout: everything that is needed to continue from
// here. It is immutable, except for the workspace; methods return a new State.
type State struct {
	Task Task
	// Branch names the path of this state in the search tree. It is part of every
	// request's seed, so two branches never draw the same random numbers.
	Branch string
	// Messages is the conversation that the next prompt contains. The last
	// message may be a segment of a reply; [Message.Whole] joins the segments.
	Messages List[Message]
	// Seed is the first conversation. A compaction starts from it again.
	Seed []Message
	// Tools are those that the environment has named last, and SeedTools those that it has named at the start. Each is
	// nil while the environment has its usual tools, and empty if it offers none.
	Tools, SeedTools []ToolSchema `json:"-"`
	// ToolChanges counts the context versions that only a change of Tools has begun.
	ToolChanges int `json:",omitempty"`
	// Env is the environment's state for this rollout. It is immutable.
	Env any
	// Workspace is nil when the environment has none.
	Workspace Workspace
	// ContextVersion counts how often the conversation was rewritten, or got other tools.
	ContextVersion int
	// Truncated says that a limit ended the rollout before the policy or the
	// environment did, or cut one of its replies.
	Truncated bool
	// Stop is set when the agent ended the rollout. When the environment ended
	// it, the reason is in the last transition.
	Stop StopReason
	// Failure explains Stop, when something failed.
	Failure *Failure
	// Settled is the environment's score for a rollout that the agent ended
	// before the policy answered. Between two segments, its Action is a final
	// [TokenChunk] with the reply so far.
	Settled *Transition
	// Output is what an agent program has printed or returned. It is nil if no program has played.
	Output *string `json:",omitempty"`
	// Answer is the position in the log, from 1, of the last turn of an agent program's main conversation. It is 0 if no
	// program has played. [Turn.Main] cannot tell this in a branch, whose parent may have had another main agent.
	Answer int `json:",omitempty"`
	// Parts are the rewards of the job for an ended rollout. They replace those of the
	// environment. Nil means that the job has no rewards of its own, or that
	// they are not computed yet.
	Parts []Part
	// Compactions counts how often the context was compacted, with or without a
	// model call.
	Compactions int
	// CompactedAt is the length of the log right after the last compaction.
	CompactedAt int
	// Rewrites has the effect of each rewrite by a context manager, in order.
	Rewrites List[Rewrite] `json:"-"`
	// FreeSteps counts the segments and compactions that have cost no step.
	FreeSteps int `json:",omitempty"`
	// Counts has what the player has counted in an ended rollout, for the summary of the run.
	Counts map[string]int
	// Given are the turns of a solved conversation before the first sampled one. Their messages are in the
	// conversation, but they are not in the log, so nothing counts or trains them as sampled.
	Given []*Turn
	// Hint is the last hint that a search has given on the way to this checkpoint, or nil.
	Hint *Hint `json:"-"`

	log List[*Turn]
	// totals sums the log, because the limits of steps and tokens need that before each request.
	totals logTotals
	// past holds the earlier conversations, by context version.
	past List[List[Message]]
	// logged is the length of Messages at the last turn or rewrite.
	logged int
	// contextData is replaced and never changed, so branches share it.
	contextData map[string]any
}

type logTotals struct{ taskTurns, foldTurns, generated int }

// NewState returns a rollout before its first turn.
func NewState(task Task, seed []Message, env any, ws Workspace) State {
	return State{
		Task: task, Seed: seed, Env: env, Workspace: ws,
		Messages: List[Message]{}.Append(seed...),
	}
}

// Turns walks the log from the first turn to the last.
func (s State) Turns() iter.Seq[*Turn] {
	return func(yield func(*Turn) bool) {
		for _, t := range s.log.All() {
			if !yield(t) {
				return
			}
		}
	}
}

// Backward walks the log from the last turn to the first.
func (s State) Backward() iter.Seq[*Turn] { return s.log.Backward() }

// Len is the number of turns in the log, fold turns included.
func (s State) Len() int { return s.log.Len() }

// Last is the last turn, nil before the first.
func (s State) Last() *Turn {
	if s.log.Len() == 0 {
		return nil
	}
	return s.log.At(s.log.Len() - 1)
}

// WithTurn appends turns to the log.
func (s State) WithTurn(turns ...*Turn) State {
	s.log = s.log.Append(turns...)
	for _, t := range turns {
		s.totals.generated += t.Context.Len() - t.PrefixLen
		switch t.Tag {
		case TagTask:
			s.totals.taskTurns++
		case TagFold:
			s.totals.foldTurns++
		}
	}
	s.logged = s.Messages.Len()
	return s
}

// Appended returns the messages that the conversation has got since the last call of WithTurn or Rewritten, such as
// the request for a final answer.
func (s State) Appended() []Message {
	return s.Messages.From(min(cmp.Or(s.logged, len(s.Seed)), s.Messages.Len()))
}

// WithMessages appends messages to the conversation. If the last message is a
// reply in segments, its segments are joined first.
func (s State) WithMessages(m ...Message) State {
	if len(m) > 0 {
		s.Messages = s.joined().Append(m...)
	}
	return s
}

// joined returns the conversation with the segments of its last message joined.
func (s State) joined() List[Message] {
	n := s.Messages.Len() - 1
	if n < 0 || s.Messages.At(n).Earlier == nil {
		return s.Messages
	}
	return s.Messages.Truncate(n).Append(s.Messages.At(n).Whole())
}

// Rewritten replaces the conversation and increases the context version.
func (s State) Rewritten(messages []Message) State {
	s.past = s.past.Append(s.joined())
	s.Messages = List[Message]{}.Append(messages...)
	s.logged = len(messages)
	s.ContextVersion++
	return s
}

// WithTools gives the rollout other tools of the environment. It begins a new context version with the same messages,
// because a prompt that continued the old ids would keep the old list.
func (s State) WithTools(tools []ToolSchema) State {
	s.Messages = s.joined()
	s.past = s.past.Append(s.Messages)
	s.Tools = tools
	s.ContextVersion++
	s.ToolChanges++
	return s
}

// Conversation returns the last conversation of a context version. It returns
// false when the version does not exist.
func (s State) Conversation(version int) (List[Message], bool) {
	switch {
	case version == s.ContextVersion:
		return s.joined(), true
	case version < 0 || version >= s.past.Len():
		return List[Message]{}, false
	}
	return s.past.At(version), true
}

// Ended marks the rollout as ended by the agent. It changes nothing when the
// rollout has already ended.
func (s State) Ended(why StopReason, f *Failure) State {
	if s.Done() {
		return s
	}
	s.Stop, s.Failure, s.Truncated = why, f, s.Truncated || why.Truncated()
	return s
}

// Live returns the last task turn of the present conversation; the next prompt
// begins with its Context. It returns nil when there is no such turn yet.
func (s State) Live() *Turn {
	if s.Answer > 0 {
		return s.log.At(s.Answer - 1)
	}
	for i := s.log.Len() - 1; i >= 0; i-- {
		t := s.log.At(i)
		if !t.Main() {
			continue
		}
		if t.ContextVersion != s.ContextVersion {
			return nil
		}
		if t.Tag == TagTask {
			return t
		}
	}
	return nil
}

// Done reports whether the rollout has ended.
func (s State) Done() bool { return s.Reason() != "" }

// Reason is why the rollout ended; empty while it goes on.
func (s State) Reason() StopReason {
	if s.Stop != "" {
		return s.Stop
	}
	last := s.Last()
	if last == nil || last.Transition == nil || !last.Transition.Done {
		return ""
	}
	if last.Transition.Stop == "" {
		return StopEnvDone
	}
	return last.Transition.Stop
}

// Scores are the parts of a rollout's reward. A part is nil when nobody computed
// it.
type Scores struct {
	// Outcome is the score of the whole rollout: the weighted sum of the job's rewards
	// or, without them, the environment's score.
	Outcome *float64
	// Step is the sum of the environment's per-step rewards; nil if the job has rewards.
	Step *float64
	// Penalty is the sum of the fold penalties, at most 0.
	Penalty float64
}

// Scores adds up the log. A rollout that was cancelled or failed has no scores.
func (s State) Scores() Scores {
	var out Scores
	if s.Stop != "" && !s.Stop.Scored() {
		return out
	}
	out.Step = s.GivenReward()
	for t := range s.Turns() {
		out.Penalty += t.Penalty
		if t.Transition == nil {
			continue
		}
		out.Step = addPart(out.Step, t.Transition.Reward)
		out.Outcome = addPart(out.Outcome, t.Transition.Outcome)
	}
	if s.Settled != nil {
		out.Step = addPart(out.Step, s.Settled.Reward)
		out.Outcome = addPart(out.Outcome, s.Settled.Outcome)
	}
	if last := s.Last(); last != nil && last.Transition.broke() {
		out.Outcome, out.Step = nil, nil // the steps before it are only a part of the reward
	}
	if s.Judged() {
		out.Outcome, out.Step = WeightedSum(s.Parts), nil
	}
	// A stopped rollout needs a reward, or trainers would drop it, and never learn from the mistake that it has made.
	if s.Stop == StopLot {
		out.Outcome = new(0.0)
	}
	// After a typing error in `step`, a reward would punish the reply that happened to reach it.
	if end := s.BrokenEnd(); end != nil {
		out.Outcome, out.Step = nil, nil
		if end.Outcome != nil {
			out.Outcome = new(0.0)
		}
	}
	return out
}

// BrokenEnd returns the transition in which the environment broke, or nil. See [Transition].Broke.
func (s State) BrokenEnd() *Transition {
	end := s.Settled
	if last := s.Last(); end == nil && last != nil {
		end = last.Transition
	}
	if end == nil || !end.Broke {
		return nil
	}
	return end
}

// broke reports whether the environment ended the rollout with an error in the place of a score.
func (t *Transition) broke() bool {
	return t != nil && t.Done && (t.Stop == "" || t.Stop == StopEnvDone) &&
		t.Failure != nil && t.Failure.Class == FailureTask && t.Outcome == nil && t.Reward == nil
}

func addPart(sum, part *float64) *float64 {
	if part == nil {
		return sum
	}
	v := *part
	if sum != nil {
		v += *sum
	}
	return &v
}

// Reward is outcome plus step rewards; false when nobody computed either.
func (s State) Reward() (float64, bool) {
	sc := s.Scores()
	sum := addPart(sc.Outcome, sc.Step)
	if sum == nil {
		return 0, false
	}
	return *sum, true
}

// Return is the reward plus the fold penalties; false when there is no reward.
func (s State) Return() (float64, bool) {
	r, ok := s.Reward()
	if !ok {
		return 0, false
	}
	return r + s.Scores().Penalty, true
}

// Steps is how many of the agent's steps are spent: one for each task turn and
// each compaction, and one for each given turn, less FreeSteps.
func (s State) Steps() int { return len(s.Given) + s.TurnsTaken() + s.Compactions - s.FreeSteps }

// Generated counts the sampled ids, fold turns included.
func (s State) Generated() int { return s.totals.generated }

// TurnsTaken counts the task turns.
func (s State) TurnsTaken() int { return s.Tagged(TagTask) }

// Replies counts the replies that have a [Reply].Number, also given ones and one that is not finished yet.
func (s State) Replies() int {
	n := 0
	var next *Turn
	for t := range s.History() {
		if !t.isNumbered() {
			continue
		}
		if next == nil || !next.isSegmentAfter(t) {
			n++
		}
		next = t
	}
	return n
}

// Tagged counts the turns with a tag.
func (s State) Tagged(tag Tag) int {
	switch tag {
	case TagTask:
		return s.totals.taskTurns
	case TagFold:
		return s.totals.foldTurns
	}
	n := 0
	for t := range s.Backward() {
		if t.Tag == tag {
			n++
		}
	}
	return n
}

// Folds counts the accepted folds. Several fold turns in a row can belong to one
// fold.
func (s State) Folds() int {
	n, at := 0, -1
	for t := range s.Turns() {
		if t.Tag == TagFold && t.Main() && t.Accepted && t.ContextVersion != at {
			n, at = n+1, t.ContextVersion
		}
	}
	return n
}

// Edge returns the turns between parent and s. It returns an error when s does
// not descend from parent.
func (s State) Edge(parent State) ([]*Turn, error) {
	if !s.log.Shares(parent.log, parent.log.Len()) {
		return nil, fmt.Errorf("edge of task %s: branch %q does not descend from %q", s.Task.ID, s.Branch, parent.Branch)
	}
	return s.log.From(parent.log.Len()), nil
}

// Fork returns s on another branch. The workspace is copied, everything else is
// shared.
func (s State) Fork(branch string) (State, error) {
	if s.Workspace != nil {
		ws, err := s.Workspace.Fork()
		if err != nil {
			return State{}, fmt.Errorf("fork workspace of task %s, branch %q: %w", s.Task.ID, s.Branch, err)
		}
		s.Workspace = ws
	}
	s.Branch = branch
	return s, nil
}
