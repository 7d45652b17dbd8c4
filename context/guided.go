package contexts

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"focus/rollout"
)

// This file has the notes of [SummarizeConfig].Guided. Their texts and their place in the conversation come from the
// trials in bench/folds, so repeat those trials after a change.

const (
	guidedRequest = "Write the notes that will replace the results above. Copy every name, address, id and number that the rest of the task needs."
	guidedBegin   = "The results so far were:\n1."
	guidedSystem  = "You write notes about a conversation."
)

// checkGuided returns an error for each option that cannot be combined with guided notes.
func (c SummarizeConfig) checkGuided() error {
	if !c.Guided {
		return nil
	}
	var errs []error
	if c.StructuredSummary {
		errs = append(errs, errors.New("structured_summary: `guided` gives the notes another beginning. Remove one of the two keys"))
	}
	if c.FoldWorkspace != nil {
		errs = append(errs, errors.New("fold_workspace: a fold with `guided` runs no tools. Remove one of the two keys"))
	}
	if c.MemoryRole == rollout.RoleAssistant {
		errs = append(errs, errors.New("memory_role: `guided` chooses the role of the notes. Remove one of the two keys"))
	}
	return errors.Join(errs...)
}

// askGuided asks for guided notes at the end of the conversation. If they have no room there, it asks in a conversation
// of its own, with a transcript.
func (f *fold) askGuided(ctx context.Context) (rollout.State, error) {
	// Only a policy with token ids gets a prefill for the notes. A chat API cannot continue given words, so it gets
	// only the request.
	if can := f.c.Agent.Abilities(); can.ExactTokens && can.Encode != nil {
		f.question = Question{Begin: guidedBegin, BeginsAnswer: true}
	}
	builtIn := guidedRequest
	if f.m.cfg.SummaryTargetTokens > 0 {
		builtIn += "{limit}"
	}
	request := f.instruction(cmp.Or(f.m.written.Instruction, builtIn))
	fresh := f.inquiry
	end, err := f.askInPlace(ctx, request, f.expectedTokens())
	if !errors.Is(err, errNotInPlace) {
		return end, err
	}
	f.inquiry = fresh
	return f.askRetold(ctx, guidedSystem, "\n\n"+request)
}

// guidedMemory returns the messages that show guided notes, between the task's first messages and the kept turns.
// asUser has the notes as a user message and the open request, which is the fallback.
func (m *Summarize) guidedMemory(c *Compaction, notes string, asUser []rollout.Message, firstKept int) []rollout.Message {
	// The notes are shown as the result of the last folded tool call. A small model takes a user message for a new
	// task, and repeats its first call. After a tool result it goes on.
	if call, ok := c.callAnsweredBefore(firstKept); ok {
		reply := rollout.Message{Role: rollout.RoleAssistant, ToolCalls: []rollout.ToolCall{call}, Summary: true}
		result := rollout.ToolResult(call, notes)
		result.Summary = true
		memory := append(c.requestBefore(firstKept), reply, result)
		// The call is repeated only if it is short. Its arguments can hold a whole file, which the fold must drop.
		if messageTokens(c.Agent)(reply) <= m.maxNotesTokens(c.Agent) && c.leavesRoom(memory, firstKept, 0) {
			return memory
		}
	}
	return asUser
}

// callAnsweredBefore returns the last tool call of the reply whose results end just before a position in
// the conversation.
func (c *Compaction) callAnsweredBefore(end int) (rollout.ToolCall, bool) {
	for _, m := range slices.Backward(c.Messages[c.SeedLen():end]) {
		if n := len(m.ToolCalls); n > 0 {
			return m.ToolCalls[n-1], true
		}
		if m.Role != rollout.RoleTool {
			break
		}
	}
	return rollout.ToolCall{}, false
}
