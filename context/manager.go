package contexts

import (
	"context"
	"errors"
	"time"

	"focus/env"
	"focus/policy"
	"focus/rollout"
)

// Manager decides what the policy sees. Embed [Base] for the defaults, or the manager that you wrap. The agent knows a
// manager only by these methods, so a wrapper that has them all behaves as what it wraps.
type Manager interface {
	// Prepare renders the prompt of the next generation.
	Prepare(rs rollout.State, a Agent, tools []rollout.ToolSchema) (policy.Prompt, error)
	// RecordReply adds the policy's reply to p to the conversation.
	RecordReply(rs rollout.State, p policy.Prompt, reply rollout.Message, a Agent) rollout.State
	// Apply runs an action. By default it calls the environment's Step, or its Finish on
	// the final-answer turn.
	Apply(ctx context.Context, rs rollout.State, action rollout.Action, a Agent, turn Ending) (Applied, error)
	Compactor
	// Abilities says what else the manager can do. It is called often, and must always say the same.
	Abilities() Abilities
}

// Ending is true for the action of the final-answer turn.
type Ending bool

// Applied is the rollout after an action. Transition is nil when a context
// operation changed the rollout without advancing the task.
type Applied struct {
	Rollout    rollout.State
	Transition *rollout.Transition
	// Effect names the change if the action has rewritten the conversation; see [rollout.Rewrite].
	Effect string
}

// Defaults are the agent settings that a manager prefers. The agent's own settings take
// precedence, except that a reply never has more than MaxTokens.
//
// A literal without FinalAnswer removes the final answer. To change only one setting, begin
// with the [Abilities] of [Base].
type Defaults struct {
	// MaxTokens limits each reply, in tokens; 0 leaves the limit to the agent.
	MaxTokens int
	// FinalAnswer gives a rollout that has used all its steps one more turn to answer.
	FinalAnswer bool
	// Action is the kind of action that the manager needs; empty means any.
	Action rollout.ActionKind
	// BranchPoints says from which checkpoints a search may continue. Nil chooses none; see [BranchPointsOf].
	BranchPoints rollout.BranchPoints
}

// Compactor is the part of a [Manager] that replaces a part of the conversation when it gets too long.
type Compactor interface {
	// ShouldCompact is called before each step with the prompt that would be sent.
	ShouldCompact(rs rollout.State, p policy.Prompt, a Agent) bool
	// Compact returns the conversation to continue with. It returns an
	// [IncompleteError] when the policy wrote nothing usable, and [ErrDeclined] to
	// change nothing. Any other error is a failure of the infrastructure.
	Compact(ctx context.Context, c Compaction) (Result, error)
}

// Compaction is the argument of [Compactor.Compact].
type Compaction struct {
	// Messages is the live conversation.
	Messages []rollout.Message
	// OpenIDs are the ids that the model sees of an unfinished reply, which is not among Messages. They are nil
	// between two replies.
	OpenIDs []rollout.TokenID
	// Seed is the beginning that every compaction keeps: system prompt and task.
	Seed []rollout.Message
	// State is the state of the environment.
	State     any
	Workspace rollout.Workspace
	Agent     Agent
	// Rollout is the checkpoint the compaction starts from.
	Rollout rollout.State
	// Reason says why the compaction was started.
	Reason Reason
	// Instructions say what the notes of a manual compaction should pay attention to. They may be empty.
	Instructions string
	// Prompt has the ids that would be sent without the compaction, and Tools are those that it shows.
	Prompt rollout.Tokens
	Tools  []rollout.ToolSchema
	// MaxPrompt is the longest prompt that leaves room for a reply. MaxSequence is the length to which the ids of the last
	// turn may grow. Each is 0 if no limit is known.
	MaxPrompt, MaxSequence int
	// Forced says that someone wants to see a compaction, as `focus doctor` does. So decline only if there is no other way.
	Forced bool
	// Asked records the turns that are sampled for the compaction. The agent sets it. If it is nil, only [Result].Turns count.
	Asked *Asked
	// Planned is nil unless the manager has made a [Plan] that still fits. It waits for the result of that plan, and
	// adds the messages that have come since.
	Planned func(context.Context) (Result, error)

	// ofOperation says that a context tool asks, while its own call is open.
	ofOperation bool
}

// SeedLen returns how many of Messages belong to the seed.
func (c Compaction) SeedLen() int { return min(len(c.Seed), len(c.Messages)) }

// Live returns the messages of the Rollout without an open reply.
func (c *Compaction) Live() rollout.List[rollout.Message] {
	if c.OpenIDs == nil {
		return c.Rollout.Messages
	}
	return c.Rollout.Messages.Truncate(c.Rollout.Messages.Len() - 1)
}

// onlySeed reports whether the conversation is the task alone, which no compaction shortens.
func (c Compaction) onlySeed() bool {
	return (c.Reason == ReasonThreshold || c.Reason == ReasonOverflow) && len(c.Messages) <= len(c.Seed)
}

// Reason says why a compaction was started.
type Reason string

const (
	// ReasonThreshold means that ShouldCompact returned true.
	ReasonThreshold Reason = "threshold"
	// ReasonOverflow means that the prompt leaves too little room for a reply.
	ReasonOverflow Reason = "overflow"
	// ReasonManual means that a caller of the agent asked for it.
	ReasonManual Reason = "manual"
	// ReasonAgain means that the manager's last result has set [Result].Again.
	ReasonAgain Reason = "again"
)

