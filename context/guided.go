package contexts

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"focus/rollout"
)

// This file has what [SummarizeConfig].Guided changes. Its texts and the place of its notes come from the trials in
// bench/folds, so repeat those after a change.

const (
	guidedRequest = "Write the notes that will replace the results above. Copy every name, address, id and number that the rest of the task needs."
	guidedBegin   = "The results so far were:\n1."
	guidedSystem  = "You write notes about a conversation."
)

// checkGuided reports the options that ask for another form of notes.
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

// askGuided asks for the notes after the conversation, or after its record if they have no room there.
func (f *fold) askGuided(ctx context.Context) (rollout.State, error) {
	// A chat API cannot go on from given words, so it gets only the request.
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

// guidedMemory returns the messages between the seed and the kept turns. asUser has the notes as a message of the user.
func (m *Summarize) guidedMemory(c *Compaction, notes string, asUser []rollout.Message, firstKept int) []rollout.Message {
	// The notes tell results, so they may lack what the user has asked since the task began.
	var request []rollout.Message
	if at := c.latestRequest(); c.hasTaskTools() && c.SeedLen() <= at && at < firstKept {
		request = c.Messages[at : at+1]
	}
	// A small model takes a message of the user for a new task, and repeats its first call. After a result it goes on.
	if call, ok := c.callAnsweredBefore(firstKept); ok {
		reply := rollout.Message{Role: rollout.RoleAssistant, ToolCalls: []rollout.ToolCall{call}, Summary: true}
		result := rollout.ToolResult(call, notes)
		result.Summary = true
		memory := append(slices.Clone(request), reply, result)
		// A call can hold a whole file, which the fold must drop.
		if messageTokens(c.Agent)(reply) <= m.MaxNotesTokens(c.Agent) && c.leavesRoom(memory, firstKept, 0) {
			return memory
		}
	}
	if memory := slices.Concat(asUser, request); c.leavesRoom(memory, firstKept, 0) {
		return memory
	}
	return asUser
}

// callAnsweredBefore returns the last call of the reply whose results end at a position.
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
