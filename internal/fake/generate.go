package fake

import (
	"fmt"
	"strconv"
)

// generatePath is vLLM's route for token ids. Config.Generate chooses the form of its replies.
const (
	generatePath  = "/inference/v1/generate"
	generateIDs   = "ids"
	generateNames = "names"
)

// appendGenerated appends the body of a reply of generatePath.
func (s *Server) appendGenerated(b []byte, a *answer) []byte {
	s.addTops(a)
	b = appendString(append(b, `{"request_id":`...), a.req.name())
	b = appendString(append(b, `,"model":`...), a.model)
	b = a.appendUsage(append(b, `,"created":1700000000,"usage":`...))
	b = a.appendPrompt(append(b, `,"prompt_token_ids":`...))
	if a.req.PromptLogprobs >= 0 {
		b = a.appendPromptLogprobs(append(b, `,"prompt_logprobs":`...))
	}
	b = a.appendFinish(append(b, `,"choices":[{"index":0,"finish_reason":`...))
	b = s.appendVLLMArrays(appendIDs(append(b, `,"token_ids":`...), a.reply.Tokens, false), a)
	before := `{"token":"token_id:`
	between := `","logprob":`
	after := `,"bytes":null`
	if s.config.Generate == generateIDs {
		before = `{"token_id":`
		between = `,"logprob":`
		after = `,"rank":1`
		version := "default"
		if name := s.weights.Load(); name != nil {
			version = *name
		}
		b = append(b, `,"weight_versions":[`...)
		if n := len(a.reply.Tokens); n > 0 {
			b = fmt.Appendf(appendString(append(b, `{"version":`...), version), `,"start":0,"end":%d}`, n)
		}
		b = append(b, ']')
	}
	if a.noLogprobs {
		return append(b, `,"logprobs":null}]}`...)
	}
	b = append(b, `,"logprobs":{"content":[`...)
	other := "}," + before + "%d" + between + "%v" + after
	a.entries(func(e entry) {
		from := len(b)
		b = strconv.AppendInt(append(b, before...), int64(e.id), 10)
		b = append(a.appendValue(append(b, between...), e), after...)
		sampled := b[from:]
		b = append(append(b, `,"top_logprobs":[`...), sampled...)
		b = append(a.appendOthers(b, e.index, other), `}]},`...)
	})
	return append(withoutComma(b), `]}}]}`...)
}

// name returns the name of a request in an abort.
func (r *Request) name() string {
	if r.generate {
		return "generate-tokens-" + r.RequestID
	}
	return "cmpl-" + r.RequestID + "-0"
}
