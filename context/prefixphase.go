package contexts

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"focus/context/internal/summary"
	"focus/rollout"
)

// Phase is a step of a compaction by [PrefixSummary].
type Phase string

const (
	// PhaseSelect chooses the messages that stay and calls the hooks.
	PhaseSelect Phase = "select"
	// PhaseSummarize asks the model for the summary.
	PhaseSummarize Phase = "summarize"
)

// PrefixCheckpoint is the state of a compaction before one of its phases. It can be
// stored as JSON, and [PrefixSummary.Resume] continues from it.
type PrefixCheckpoint struct {
	Phase  Phase  `json:"phase"`
	Reason Reason `json:"reason"`
	// MaxTokens is the maximum number of tokens of the summary.
	MaxTokens int `json:"max_tokens,omitempty"`
	// Tail is how many messages the conversation had when FirstKept was chosen.
	Tail int `json:"tail,omitempty"`
	// FirstKept is the position of the first message that is kept.
	FirstKept int `json:"first_kept,omitempty"`
}

// summaryFailures has the error text for each reason why a summary cannot be used. The
// part before the colon is recorded in the turn.
var summaryFailures = map[summary.Reason]string{
	summary.NoTurn:        "no_turn: the summary was never started",
	summary.Early:         "no_turn: the summary was never started",
	summary.Aborted:       "model_error: the server stopped before the summary was complete",
	summary.Cut:           "token_limit: the summary reached its token limit and is incomplete",
	summary.ToolCall:      "tool_call: the summary tried to call a tool",
	summary.Unreadable:    "tool_call: the summary tried to call a tool",
	summary.Empty:         "no_text: the summary has no text",
	summary.OpenReasoning: "no_text: the summary has no text",
}

// Resume continues a compaction from a checkpoint of the same conversation. If the
// request for the summary fails, the compaction ends with its error, after the retries of
// [PrefixSummaryConfig.Retry].
func (m *PrefixSummary) Resume(ctx context.Context, c Compaction, at PrefixCheckpoint) (Result, error) {
	at, ofHook, err := m.prepare(ctx, c, at)
	if err != nil {
		return Result{}, err
	}
	return m.complete(ctx, c, at, ofHook)
}

// prepare does all that comes before the request for the summary. The result is nil unless a hook has given the summary.
func (m *PrefixSummary) prepare(ctx context.Context, c Compaction, at PrefixCheckpoint) (PrefixCheckpoint, *Result, error) {
	switch at.Phase {
	case PhaseSelect:
		if err := m.callOnPhase(ctx, c, at); err != nil {
			return at, nil, err
		}
		next, ofHook, err := m.selectKept(ctx, c, at)
		if err != nil || ofHook != nil {
			return next, ofHook, err
		}
		at = next
	case PhaseSummarize:
		if at.Tail != len(c.Messages) || at.FirstKept < c.SeedLen() || at.FirstKept > at.Tail {
			return at, nil, fmt.Errorf("resume the compaction of task %s: the checkpoint has %d messages and keeps those from %d on, but the conversation has %d messages", c.Rollout.Task.ID, at.Tail, at.FirstKept, len(c.Messages))
		}
	default:
		return at, nil, fmt.Errorf("compaction of task %s: unknown phase %q", c.Rollout.Task.ID, at.Phase)
	}
	return at, nil, m.callOnPhase(ctx, c, at)
}

// complete ends the compaction that prepare has begun.
func (m *PrefixSummary) complete(ctx context.Context, c Compaction, at PrefixCheckpoint, ofHook *Result) (Result, error) {
	if ofHook != nil {
		// The state of a hook's result is that from which a plan was made, and the environment has moved on since.
		res := *ofHook
		res.State = c.State
		return res, nil
	}
	return m.cfg.Retry.do(ctx, func() (Result, error) { return m.summarize(ctx, c, at) })
}

func (m *PrefixSummary) callOnPhase(ctx context.Context, c Compaction, at PrefixCheckpoint) error {
	if m.cfg.OnPhase == nil {
		return nil
	}
	if err := m.cfg.OnPhase(ctx, c.Rollout, at); err != nil {
		return fmt.Errorf("record phase %s of the compaction of task %s: %w", at.Phase, c.Rollout.Task.ID, err)
	}
	return nil
}

