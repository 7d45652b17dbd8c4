package dialect

import (
	"bytes"

	"focus/rollout"
)

// The functions of this file are fast paths for long JSON lists. Each reads items that are in the exact form in which a
// server writes them, with a comma after each. It stops before the first other item, which the general scanner then
// reads.

// run is the fast path for a JSON list of plain token ids.
func (s *scan) run(dst []rollout.TokenID) []rollout.TokenID {
	for {
		rest, id := form(s.b[s.i:]).number()
		rest = rest.after(`,`)
		if rest == nil {
			return dst
		}
		dst = append(dst, id)
		s.i = len(s.b) - len(rest)
	}
}

// namedRun is the fast path for a JSON list of token ids in the form "token_id:17".
func (s *scan) namedRun(dst []rollout.TokenID) []rollout.TokenID {
	for {
		rest, id := form(s.b[s.i:]).after(`"` + namePrefix).number()
		rest = rest.after(`",`)
		if rest == nil {
			return dst
		}
		dst = append(dst, id)
		s.i = len(s.b) - len(rest)
	}
}

// entryRun is the fast path for the logprobs of vLLM's /inference/v1/generate. Each entry has itself as its only
// alternative:
//
//	{"token_id":17,"logprob":-0.25,"rank":1,"top_logprobs":[{"token_id":17,"logprob":-0.25,"rank":1}]},
func (r *reply) entryRun(s *scan) {
	for {
		entry := form(s.b[s.i:])
		rest, id := entry.after(`{"token_id":`).number()
		rest, logprob := rest.after(`,"logprob":`).float()
		rest, _ = rest.after(`,"rank":`).number()
		fields := entry[:len(entry)-len(rest)]
		rest, repeated := bytes.CutPrefix(rest.after(`,"top_logprobs":[`), fields)
		rest = rest.after(`}]},`)
		if rest == nil || !repeated {
			return
		}
		r.names = append(r.names, id)
		r.logprobs = append(r.logprobs, logprob)
		r.hasNames = true
		s.i = len(s.b) - len(rest)
	}
}

// tripleRun is the fast path for the logprobs of SGLang, whose entries have the form [-0.25,17,null].
func (r *reply) tripleRun(s *scan) {
	for {
		rest, logprob := form(s.b[s.i:]).after(`[`).float()
		rest, id := rest.after(`,`).number()
		rest = rest.after(`,null],`)
		if rest == nil {
			return
		}
		r.names = append(r.names, id)
		r.logprobs = append(r.logprobs, logprob)
		s.i = len(s.b) - len(rest)
	}
}

// form is the JSON text that a fast path has yet to read. It becomes nil at the first part that does not match.
type form []byte

func (f form) after(text string) form {
	if len(f) < len(text) || string(f[:len(text)]) != text {
		return nil
	}
	return f[len(text):]
}

func (f form) number() (form, rollout.TokenID) {
	if len(f) < 8 || f[0]-'0' > 9 {
		return nil, 0
	}
	v, n := leadingDigits(f)
	return f[n:], rollout.TokenID(v)
}

func (f form) float() (form, float32) {
	v, n := quickFloat(f)
	if n == 0 {
		return nil, 0
	}
	return f[n:], v
}
