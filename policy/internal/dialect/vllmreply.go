package dialect

import "bytes"

// vllmField reads a field of a reply of either route.
func vllmField(r *reply, s *scan, key []byte) {
	switch string(key) {
	case "choices":
		r.choices = 0
		s.items(func() {
			r.choices++
			r.choice(s)
		})
	case "usage":
		r.usage(s)
	case "prompt_logprobs":
		r.scores = s.raw()
	case "prompt_token_ids":
		r.prompt, r.hasPrompt = s.ids(r.prompt[:0]), true
	default:
		s.skip()
	}
}

func (r *reply) choice(s *scan) {
	s.fields(func(key []byte) {
		if s.literal("null") {
			return
		}
		switch string(key) {
		case "token_ids":
			r.ids, r.hasIDs = s.ids(r.ids[:0]), true
		case "prompt_token_ids":
			r.prompt, r.hasPrompt = s.ids(r.prompt[:0]), true
		case "logprobs":
			r.logprobList(s)
		case "sampling_mask":
			r.sets = s.raw()
		case "finish_reason":
			r.finish = string(s.str())
		case "weight_versions":
			r.spanList(s)
		case "stop_reason":
			r.stopField(s)
		default:
			s.skip()
		}
	})
}

func (r *reply) logprobList(s *scan) {
	s.fields(func(key []byte) {
		if s.literal("null") {
			return
		}
		switch string(key) {
		case "tokens":
			r.names, r.hasNames = r.names[:0], true
			s.items(func() {
				r.names = s.namedRun(r.names)
				r.name(s.str())
			})
		case "content":
			start := s.i
			r.entries(s, "token_id")
			r.tops = s.b[start:s.i]
		case "top_logprobs":
			r.tops = s.raw()
		case "token_logprobs":
			r.logprobs, r.hasLogprobs = r.logprobs[:0], true
			s.items(func() { r.logprobs = append(r.logprobs, s.float()) })
		default:
			s.skip()
		}
	})
}

// namePrefix begins a token text that contains an id.
const namePrefix = "token_id:"

// name reads an id from a token text. If one text has no id, none of them is
// used.
func (r *reply) name(token []byte) {
	digits, ok := bytes.CutPrefix(token, []byte(namePrefix))
	s := scan{b: digits}
	id := s.id()
	if !ok || s.err != nil || s.i != len(digits) {
		r.hasNames = false
		return
	}
	r.names = append(r.names, id)
}

func (r *reply) usage(s *scan) {
	if s.literal("null") {
		return
	}
	s.fields(func(key []byte) {
		if s.literal("null") {
			return
		}
		switch string(key) {
		case "prompt_tokens":
			r.promptTokens = int(s.int())
		case "completion_tokens":
			r.completionTokens = int(s.int())
		case "prompt_tokens_details":
			s.fields(func(key []byte) {
				switch {
				case s.literal("null"):
				case string(key) == "cached_tokens":
					r.cached = int(s.int())
				default:
					s.skip()
				}
			})
		default:
			s.skip()
		}
	})
}