// selectKept chooses the messages that stay and calls the hooks.
func (m *PrefixSummary) selectKept(ctx context.Context, c Compaction, at PrefixCheckpoint) (PrefixCheckpoint, *Result, error) {
	view := summary.ViewOf(c.Seed, c.Messages, c.Rollout.ContextVersion)
	cut, ok := m.selectCut(&c, view)
	if !ok {
		return at, nil, ErrDeclined
	}
	at.FirstKept, at.Tail = c.SeedLen()+cut, len(c.Messages)
	asked := PrefixCompaction{
		Reason: at.Reason, Messages: summary.Summarized(view, cut), Kept: slices.Clone(c.Messages[at.FirstKept:]),
		FirstKept: at.FirstKept, Instructions: m.instructionsFor(&c),
	}
	var decision PrefixDecision
	for _, hook := range m.cfg.BeforeCompact {
		d, err := hook(ctx, asked)
		if err != nil {
			return at, nil, fmt.Errorf("hook before the compaction of task %s: %w", c.Rollout.Task.ID, err)
		}
		if decision == (PrefixDecision{}) {
			decision = d
		}
	}
	switch {
	case decision.Decline:
		return at, nil, ErrDeclined
	case decision.Summary != nil:
		res := m.withSummary(c, at.FirstKept, *decision.Summary, nil)
		return at, &res, nil
	}
	at.Phase = PhaseSummarize
	at.MaxTokens = m.maxNotesTokens(c.Agent)
	return at, nil, nil
}

// selectCut returns the first entry that stays, and false if there is nothing to summarise. Fewer tokens than
// KeepRecentTokens stay if they would leave no room for the summary and a reply.
func (m *PrefixSummary) selectCut(c *Compaction, view summary.View) (int, bool) {
	cut, ok := summary.SelectCut(view, m.configFor(c.Agent).KeepRecentTokens, messageTokens(c.Agent))
	if !ok && c.Forced {
		return len(c.Messages) - c.SeedLen(), true // all of it is recent, but the user wants to see a summary
	}
	if !ok && c.Reason != ReasonOverflow || !c.fitsWindow(nil, len(c.Messages)) {
		return cut, ok
	}
	from := c.SeedLen() + cut
	for unread := c.unreadFrom(); from < unread && !c.leavesRoom(c.requestBefore(from), from, m.maxNotesTokens(c.Agent)); {
		from = c.cutFrom(from + 1)
	}
	// The request shows only a part of a long result. So unread ones stay if they can.
	if !c.fitsWindow(c.requestBefore(from), from) {
		from = len(c.Messages)
	}
	// An earlier summary and the open request would stay, so they alone are nothing to summarise.
	return from - c.SeedLen(), len(c.pinnedBefore(from)) < from-c.SeedLen()
}

// askForSummary asks in place if it may and can, and else in a conversation of its own.
func (m *PrefixSummary) askForSummary(ctx context.Context, q *inquiry, at PrefixCheckpoint) (rollout.State, error) {
	c := q.c
	if m.cfg.InPlace {
		// The prompt still offers the tools of the task. So a model that calls one is asked once more.
		twice := *q
		twice.steps = 1
		end, err := twice.askInPlace(ctx, summary.InPlacePrompt(m.instructionsFor(c)), at.MaxTokens)
		if !errors.Is(err, errNotInPlace) {
			return end, err
		}
	}
	view := summary.ViewOf(c.Seed, c.Messages, c.Rollout.ContextVersion)
	return q.retell(ctx, m.request(c, summary.Summarized(view, at.FirstKept-c.SeedLen()), at.MaxTokens))
}

// summarize asks the model for the summary.
func (m *PrefixSummary) summarize(ctx context.Context, c Compaction, at PrefixCheckpoint) (Result, error) {
	q := &inquiry{c: &c, env: foldEnv{ToolEnv: foldTools()}, sampling: m.cfg.Sampling, maxTokens: at.MaxTokens}
	q.stretch = stretchOfNotes(max(m.cfg.MaxReplyTokens, m.cfg.ReserveTokens))
	record, err := q.beginNotes(ctx)
	if err != nil {
		return Result{}, err
	}
	var turns []*rollout.Turn
	defer func() { record(turns) }()
	end, err := m.askForSummary(ctx, q, at)
	if err != nil {
		return Result{}, fmt.Errorf("summarise task %s: %w", c.Rollout.Task.ID, err)
	}
	turns = slices.Collect(end.Turns())
	reply := summary.CheckReply(end, rollout.FinishStop)
	if reply.Reason != "" {
		why := summaryFailures[reply.Reason]
		issue, _, _ := strings.Cut(why, ":")
		mark(turns, issue, 0)
		return Result{}, &IncompleteError{Turns: turns, Reasons: []string{why}, Truncated: endedByLimit(end)}
	}
	return m.withSummary(c, at.FirstKept, reply.Text, turns), nil
}
