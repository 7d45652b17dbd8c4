package rollout

import (
	"math"
	"time"
)

// Tag says what a turn was for: the task, or a fold of the context.
type Tag string

const (
	TagTask Tag = "task"
	TagFold Tag = "fold"
)

// Turn is one generate request: the exact prompt, the sampled ids and the
// environment's answer. A Turn does not change once it is in a log.
type Turn struct {
	// Context is the prompt followed by the sampled ids.
	Context Tokens
	// PrefixLen is the length of the prompt within Context.
	PrefixLen int
	// Begun counts the ids that earlier segments of the same reply have sampled, if the environment has not got those.
	// It also counts the ids that a context manager has appended to them.
	Begun int `json:",omitempty"`
	// UnbrokenPrompt is nil unless the context was rewritten inside the reply of this segment. Then it has the prompt
	// of the first segment, followed by all earlier ids of the reply. See [Turn.Unbroken].
	UnbrokenPrompt *Tokens `json:"-"`
	// Logprobs are the logprobs of the sampled ids at the time of sampling. Nil
	// means that nobody computed them.
	Logprobs    []float32
	LogprobMode LogprobMode
	// Anchor are the logprobs of the sampled ids at temperature 1 without
	// truncation. They are set when the turn was sampled with other parameters
	// than the run's; nil means that nobody computed them.
	Anchor   []float32
	Versions []VersionSpan
	Finish   Finish
	// Looped says that the reply was cut because of [SamplingParams].MaxRepeated.
	Looped bool `json:",omitempty"`
	// Matched is the stop id that ended the reply; -1 when there was none.
	Matched TokenID
	// Sampling are the parameters that the ids were sampled with, seed included.
	Sampling SamplingParams
	Tag      Tag
	// ContextVersion counts how often the conversation had been rewritten, or had got other tools, before this turn.
	// ToolChanges counts only the second kind.
	ContextVersion int
	ToolChanges    int `json:",omitempty"`
	// Tools are those that the prompt has shown; see [Turn.ToolsOr]. Turns share the list, so do not write to it.
	Tools []ToolSchema `json:"-"`
	// Covers is how many messages of the conversation Context contains, the reply
	// included; 0 on a fold turn.
	Covers int
	// Reply is the message as it was sampled; that of a segment leads to the earlier ones. Before has what
	// [State.Appended] returned before it. If Reply is nil, [State.Episode] looks for both in the conversation.
	Reply  *Message  `json:"-"`
	Before []Message `json:"-"`
	// Transition is the environment's answer; nil on a fold turn, unless that has called the tools of the task.
	Transition *Transition
	// Exact is copied from [Completion].Exact.
	Exact bool
	// Status and Attempts say how the parser read the reply.
	Status   ParseStatus
	Attempts []Attempt
	// Penalty (at most 0) and Issue are set on a fold reply that was rejected.
	Penalty float64
	Issue   string
	// Accepted says that the fold of this turn replaced the context. It has no
	// meaning on a task turn.
	Accepted bool
	// Notes says whether the conversation has gone on with this reply of a fold.
	Notes NotesMark `json:"-"`
	// InPlace says that this fold turn was asked within the conversation of the task. It is in one region with the task
	// turn whose ids it continues.
	InPlace bool `json:",omitempty"`
	// Replaced is the range of messages that the accepted fold replaced.
	Replaced Span
	Server   string
	Timing   Timing
	// Agent names the agent that took the turn, if a rollout has several. It is empty for the main one.
	Agent string
	// Conversation is nil if the turn belongs to the one conversation of its [State].
	Conversation *Conversation
	// Fold is set on a turn that a context manager has sampled for a fold.
	Fold *FoldConversation `json:",omitempty"`
	// SubAgents has the stop reasons of the sub-agents that the calls of this turn have started. The last turn of a
	// fold has those of that fold. They are only counted for the summary.
	SubAgents []StopReason `json:"-"`
	// Arrays has the rows that came with this reply.
	Arrays Arrays
	// Earlier has the rows before those, for arrays of the prompt; see [Held].
	Earlier *Turn
}

// NotesMark tells the notes of a fold from its other replies, such as a verdict on them.
type NotesMark uint8

const (
	// NotesUnmarked is the zero value. If no turn of an accepted fold has a mark, its last reply counts as its notes.
	NotesUnmarked NotesMark = iota
	// NotesKept marks the notes. A fold has at most one such turn.
	NotesKept
	// NotesNotKept marks its other turns.
	NotesNotKept
)

// Timing says how long the policy and the environment took.
type Timing struct {
	Started  time.Time
	Generate time.Duration
	Apply    time.Duration
}

