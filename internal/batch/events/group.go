package events

import (
	"focus/dataset"
	"focus/env/reward"
	"focus/internal/batch/rewind"
	"focus/internal/resume/runseed"
	"focus/rollout"
	"focus/search"
	"focus/search/credit"
)

// GroupObserver gets the events of one group.
type GroupObserver interface {
	Observe(OfGroup)
	// Report returns what the sink gets with the group. It is called once after [Finished], while the sessions of the
	// tree are still open. It may read the tree, and may take time: no rollout waits for it.
	Report() any
}

// Group describes a group that begins.
type Group struct {
	Tree *search.Tree
	// Strategy and Seed are those of the run.
	Strategy *search.Strategy
	Seed     runseed.Seed
	// Source is the same for all groups of a source.
	Source *Source
}

// Source describes how the rollouts of a source are played and scored.
type Source struct {
	Rewards []Reward
	// NeedsEnvReward says that the source has neither a reward that counts nor a teacher.
	NeedsEnvReward bool
	// MaxSteps is the limit of turns of the built-in agent loop, or 0 for another player.
	MaxSteps int
	// Tools returns the tools that the model has in a task. Decode turns ids into text, with special tokens.
	Tools  func(rollout.Task) []rollout.ToolSchema
	Decode func([]rollout.TokenID) (string, []int)
	// Samples returns rollouts that have ended as the reward with an index has got them. It can wait for a server that
	// renders the chat template.
	Samples func(index int, ends []rollout.State) ([]reward.Sample, error)
}

// Reward is a reward of a source.
type Reward struct {
	reward.Reward
	// Text is its key `text`. FindsAnswer says that only a right answer gets a value above 0.
	Text        string
	FindsAnswer bool
}

// OfGroup is an event of one group.
type OfGroup interface{ ofGroup() }

// Stepped has the turns that one step of a rollout has added, and the tools of its task. A turn that is played again
// comes only once. The event is sent as a pointer and used again, so that a turn needs no new memory.
type Stepped struct {
	Turns []*rollout.Turn
	Tools []rollout.ToolSchema
}

// Asked has the turns of the questions that a search has asked, and says how their sub-agents have ended.
type Asked struct {
	Turns     []*rollout.Turn
	SubAgents []rollout.StopReason
}

// QuestionsRefused has the limit that has refused each of some questions of a search.
type QuestionsRefused []rollout.StopReason

// TokensScored is the number of tokens that a method has sent to the policy for their logprobs.
type TokensScored int

// Replayed is the number of calls that an environment has got again.
type Replayed int

// TryFailed says that one try of a rollout or of a search has failed.
type TryFailed struct{ Failure *rollout.Failure }

// Retried says that a rollout or a round of a search is played again.
type Retried struct{}

// Valued has the results of the value model for one expansion. Why counts the missing ones by their cause.
type Valued struct {
	Values []*float64
	Why    map[string]int
}

// SummariesUnused has the turns of each summary that an expansion has requested in the background, and has not used. A
// cancelled summary has none.
type SummariesUnused [][]*rollout.Turn

// Expanded has the result of an expansion.
type Expanded struct {
	Path    []search.Checkpoint
	Failure *rollout.Failure
}

// Rewarded says that a rollout has ended in a way that can be scored, and that its rewards have run. The tree may be read.
type Rewarded struct {
	End *rollout.State
	// Expansion is the last one of the rollout.
	Expansion *search.Expansion
}

// Rewound has the mistakes that were looked for, so that the search can branch at them.
type Rewound []rewind.Finding

// MistakesCredited has the mistakes that the estimator has got, by the nodes at which their rollouts have ended.
type MistakesCredited map[search.NodeID]rewind.Finding

// Credited has the advantages of the whole rollouts of a tree, and what the estimator has got. The tree may be read.
type Credited struct {
	Numbers credit.Tree
	Credits *credit.Credit
	// Cut says that its budget has ended the search early.
	Cut bool
	// Hindsight says that a user's search has read an outcome, and then forked a rollout that had already gone on.
	Hindsight bool
}

// Completed says that nothing more is played or scored for the group. It can still be dropped. The tree may be read.
type Completed struct {
	// Starved is the limit of a budget that had no room for the first expansion, or is empty.
	Starved string
}

// Timed has the wall time of each rollout, by the node at which it has ended. The tree may be read.
type Timed map[int32]rollout.Seconds

// Finished says that the group goes to the sink. The tree may be read. No two groups get this event at once.
type Finished struct {
	// Nodes has the nodes of the tree with their advantages.
	Nodes []dataset.Checkpoint
	// Given is the number of turns of a solved conversation after which the rollouts have begun. Skipped says why that
	// conversation was not used, or is empty.
	Given   int
	Skipped string
}

// Dropped says that the task is handed back to the feed.
type Dropped struct{}

// Forgotten says that another group of the same task takes the place of this one, so its events do not count.
type Forgotten struct{}

func (*Stepped) ofGroup()         {}
func (Asked) ofGroup()            {}
func (QuestionsRefused) ofGroup() {}
func (TokensScored) ofGroup()     {}
func (Replayed) ofGroup()         {}
func (TryFailed) ofGroup()        {}
func (Retried) ofGroup()          {}
func (Valued) ofGroup()           {}
func (SummariesUnused) ofGroup()  {}
func (Expanded) ofGroup()         {}
func (Rewarded) ofGroup()         {}
func (Rewound) ofGroup()          {}
func (MistakesCredited) ofGroup() {}
func (Credited) ofGroup()         {}
func (Completed) ofGroup()        {}
func (Timed) ofGroup()            {}
func (Finished) ofGroup()         {}
func (Dropped) ofGroup()          {}
func (Forgotten) ofGroup()        {}