// ErrDeclined is returned by Compact to leave the conversation as it is, because there
// is nothing to replace or a hook refused. It costs no step, also after [Compaction.Ask], whose turns stay.
var ErrDeclined = errors.New("compaction declined: the conversation stays as it is")

// Result is the compacted context.
type Result struct {
	// Messages is the whole new conversation, so it usually begins with [Compaction].Seed. Without any, the rollout fails:
	// to change nothing, set Unchanged. A reply whose text or calls were edited loses its sampled ids.
	Messages []rollout.Message
	// OpenIDs take the place of [Compaction].OpenIDs in the prompt, unless they are nil. The environment and the
	// rewards still get the whole reply, and with it what the manager has appended to its end.
	OpenIDs []rollout.TokenID
	// Unchanged says that the context stays as it is. Only Turns, Data, Writes and Again count then.
	Unchanged bool
	// State is the new state of the environment. Nil keeps it.
	State any
	// Turns are the turns that were generated for the compaction, in order. They join the rollout also if they are
	// left out. To give one of them an Issue or a Penalty, put a changed copy here.
	Turns []*rollout.Turn
	// Replaced is the range of messages that were replaced; zero means all.
	Replaced rollout.Span
	// Effect names the change; see [rollout.Rewrite].
	Effect string
	// Data has the values to keep for this branch, by their keys; see [rollout.State.WithContextData].
	Data map[string]any
	// Writes are added to the open reply in order, or begin the next one. They need a policy with token ids.
	Writes []Write
	// Again asks for another call before the next reply, whatever the trigger says. Each call is a fold of its own, and
	// a search can fork after it, so keep the progress in Data. Together the calls cost at most one step. More than
	// 10,000 calls before one reply are an error.
	Again bool
}

// Write is a text that a manager gives to a reply. The parser and the rewards read it as a part of the reply. It is
// not trained, and it costs no step.
type Write struct {
	Text string `json:"text"`
	// InsteadOf, unless it is empty, first cuts the open reply where this text last begins.
	InsteadOf string `json:"instead_of"`
}

// The effects of the built-in managers.
const (
	effectDropped    = "dropped"
	effectMasked     = "masked"
	effectSummarised = "summarised"
)

// Agent is the part of the agent that its manager may use.
type Agent interface {
	Policy() policy.Policy
	// Abilities are the policy's. They are read once.
	Abilities() policy.Abilities
	Env() env.Env
	Sampling() rollout.SamplingParams
	// Tools returns the environment's tools in the next turn of a rollout, followed by the manager's.
	Tools(rs rollout.State) []rollout.ToolSchema
	// Score returns the logprobs that the policy gives to the reply of each request; see [Compaction.Score].
	Score(ctx context.Context, task rollout.Task, requests ...rollout.ScoreRequest) ([]rollout.ScoreResult, error)
	// Derive returns a copy of the agent that plays in another environment.
	Derive(w env.Env, d Derivation) (Runner, error)
}

// Derivation says how a derived agent differs from the original.
type Derivation struct {
	// Context is the manager of the derived agent; nil means [AppendOnly]. A manager that
	// compacts is refused, because a fold must not start another fold.
	Context Manager
	// Sampling replaces the sampling parameters; nil keeps them.
	Sampling *rollout.SamplingParams
	// MaxSteps, MaxTokens (of each reply) and GenerateTimeout (of each request) replace
	// the original's limits; 0 keeps them.
	MaxSteps        int
	MaxTokens       int
	GenerateTimeout time.Duration
	// Stretch says how far a reply may go beyond MaxTokens. It has no effect if the tokens of the rollout are limited.
	Stretch Stretch
	// FinalInstruction is the user message of the final-answer turn; empty means the
	// agent's default.
	FinalInstruction string
	// Spent is how many tokens the rollout has sampled so far. They count against its
	// limit.
	Spent int
	// Tag is recorded on each turn of the derived agent. Default fold.
	Tag rollout.Tag
	// InPlace says that its prompts continue the ids of the task; see [rollout.Turn].InPlace.
	InPlace bool
	// Question gives each reply its Begin, BeginsAnswer and Stop. Its other fields are not read. It may be nil.
	Question *Question
	// Skipped is added to the number of each turn, from which its seed is derived.
	Skipped int
	// CallsAfter is a rollout whose call ids the replies must not repeat. It may be nil.
	CallsAfter *rollout.State
	// Unrecorded lets the turns of the derived agent join the rollout only through [Result].Turns. By default, all that
	// its Run samples for a compaction or a context tool joins the rollout.
	Unrecorded bool
}

// Stretch says how far a reply may go beyond a limit of tokens that is only a default.
type Stretch int

const (
	// NoStretch keeps the limit.
	NoStretch Stretch = iota
	// StretchReasoning counts only the tokens after the reasoning. It is for notes, which must fit into the next prompt.
	StretchReasoning
	// StretchReply lets the reply use all the room in its context.
	StretchReply
)

// Runner plays a rollout from a checkpoint to its end.
type Runner interface {
	Run(ctx context.Context, rs rollout.State) (rollout.State, error)
}
