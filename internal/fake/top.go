package fake

import (
	"fmt"
	"math"

	"focus/rollout"
)

// addTops gives each sampled id its alternatives, if the server has top logprobs and the request asks for them.
func (s *Server) addTops(a *answer) {
	a.tops = nil
	r := a.req
	if !s.config.TopLogprobs || r.Echo || r.Logprobs < 1 && !r.wantsSupport || len(a.reply.Logprobs) != len(a.reply.Tokens) {
		return
	}
	a.own()
	for i, id := range a.reply.Tokens {
		others := int(r.Logprobs)
		share := func(j int) float64 { return math.Ldexp(1, -j) }
		if r.wantsSupport || s.config.Masks && !s.config.SGLang {
			others = len(s.maskOf(a, i)) - 1
			share = func(int) float64 { return 1 / float64(others) }
		}
		logprob := a.reply.Logprobs[i]
		if others == 0 {
			logprob = 0
		}
		if r.wantsSupport {
			logprob /= 2
		} else {
			a.reply.Logprobs[i] = logprob
		}
		top := []entry{{id: id, logprob: logprob}}
		for j := 1; j <= others; j++ {
			other := max(-9999, math.Log(-math.Expm1(float64(logprob))*share(j)))
			top = append(top, entry{id: (id + rollout.TokenID(j)) % rollout.TokenID(s.config.Vocab), logprob: float32(other)})
		}
		a.tops = append(a.tops, top)
	}
}

// appendOthers appends the alternatives of the sampled id at index i, each in a format that takes its id and logprob.
func (a *answer) appendOthers(b []byte, i int, format string) []byte {
	if i < len(a.tops) {
		for _, e := range a.tops[i][1:] {
			b = fmt.Appendf(b, format, e.id, e.logprob)
		}
	}
	return b
}

// appendTops appends a list with a list for each sampled id. appendEntry writes one alternative.
func (a *answer) appendTops(b []byte, appendEntry func([]byte, entry) []byte) []byte {
	b = append(b, '[')
	for _, top := range a.tops {
		b = append(b, '[')
		for _, e := range top {
			b = append(appendEntry(b, e), ',')
		}
		b = append(withoutComma(b), "],"...)
	}
	return append(withoutComma(b), ']')
}
