package dialect

import (
	"bytes"
	"encoding/json"
	"fmt"

	"focus/rollout"
)

// reply has the fields of the body of a reply, before they are checked.
type reply struct {
	choices int
	// ids and prompt are the fields token_ids and prompt_token_ids. names has the ids that the logprobs are listed for.
	// Each is valid only if its flag below is set.
	ids, prompt, names          []rollout.TokenID
	hasIDs, hasPrompt, hasNames bool
	logprobs                    []float32 // a logprob is NaN where the server has sent null
	hasLogprobs                 bool
	finish                      string
	stop                        stopReason
	stopID                      rollout.TokenID
	spans                       []rollout.VersionSpan
	unscored                    bool   // some logprob in the reply has an empty list of alternatives
	scores                      []byte // the JSON of the prompt's logprobs, if the server sends them as a separate list
	scoredFrom                  int    // the position in the prompt of the first logprob in scores
	experts                     decodedExperts
	// tops is the JSON of the list that has the most likely ids of each position.
	tops []byte
	// packedTop takes the place of tops with the SGLang of slime.
	packedTop packedTop
	// sets and setLogprobs are the JSON of the sampling mask and of the logprobs that belong to it.
	sets, setLogprobs []byte
	// These are the token counts in the reply's field usage. A missing count is -1.
	promptTokens, completionTokens, cached int
}

// stopReason is the kind of value in the field stop_reason.
type stopReason int

const (
	stopNull stopReason = iota
	stopByID
	stopByText
)

// reset clears the reply and keeps its buffers.
func (r *reply) reset() {
	*r = reply{
		ids: r.ids[:0], prompt: r.prompt[:0], names: r.names[:0], logprobs: r.logprobs[:0],
		promptTokens: -1, completionTokens: -1, cached: -1,
	}
}

// parse reads the body of a reply.
func (r *reply) parse(d *Dialect, body []byte) error {
	r.reset()
	s := &scan{b: body}
	s.fields(func(key []byte) {
		if !s.literal("null") {
			d.field(r, s, key)
		}
	})
	if s.err == nil && s.peek() != 0 {
		s.fail("the end")
	}
	if s.err != nil {
		return fmt.Errorf("the reply is not a completion: %w; is it a %s server?", s.err, d.Engine)
	}
	return nil
}

func (r *reply) stopField(s *scan) {
	if s.peek() == '"' {
		s.str()
		r.stop = stopByText
		return
	}
	r.stop = stopByID
	r.stopID = s.id()
}

// entries reads a list of logprobs in which each entry is a JSON object, with the token id under idKey.
func (r *reply) entries(s *scan, idKey string) {
	r.names = r.names[:0]
	r.logprobs = r.logprobs[:0]
	r.hasLogprobs = true
	s.items(func() {
		r.entryRun(s)
		s.fields(func(key []byte) {
			switch string(key) {
			case idKey:
				r.names = append(r.names, s.id())
				r.hasNames = true
			case "logprob":
				r.logprobs = append(r.logprobs, s.float())
			case "top_logprobs":
				start := s.i
				s.skip()
				r.unscored = r.unscored || len(bytes.Trim(s.b[start:s.i], "[] \t\r\n")) == 0
			default:
				s.skip()
			}
		})
	})
}

// spanList reads the list that says which version of the weights sampled which tokens of the reply.
func (r *reply) spanList(s *scan) {
	start := s.i
	s.skip()
	if json.Unmarshal(s.b[start:s.i], &r.spans) != nil {
		s.fail("a list of versions")
	}
	for i, span := range r.spans {
		r.spans[i].Version = rollout.PolicyVersion(weightsName(string(span.Version)))
	}
}

// weightsName returns a server's version name for its weights, or "" for "default", which vLLM and SGLang use for
// weights without a name.
func weightsName(name string) string {
	if name == "default" {
		return ""
	}
	return name
}
