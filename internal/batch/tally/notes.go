package tally

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"focus/internal/batch/foldcheck"
	"focus/rollout"
)

// CallInFold is the mistake of a reply that calls a tool when it should write notes.
const CallInFold = "call_in_fold"

// Notes counts the folds for which the policy has written notes, also those that have ended their rollout. A fold
// that branches share counts once.
type Notes struct {
	Count  int                     `json:"count"`
	Faults map[foldcheck.Fault]int `json:"bad,omitempty"`
	// Rollouts counts those with bad notes.
	Rollouts int `json:"rollouts_with_bad,omitempty"`
	// Discarded counts the bad notes that could not be used, and after which the rollout went on.
	Discarded int `json:"discarded,omitempty"`
	// LostTask counts the rollouts in which a context manager has removed the task.
	LostTask int `json:"lost_task,omitempty"`
}

func (n *Notes) add(o Notes) {
	n.Count += o.Count
	n.Rollouts += o.Rollouts
	n.Discarded += o.Discarded
	n.LostTask += o.LostTask
	sum(&n.Faults, o.Faults)
}

// Bad returns the number of folds with a fault.
func (n Notes) Bad() (bad int) {
	for _, count := range n.Faults {
		bad += count
	}
	return bad
}

// BadText gives their share and their faults.
func (n Notes) BadText() string {
	var faults []string
	for _, fault := range slices.Sorted(maps.Keys(n.Faults)) {
		faults = append(faults, fmt.Sprintf("%s %d", fault, n.Faults[fault]))
	}
	return fmt.Sprintf("%d of %d folds have bad notes (%s)", n.Bad(), n.Count, strings.Join(faults, ", "))
}

// Notes counts the notes of a rollout that has ended, and the calls that its folds have refused.
func (c *Counters) Notes(ctx context.Context, s *rollout.State, decode foldcheck.Decode, tools []rollout.ToolSchema) {
	found := foldcheck.Of(s, decode, tools)
	lostTask := foldcheck.LostTask(s)
	c.mu.Lock()
	defer c.mu.Unlock()
	if lostTask {
		c.t.Notes.LostTask++
	}
	for _, t := range found.RefusedCalls {
		count(&c.refusedCalls, t, 1)
		if c.refusedCalls[t] == 1 {
			count(&c.t.Visible, CallInFold, 1)
		}
	}
	for _, n := range found.Notes {
		c.countNotes(ctx, &s.Task, n)
	}
	if slices.ContainsFunc(found.Notes, func(n foldcheck.Notes) bool { return n.Fault != "" }) {
		c.t.Notes.Rollouts++
	}
}

func (c *Counters) countNotes(ctx context.Context, task *rollout.Task, n foldcheck.Notes) {
	count(&c.notes, n.Turn, 1)
	if c.notes[n.Turn] > 1 {
		return
	}
	c.t.Notes.Count++
	if n.Fault == "" {
		return
	}
	count(&c.t.Notes.Faults, n.Fault, 1)
	if n.Discarded {
		c.t.Notes.Discarded++
	}
	if c.t.FirstBadNotes != "" {
		return
	}
	c.t.FirstBadNotes = fmt.Sprintf("in task %q: %s", task.ID, shortened(ctx, n.Text))
	if n.Fault == foldcheck.Rejected && n.Turn.Issue != "" {
		c.t.FirstBadNotes += ", rejected with " + shortened(ctx, n.Turn.Issue)
	}
}

// isEmptyReply reports whether the model has ended a reply to the task without a text or a call.
func isEmptyReply(t *rollout.Turn) bool {
	if t.Tag != rollout.TagTask || t.Reply == nil || t.Finish != rollout.FinishStop || len(t.Attempts) > 0 || t.LeavesReplyOpen() {
		return false
	}
	reply := t.Reply.Whole()
	return len(reply.ToolCalls) == 0 && strings.TrimSpace(reply.Content) == ""
}
