package fake

import (
	"fmt"
	"strconv"

	"focus/rollout"
)

// sglangPath is SGLang's route for token ids.
const sglangPath = "/generate"

// appendSGLang appends the body of a reply of sglangPath.
func (s *Server) appendSGLang(b []byte, a *answer) []byte {
	s.addTops(a)
	ids := a.reply.Tokens
	b = appendIDs(append(b, `{"text":"","output_ids":`...), ids, false)
	b = a.appendPrompt(append(b, `,"prompt_token_ids":`...))
	b = appendString(append(b, `,"meta_info":{"finish_reason":{"type":`...), a.finish)
	if a.finish == string(rollout.FinishStop) && len(ids) > 0 {
		b = strconv.AppendInt(append(b, `,"matched":`...), int64(ids[len(ids)-1]), 10)
	}
	b = fmt.Appendf(b, `},"prompt_tokens":%d,"completion_tokens":%d,"cached_tokens":%d`, len(a.prompt), a.completion, a.reply.Cached)
	var all []entry
	a.entries(func(e entry) { all = append(all, e) })
	triples := func(key string, entries []entry) {
		b = append(b, key...)
		for _, e := range entries {
			b = fmt.Appendf(a.appendValue(append(b, '['), e), `,%d,null],`, e.id)
		}
		b = append(withoutComma(b), ']')
	}
	if a.req.Echo {
		for i, id := range a.prompt {
			if len(a.req.Pictures) > 0 && id == s.config.Pictures.Pad {
				all[i].id = 0 // SGLang has put the hash of the picture there, which is no id
			}
		}
		triples(`,"input_token_logprobs":[`, all[:len(a.prompt)])
		all = all[len(a.prompt):]
	}
	triples(`,"output_token_logprobs":[`, all)
	if a.tops != nil && !a.req.wantsSupport {
		b = a.appendTops(append(b, `,"output_top_logprobs":`...), func(b []byte, e entry) []byte { return fmt.Appendf(b, "[%v,%d,null]", e.logprob, e.id) })
	}
	if a.req.wantsMask {
		b = append(s.appendMask(append(b, `,"output_token_sampling_mask":`...), a), `,"output_token_sampling_logprobs":`...)
	}
	if a.tops != nil && a.req.wantsSupport {
		b = a.appendTops(b, func(b []byte, e entry) []byte { return appendFloat(b, e.logprob) })
	} else if a.req.wantsMask {
		b = append(b, '[')
		for _, lp := range a.reply.Logprobs {
			b = fmt.Appendf(b, "%v,", lp/2)
		}
		b = append(withoutComma(b), ']')
	}
	if a.req.wantsExperts && s.config.Experts.Layers > 0 && len(ids) > 0 {
		b = s.appendExperts(append(b, `,"routed_experts":`...), a)
	}
	return append(b, `}}`...)
}
