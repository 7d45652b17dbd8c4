package contexts

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"focus/context/internal/summary"
	"focus/env"
	"focus/rollout"
)

// malformedPenalty is subtracted from the return for each malformed structured reply.
const malformedPenalty = 0.1

// fold is one compaction by [Summarize].
type fold struct {
	inquiry
	m     *Summarize
	turns []*rollout.Turn
	// firstKept is the position of the first message that stays. It can move back if the retold conversation has gaps.
	firstKept int
	// shortened says that the retold conversation has gaps.
	shortened bool
	// limited says that a limit has ended the fold.
	limited bool
	// stored has the names of the texts that the fold stored in the rollout's workspace.
	stored []string
}

// run plays the fold and returns its notes.
func (f *fold) run(ctx context.Context) (string, error) {
	record, err := f.beginNotes(ctx)
	if err != nil {
		return "", err
	}
	defer func() { record(f.turns) }()
	end, err := f.askForNotes(ctx)
	if err != nil {
		return "", err
	}
	if ep, ok := end.Env.(env.Episode[foldState]); ok && f.m.cfg.FoldWorkspace == nil {
		f.stored = ep.State.Stored
	}
	notes := f.checkNotes(end)
	if notes.Reason != "" {
		return "", f.incomplete(notes.Why())
	}
	if !f.m.cfg.StructuredSummary {
		return notes.Text, nil
	}
	return f.structured(ctx, end, notes.Text)
}

// askForNotes plays the fold in place if it may and can. Otherwise its request has the conversation as a text.
func (f *fold) askForNotes(ctx context.Context) (rollout.State, error) {
	cfg := f.m.cfg
	if cfg.Guided {
		return f.askGuided(ctx)
	}
	fresh := f.inquiry
	if cfg.InPlace {
		// The prompt cannot get new tools, so those of the workspace must be in it already.
		if savedTexts(&f.c.Rollout) != nil {
			f.env = foldEnv{ToolEnv: f.m.withStore, nudge: true}
		}
		end, err := f.askInPlace(ctx, f.instruction(cmp.Or(f.m.written.Instruction, inPlaceInstruction)), f.expectedTokens())
		if !errors.Is(err, errNotInPlace) {
			return end, err
		}
	}
	f.inquiry = fresh
	if _, ok := f.workspace.(env.Store); ok {
		f.env = foldEnv{ToolEnv: f.m.withStore, nudge: cfg.FoldWorkspace == nil}
	}
	return f.askRetold(ctx, f.instruction(cfg.Instruction), "")
}

// askRetold plays the fold in a conversation of its own. The user's message has the record, and then the closing text.
func (f *fold) askRetold(ctx context.Context, system, closing string) (rollout.State, error) {
	record, pictures := labelPictures(f.c.Messages)
	request := &foldRequest{
		agent: f.c.Agent, record: summary.Transcript(record), pictures: pictures, tools: f.env.Abilities().Tools, replies: f.expectedTokens(),
		system: system,
		user: func(record string) string {
			return strings.Replace(f.m.cfg.TranscriptTemplate, "{transcript}", record, 1) + closing
		},
		findStaying: func() (parts, pictures int) {
			f.firstKept = f.staysAfterGaps()
			return len(record) - f.firstKept, picturesFrom(f.c.Messages, f.firstKept)
		},
	}
	end, err := f.retell(ctx, request)
	f.shortened = request.shortened
	return end, err
}

// staysAfterGaps returns the position from which the messages are sure to stay if the request is shortened. The unread
// ones belong to them only if they have room beside the longest notes: a result that was cut first, and is then
// replaced, would be lost.
func (f *fold) staysAfterGaps() int {
	c := f.c
	unread := c.unreadFrom()
	if unread >= f.firstKept || c.MaxPrompt == 0 {
		return f.firstKept
	}
	withoutNotes := f.m.memory(f.m.annotated(f.question.Begin, nil, c.State))
	if c.leavesRoom(append(withoutNotes, c.requestBefore(unread)...), unread, f.maxTokens) {
		return unread
	}
	return f.firstKept
}

func (f *fold) hasWorkspace() bool { return f.env.ToolEnv == f.m.withStore }

// expectedTokens returns the room that the replies of the fold need.
func (f *fold) expectedTokens() int {
	if f.hasWorkspace() || f.m.cfg.StructuredSummary {
		return 2 * f.maxTokens // a call, a reminder or a repair comes before the notes
	}
	return len(f.question.Begin) + f.maxTokens // an id has at least one byte
}

// checkNotes keeps the turns of the fold, and returns the text of its last reply. It accepts notes that
// were cut at the token limit, unless RequireCompleteReply is set.
func (f *fold) checkNotes(end rollout.State) summary.Verdict {
	f.turns = slices.Collect(end.Turns())
	f.limited = endedByLimit(end)
	accepted := []rollout.Finish{rollout.FinishStop}
	if !f.m.cfg.RequireCompleteReply {
		accepted = append(accepted, rollout.FinishLength)
	}
	notes := summary.CheckReply(end, accepted...)
	if f.m.cfg.Guided && notes.Text == guidedBegin {
		return summary.Verdict{Reason: summary.Empty} // the model has added nothing to the given words
	}
	return notes
}

// structured parses notes in JSON and lets the model correct them once.
func (f *fold) structured(ctx context.Context, end rollout.State, text string) (string, error) {
	notes, err := summary.ParseNotes(text)
	if err == nil {
		return notes.String(), nil
	}
	f.penalise(err)
	f.turns[len(f.turns)-1].Transition = nil // it would end the fold before the repair
	f.steps = 0
	end, err = f.ask(ctx, append(end.Messages.AppendTo(nil), rollout.User(repairInstruction(err))), f.turns...)
	if err != nil {
		return "", err
	}
	repaired := f.checkNotes(end)
	if repaired.Reason != "" {
		return "", f.incomplete(repaired.Why())
	}
	if notes, err = summary.ParseNotes(repaired.Text); err != nil {
		f.penalise(err)
		return "", f.incomplete(malformed(err))
	}
	return notes.String(), nil
}

// penalise records a penalty for malformed notes on the last turn. PenaltyCap limits the
// sum of these penalties in one rollout.
func (f *fold) penalise(issue error) {
	penalty := malformedPenalty
	if limit := f.m.cfg.PenaltyCap; limit != nil {
		had := f.c.Rollout.Scores().Penalty + f.c.Asked.penalty()
		for _, t := range f.turns {
			had += t.Penalty
		}
		penalty = max(0, min(penalty, *limit+had))
	}
	mark(f.turns, malformed(issue), -penalty)
}

func malformed(issue error) string {
	return summary.Verdict{Reason: summary.Malformed, Detail: issue.Error()}.Why()
}

// incomplete returns the error for a fold without usable notes.
func (f *fold) incomplete(why string) error {
	mark(f.turns, why, 0)
	return &IncompleteError{Turns: f.turns, Reasons: []string{why}, Truncated: f.limited}
}

// mark records an issue and a penalty on the last turn. Recorded turns must not change,
// so mark replaces the turn by a copy.
func mark(turns []*rollout.Turn, issue string, penalty float64) {
	if n := len(turns); n > 0 {
		t := *turns[n-1]
		t.Issue, t.Penalty = issue, t.Penalty+penalty
		turns[n-1] = &t
	}
}

// errNoStore means a bug in this package: the tools are offered only with an [env.Store].
var errNoStore = errors.New("fold: the workspace cannot store texts")
