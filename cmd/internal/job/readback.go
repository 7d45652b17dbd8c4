package job

import (
	"context"
	"slices"

	"focus/internal/batch/wiring"
	"focus/internal/fault/notice"
	"focus/internal/turn/template"
	"focus/parser"
	"focus/policy"
	"focus/rollout"
)

// readBack checks that the chat template and the parser of a source fit each other.
func (ck sourceChecker) readBack(ctx context.Context, s *Source) {
	p, err := s.model.of(s.first)
	if err != nil {
		return // the player reports it
	}
	wiring.ReadBack{
		Policy: p, Agent: s.agent, Player: s.Player, Task: s.first, ToolsVary: s.Env.Abilities().ToolsVary,
		HasBuiltInParser: s.Plan.Config.hasBuiltInParser(), HasProgram: s.Plan.hasProgram(), HasOneReply: s.hasOneReply,
		Warnings: ck.plan.Warnings, SkipsTrial: ck.plan.Config.Warnings.Ignores(notice.TemplateFails),
	}.Run(ctx)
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
