package contexts

import (
	"cmp"
	"context"
	"errors"
	"fmt"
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
	m     *Summarize
	c     Compaction
	ws    rollout.Workspace
	env   foldEnv
	turns []*rollout.Turn
	// maxTokens limits each reply.
	maxTokens int
	// inPlace makes the prompts of a fold in place. It is nil if the conversation is retold.
	inPlace Manager
	// shortened says that the retold conversation has gaps.
	shortened bool
	// limited says that a limit has ended the fold.
	limited bool
	// stored has the names of the texts that the fold stored in the rollout's workspace.
	stored []string
}

// run plays the fold and returns its notes.
func (f *fold) run(ctx context.Context) (string, error) {
	end, err := f.askInPlace(ctx)
	if errors.Is(err, errNotInPlace) {
		end, err = f.retell(ctx)
	}
	if err != nil {
		return "", err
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

// askInPlace plays the fold at the end of the conversation, or returns [errNotInPlace].
func (f *fold) askInPlace(ctx context.Context) (rollout.State, error) {
	if !f.m.cfg.InPlace {
		return rollout.State{}, errNotInPlace
	}
	f.env = foldEnv{ToolEnv: f.m.noTools, shown: f.c.Tools}
	// The prompt cannot get new tools, so those of the workspace must be in it already.
	if savedTexts(&f.c.Rollout) != nil {
		f.env = foldEnv{ToolEnv: f.m.withStore, shown: f.c.Tools, nudge: true}
	}
	request := f.instruction(cmp.Or(f.m.written.Instruction, inPlaceInstruction))
	return playInPlace(&f.c, request, f.expectedTokens(), func(messages []rollout.Message, prompts Manager) (rollout.State, error) {
		f.inPlace = prompts
		return f.begin(ctx, messages)
	})
}

// retell plays the fold in a conversation of its own, which has that of the task as a text.
func (f *fold) retell(ctx context.Context) (rollout.State, error) {
	cfg := f.m.cfg
	f.inPlace = nil
	f.env = foldEnv{ToolEnv: f.m.noTools}
	if store, ok := f.ws.(env.Store); ok && store != nil {
		f.env = foldEnv{ToolEnv: f.m.withStore, nudge: cfg.FoldWorkspace == nil}
	}
	record, pictures := labelPictures(f.c.Messages)
	request := foldRequest{
		agent: f.c.Agent, record: summary.Transcript(record), pictures: pictures, tools: f.env.Abilities().Tools, replies: f.expectedTokens(),
		system: f.instruction(cfg.Instruction), user: func(record string) string { return strings.Replace(cfg.TranscriptTemplate, "{transcript}", record, 1) },
	}
	end, err := request.play(func(seed []rollout.Message) (rollout.State, error) { return f.begin(ctx, seed) })
	f.shortened = request.shortened
	return end, err
}

func (f *fold) hasWorkspace() bool { return f.env.ToolEnv == f.m.withStore }

// expectedTokens returns the room that the replies of the fold need.
func (f *fold) expectedTokens() int {
	if f.hasWorkspace() || f.m.cfg.StructuredSummary {
		return 2 * f.maxTokens // a call, a reminder or a repair comes before the notes
	}
	return f.maxTokens
}

// begin plays the fold from its first request.
func (f *fold) begin(ctx context.Context, request []rollout.Message) (rollout.State, error) {
	start := rollout.NewState(f.c.Rollout.Task, request, env.Episode[foldState]{}, f.ws)
	start.Branch = foldBranch(f.c.Rollout)
	return f.play(ctx, start, f.m.cfg.MaxInteractions)
}

// play runs the fold's agent for at most steps more steps and keeps the turns.
func (f *fold) play(ctx context.Context, from rollout.State, steps int) (rollout.State, error) {
	cfg := f.m.cfg
	runner, err := f.c.Agent.Derive(f.env, Derivation{
		Sampling: cfg.Sampling, MaxSteps: from.Len() + steps, MaxTokens: f.maxTokens, Context: f.inPlace, InPlace: f.inPlace != nil,
		FinalInstruction: finalNotesInstruction, Spent: f.c.Rollout.Generated(),
	})
	if err != nil {
		return rollout.State{}, fmt.Errorf("fold task %s: %w", f.c.Rollout.Task.ID, err)
	}
	end, err := runner.Run(ctx, from)
	if err != nil {
		return rollout.State{}, fmt.Errorf("fold: %w", err)
	}
	f.turns, f.limited = slices.Collect(end.Turns()), endedByLimit(end)
	if ep, ok := end.Env.(env.Episode[foldState]); ok && f.m.cfg.FoldWorkspace == nil {
		for _, name := range ep.State.Stored {
			if !slices.Contains(f.stored, name) {
				f.stored = append(f.stored, name)
			}
		}
	}
	return end, nil
}

// foldBranch returns a branch name that no other fold has. Seeds are derived from it, so
// two folds never sample with the same random numbers.
func foldBranch(s rollout.State) string {
	return fmt.Sprintf("%s/fold-%d-%d", s.Branch, s.Len(), s.Compactions)
}

// reopened returns the state of a finished fold with one more message to the model. The
// next prompt continues the same token ids.
func (f *fold) reopened(end rollout.State, ask string) rollout.State {
	last := *f.turns[len(f.turns)-1]
	transition := *last.Transition
	transition.Done, transition.Stop = false, ""
	last.Transition = &transition
	s := rollout.NewState(end.Task, end.Seed, env.Episode[foldState]{State: foldState{Final: true}}, f.ws)
	s.Branch, s.Messages = end.Branch, end.Messages.Append(rollout.User(ask))
	return s.WithTurn(f.turns[:len(f.turns)-1]...).WithTurn(&last)
}

// checkNotes checks the fold's last reply and returns its text. It accepts notes that
// were cut at the token limit, unless RequireCompleteReply is set.
func (f *fold) checkNotes(end rollout.State) summary.Verdict {
	if f.m.cfg.RequireCompleteReply {
		return summary.CheckReply(end, rollout.FinishStop)
	}
	return summary.CheckReply(end, rollout.FinishStop, rollout.FinishLength)
}

// structured parses notes in JSON and lets the model correct them once.
func (f *fold) structured(ctx context.Context, end rollout.State, text string) (string, error) {
	notes, err := summary.ParseNotes(text)
	if err == nil {
		return notes.String(), nil
	}
	f.penalise(err)
	if end, err = f.play(ctx, f.reopened(end, repairInstruction(err)), 1); err != nil {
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
		had := f.c.Rollout.Scores().Penalty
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