// Transition is the environment's answer to an action.
type Transition struct {
	Action Action
	// ByManager says that the environment has not got the action: it is a call of context tools, or a segment of an open reply.
	ByManager bool `json:",omitempty"`
	// Observations are appended to the conversation.
	Observations []Message
	// Tools replace the environment's tools from the next turn on. Nil keeps them, and an empty list leaves none. Other
	// tools than before begin a new context version, and so a new training sequence.
	Tools []ToolSchema `json:"-"`
	// Reward is the reward of this step alone, without the outcome; nil means
	// that nobody computed it.
	Reward *float64
	// Outcome is the score of the episode; nil means that nobody
	// computed it.
	Outcome *float64
	// Agents is nil unless a program gives agents their own outcomes. It is read only in [State].Settled.
	Agents AgentScores `json:",omitempty"`
	// Done ends the rollout. Stop is the reason.
	Done bool
	Stop StopReason
	// ToolCalls is how many tools ran.
	ToolCalls int
	// Failure says what went wrong in this step, if anything did.
	Failure *Failure
	// Broke says that the environment's own code has failed, as Failure describes, and so has ended the episode.
	// The rollout then has no reward, whatever its steps or the job's rewards would give. If Outcome is set, as
	// with `on_error: zero`, the whole rollout gets 0 instead.
	Broke bool `json:",omitempty"`
	// Session names the environment's session, for rewards that read it after the
	// end. It is not written to files.
	Session string
	// Files are those that the step changed in a sandbox; nil if there are none.
	Files *Files
	// Diffs show how the step has changed Files, in the order of its commands. The model never sees them.
	Diffs []FileDiff `json:",omitempty"`
	// Report is what the tests of the task printed when they scored the episode. The model never sees it.
	Report string
	// MistakeTurn names the reply at which the rollout went wrong, or is nil. It is a [Reply].Number, or
	// [ThisTurn]. If several transitions name one, the first counts.
	MistakeTurn *int
	// Metrics are the numbers that the environment reports for this step.
	Metrics Metrics `json:",omitempty"`
	// Hack is set beside Outcome if the environment has caught one.
	Hack *Hack `json:",omitempty"`
	// ReplayedCalls is how many earlier calls the environment has itself repeated for this step, to rebuild its
	// session. They are only counted for the summary.
	ReplayedCalls int `json:"-"`
}

// ThisTurn as a MistakeTurn is the whole reply that is answered, for an environment that does not count turns.
const ThisTurn = math.MaxInt32

// IsReply reports whether the main agent took the turn for the task, and used its reply.
func (t *Turn) IsReply() bool { return t.Tag == TagTask && t.Main() }

// ToolsOr returns the tools that the prompt of the turn has shown. usual stands in if a player with a loop of its own
// has not recorded them.
func (t *Turn) ToolsOr(usual []ToolSchema) []ToolSchema {
	switch {
	case t.Conversation != nil:
		return t.Conversation.Tools
	case t.Tools != nil:
		return t.Tools
	}
	return usual
}

// LeavesReplyOpen reports whether t is a segment after which its reply can go on.
func (t *Turn) LeavesReplyOpen() bool {
	if t.Transition == nil {
		return false
	}
	chunk, isSegment := t.Transition.Action.(TokenChunk)
	return isSegment && !chunk.Final
}

// Unbroken returns t as it would be if nothing had been rewritten inside its reply, so that its context ends with the
// whole reply. The model may never have read that context: it is for parsers and rewards, and must not be trained.
func (t *Turn) Unbroken() *Turn {
	if t.UnbrokenPrompt == nil {
		return t
	}
	whole := *t
	whole.Context = t.UnbrokenPrompt.Append(t.Sampled()...)
	whole.PrefixLen = t.UnbrokenPrompt.Len()
	whole.UnbrokenPrompt = nil
	return &whole
}

// Files are the absolute paths that a step has written and deleted. More counts those that are left out.
type Files struct {
	Written []string `json:"written,omitempty"`
	Deleted []string `json:"deleted,omitempty"`
	More    int      `json:"more,omitempty"`
}

// FileDiff shows how one file of a sandbox has changed. Either Patch or Missing is set.
type FileDiff struct {
	// Path is absolute.
	Path string `json:"path"`
	// Patch is a unified diff, for `patch -p1` in the root folder.
	Patch string `json:"patch,omitempty"`
	// Missing says why there is no patch, such as "binary".
	Missing string `json:"missing,omitempty"`
}

// NewTurn makes a task turn from a prompt and its completion.
func NewTurn(prefix Tokens, c Completion) *Turn {
	return &Turn{
		Context: prefix.Append(c.Tokens...), PrefixLen: prefix.Len(),
		Logprobs: c.Logprobs, LogprobMode: c.LogprobMode, Versions: c.Versions,
		Finish: c.Finish, Matched: c.Matched, Tag: TagTask, Exact: c.Exact, Server: c.Server, Arrays: c.Arrays,
	}
}

// Prefix is the prompt.
func (t *Turn) Prefix() Tokens { return t.Context.Truncate(t.PrefixLen) }

// Sampled are the ids of the reply. Do not write to them.
func (t *Turn) Sampled() []TokenID { return t.Context.From(t.PrefixLen) }
