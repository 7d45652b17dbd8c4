package job

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"focus/agent"
	"focus/cmd/internal/job/trial"
	"focus/cmd/internal/program/readback"
	contexts "focus/context"
	"focus/internal/fault/notice"
	"focus/internal/turn/template"
	"focus/parser"
	"focus/policy"
	"focus/policy/render"
	"focus/rollout"
)

// readBack gives a warning that stops the job if the parser of a source misreads a plain answer that is written as the
// chat template would write it. If answers are read well, it goes on to whole conversations.
func (ck sourceChecker) readBack(ctx context.Context, s *Source) {
	m, ok := s.replyReader()
	if !ok {
		return
	}
	bad := m.Check()
	if bad == nil {
		ck.tryTemplate(ctx, s, m)
		return
	}
	// A user's parser may take only a part of a reply on purpose, such as what stands between <answer> tags.
	if !s.Plan.Config.hasBuiltInParser() && !strings.Contains(bad.Got, readback.Answer) {
		return
	}
	text := fmt.Sprintf("the parser does not fit the chat template: %s, so a right answer may get 0. %s. "+
		"If your model does not write these markers, write `warnings: {answer-misread: ignore}`", bad, m.Advice(bad))
	ck.plan.Warnings.WarnAbout(notice.AnswerMisread, bad.Got, text)
}

// tryTemplate gives a warning that stops the job if one of the conversations of focus doctor fails with the chat template, as the source uses it.
func (ck sourceChecker) tryTemplate(ctx context.Context, s *Source, m readback.Model) {
	chat, isLocal := m.Can.Template.(*render.Chat)
	// A user's parser may read replies in another form than the chat template shows.
	if !isLocal || !s.Plan.Config.hasBuiltInParser() || ck.plan.Config.Warnings.Ignores(notice.TemplateFails) {
		return
	}
	if len(m.Tools) == 0 && s.hasOneReply() && !contexts.Manages(s.agent.Context) {
		return // the template never shows a reply of the model, and the only one is read well
	}
	// A program sends its tools later. Only `tools: text` says that it has some.
	if s.Plan.hasProgram() && chat.DescribesCalls() {
		m.Tools = []rollout.ToolSchema{policy.LookUp}
		withTools, err := m.With(s.agent.Parser)
		if err != nil {
			return // the player reports it
		}
		m = withTools
	}
	if problem := trial.Check(ctx, chat, m.Parser, m.Tools); problem != "" && ctx.Err() == nil {
		text := fmt.Sprintf("the chat template fails a test of `focus doctor`, so prompts or rewards may be wrong: %.400s%s. "+
			"`focus doctor MODEL` tries other settings. If your job has no such conversation, write `warnings: {template-fails: ignore}`", problem, m.UnusedResponseTemplate())
		ck.plan.Warnings.WarnAbout(notice.TemplateFails, problem, text)
	}
}

// replyReader returns what [sourceChecker.readBack] checks: the policy as it renders the first task, with the parser of
// its replies. ok is false if there is nothing to check. Errors in choosing a parser are left to the player, which
// reports them.
func (s *Source) replyReader() (m readback.Model, ok bool) {
	given := s.agent.Parser
	if given != nil && slices.Contains(given.Abilities().Kinds, rollout.ActionTokenChunk) {
		if !agent.SegmentsAreSteps(s.agent.Context, given) {
			return m, false // this parser is meant to keep the raw text
		}
		given = nil // the loop joins the segments, and reads them with the parser that fits
	}
	p, err := s.model.of(s.first)
	if err != nil {
		return m, false
	}
	m = readback.Model{Can: p.Abilities(), Stop: s.agent.Stop}
	if tools := s.Player.Abilities().Tools; tools != nil {
		m.Tools = tools(s.first)
	}
	if len(m.Tools) == 0 && s.Env.Abilities().ToolsVary {
		m.Tools = []rollout.ToolSchema{policy.LookUp}
	}
	m, err = m.With(given)
	return m, err == nil
}

// hasBuiltInParser reports whether the job's parser comes with focus, and is meant to return only the answer.
func (c Config) hasBuiltInParser() bool {
	kind := c.Parser.Or("parser", autoParser).Kind
	_, isDialect := parser.Named(kind)
	return kind == autoParser || isDialect && kind != "token_chunk"
}

// unusedResponseTemplate returns a warning if the job supplies a response template that none of its sources reads.
func (ss Sources) unusedResponseTemplate(can policy.Abilities) string {
	declares, ok := can.Template.(template.Declares)
	if !ok {
		return ""
	}
	_, supplied := declares.ResponseTemplate()
	reads := func(s *Source) bool {
		// The agent loop joins the segments of a reply, and reads them with the parser that fits the chat template.
		return parser.Unnamed(s.agent.Parser) || slices.Contains(s.agent.Parser.Abilities().Kinds, rollout.ActionTokenChunk)
	}
	if !supplied || slices.ContainsFunc(ss, reads) {
		return ""
	}
	return "policy.response_template has no effect, because the job names a parser: remove one of the two"
}
