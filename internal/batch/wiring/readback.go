package wiring

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"focus/agent"
	contexts "focus/context"
	"focus/internal/batch/engine"
	"focus/internal/batch/readback"
	"focus/internal/batch/trial"
	"focus/internal/fault/notice"
	"focus/policy"
	"focus/policy/render"
	"focus/rollout"
)

// ReadBack checks that the chat template and the parser of a source fit each other. It asks no server.
type ReadBack struct {
	// Policy renders Task, which is the first task of the source.
	Policy policy.Policy
	Task   rollout.Task
	Agent  agent.Config
	Player engine.Player
	// ToolsVary is the ability of the environment, and HasProgram says that a user's program plays the rollouts.
	ToolsVary, HasProgram bool
	// HasBuiltInParser says that the parser comes with focus, and is meant to return only the answer.
	HasBuiltInParser bool
	// HasOneReply reports whether each rollout is known to end with its first reply.
	HasOneReply func() bool
	Warnings    *notice.Channel
	// SkipsTrial says that the job ignores the warning template-fails.
	SkipsTrial bool
}

// Run gives a warning that stops the job if the parser of a source misreads a plain answer that is written as the
// chat template would write it. If answers are read well, it goes on to whole conversations.
func (r ReadBack) Run(ctx context.Context) {
	m, ok := r.replyReader()
	if !ok {
		return
	}
	bad := m.Check()
	if bad == nil {
		r.tryTemplate(ctx, m)
		return
	}
	// A user's parser may take only a part of a reply on purpose, such as what stands between <answer> tags.
	if !r.HasBuiltInParser && !strings.Contains(bad.Got, readback.Answer) {
		return
	}
	text := fmt.Sprintf("the parser does not fit the chat template: %s, so a right answer may get 0. %s. "+
		"If your model does not write these markers, write `warnings: {answer-misread: ignore}`", bad, m.Advice(bad))
	r.Warnings.WarnAbout(notice.AnswerMisread, bad.Got, text)
}

// tryTemplate gives a warning that stops the job if one of the conversations of focus doctor fails with the chat template, as the source uses it.
func (r ReadBack) tryTemplate(ctx context.Context, m readback.Model) {
	chat, isLocal := m.Can.Template.(*render.Chat)
	// A user's parser may read replies in another form than the chat template shows.
	if !isLocal || !r.HasBuiltInParser || r.SkipsTrial {
		return
	}
	if len(m.Tools) == 0 && r.HasOneReply() && !contexts.Manages(r.Agent.Context) {
		return // the template never shows a reply of the model, and the only one is read well
	}
	// A program sends its tools later. Only `tools: text` says that it has some.
	if r.HasProgram && chat.DescribesCalls() {
		m.Tools = []rollout.ToolSchema{policy.LookUp}
		withTools, err := m.With(r.Agent.Parser)
		if err != nil {
			return // the player reports it
		}
		m = withTools
	}
	if problem := trial.Check(ctx, chat, m.Parser, m.Tools); problem != "" && ctx.Err() == nil {
		text := fmt.Sprintf("the chat template fails a test of `focus doctor`, so prompts or rewards may be wrong: %.400s%s. "+
			"`focus doctor MODEL` tries other settings. If your job has no such conversation, write `warnings: {template-fails: ignore}`", problem, m.UnusedResponseTemplate())
		r.Warnings.WarnAbout(notice.TemplateFails, problem, text)
	}
}

// replyReader returns what [ReadBack.Run] checks: the policy as it renders the first task, with the parser of
// its replies. ok is false if there is nothing to check. Errors in choosing a parser are left to the player, which
// reports them.
func (r ReadBack) replyReader() (m readback.Model, ok bool) {
	given := r.Agent.Parser
	if given != nil && slices.Contains(given.Abilities().Kinds, rollout.ActionTokenChunk) {
		if !agent.SegmentsAreSteps(r.Agent.Context, given) {
			return m, false // this parser is meant to keep the raw text
		}
		given = nil // the loop joins the segments, and reads them with the parser that fits
	}
	m = readback.Model{Can: r.Policy.Abilities(), Stop: r.Agent.Stop}
	if tools := r.Player.Abilities().Tools; tools != nil {
		m.Tools = tools(r.Task)
	}
	if len(m.Tools) == 0 && r.ToolsVary {
		m.Tools = []rollout.ToolSchema{policy.LookUp}
	}
	m, err := m.With(given)
	return m, err == nil
}
