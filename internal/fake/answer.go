package fake

import (
	"encoding/json"
	"strconv"

	"focus/rollout"
)

// answer is a completion that will be written: the reply of the script, changed
// by a fault.
type answer struct {
	model        string
	req          *Request
	reply        Reply
	finish       string
	prompt       []rollout.TokenID
	raw          []byte // prompt as JSON; nil means that it is written from prompt
	noIDs        bool
	noLogprobs   bool
	zeroLogprobs bool
	completion   int    // number of sampled ids in usage
	lastLogprob  string // replaces the last logprob if not empty
	extraLogprob int    // how many more logprobs than ids
	// tops has, for each sampled id, that id and then its alternatives. It is nil unless they were asked for.
	tops [][]entry

	memo     float32
	memoText []byte
	lists    *lists
}

// honest fills a with the correct answer.
func (a *answer) honest(model string, r *Request) {
	a.model, a.req, a.finish = model, r, string(a.reply.Finish)
	a.prompt, a.raw = r.Prompt, r.raw
	a.noIDs, a.noLogprobs = !r.ReturnIDs, r.Logprobs < 0
	a.completion = len(a.reply.Tokens)
	a.zeroLogprobs, a.lastLogprob, a.extraLogprob = false, "", 0
}

// appendCompletion appends the body of a reply of /v1/completions.
func (s *Server) appendCompletion(b []byte, a *answer) []byte {
	s.addTops(a)
	b = a.appendHead(b)
	b = append(b, `"choices":[{"index":0,"text":"`...)
	for _, id := range a.reply.Tokens {
		if uint(id) < uint(len(a.reply.texts)) {
			b = append(b, a.reply.texts[id]...)
		}
	}
	b = append(b, `","finish_reason":`...)
	b = a.appendFinish(b)
	b = append(b, `,"token_ids":`...)
	b = appendIDs(b, a.reply.Tokens, a.noIDs)
	b = append(b, `,"prompt_token_ids":`...)
	b = a.appendPrompt(b)
	b = append(b, `,"logprobs":`...)
	b = a.appendLogprobs(b)
	b = append(b, `,"prompt_logprobs":`...)
	b = s.appendVLLMArrays(a.appendPromptLogprobs(b), a)
	b = append(b, `}],"usage":`...)
	return append(a.appendUsage(b), '}')
}

func (a *answer) appendHead(b []byte) []byte {
	b = append(b, `{"id":`...)
	if a.req.RequestID == "" {
		b = append(strconv.AppendInt(append(b, `"cmpl-fake-`...), a.req.Number, 10), '"')
	} else {
		b = appendString(b, "cmpl-"+a.req.RequestID)
	}
	b = append(b, `,"object":"text_completion","created":1700000000,"model":`...)
	return append(appendString(b, a.model), ',')
}

// appendString appends s with its quotes. It escapes only if necessary, which
// is slower.
func appendString(b []byte, s string) []byte {
	for i := range len(s) {
		if c := s[i]; c < ' ' || c >= 0x7f || c == '"' || c == '\\' {
			quoted, err := json.Marshal(s)
			if err != nil {
				return append(b, `""`...)
			}
			return append(b, quoted...)
		}
	}
	return append(append(append(b, '"'), s...), '"')
}

func (a *answer) appendFinish(b []byte) []byte {
	switch {
	case a.finish == "":
		b = append(b, `null`...)
	default:
		b = append(append(append(b, '"'), a.finish...), '"')
	}
	b = append(b, `,"stop_reason":`...)
	if n := len(a.reply.Tokens); a.finish == string(rollout.FinishStop) && n > 0 && a.reply.Tokens[n-1] != a.req.eos {
		return strconv.AppendInt(b, int64(a.reply.Tokens[n-1]), 10)
	}
	return append(b, `null`...)
}

func (a *answer) appendPrompt(b []byte) []byte {
	if a.raw != nil && !a.noIDs {
		return append(b, a.raw...)
	}
	return appendIDs(b, a.prompt, a.noIDs)
}

func appendIDs(b []byte, ids []rollout.TokenID, none bool) []byte {
	if none {
		return append(b, `null`...)
	}
	b = append(b, '[')
	for i, id := range ids {
		if i > 0 {
			b = append(b, ',')
		}
		b = strconv.AppendInt(b, int64(id), 10)
	}
	return append(b, ']')
}

func (a *answer) appendUsage(b []byte) []byte {
	b = strconv.AppendInt(append(b, `{"prompt_tokens":`...), int64(len(a.prompt)), 10)
	b = strconv.AppendInt(append(b, `,"total_tokens":`...), int64(len(a.prompt)+a.completion), 10)
	b = strconv.AppendInt(append(b, `,"completion_tokens":`...), int64(a.completion), 10)
	if a.reply.Cached == 0 {
		return append(b, `,"prompt_tokens_details":null}`...)
	}
	b = strconv.AppendInt(append(b, `,"prompt_tokens_details":{"cached_tokens":`...), int64(a.reply.Cached), 10)
	return append(b, `}}`...)
}
