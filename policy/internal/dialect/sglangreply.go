package dialect

import (
	"context"
	"encoding/json"
	"strconv"

	"focus/internal/turn/logprobs"
)

// sglangField reads one top-level field of a reply of SGLang. It skips output_ids: the logprobs have the ids too, and
// some releases begin that list with the end of the prompt.
func sglangField(r *reply, s *scan, key []byte) {
	switch string(key) {
	case "prompt_token_ids":
		r.prompt = s.ids(r.prompt[:0])
		r.hasPrompt = true
	case "meta_info":
		r.choices = 1
		s.fields(func(key []byte) {
			if !s.literal("null") {
				r.meta(s, key)
			}
		})
	default:
		s.skip()
	}
}

func (r *reply) meta(s *scan, key []byte) {
	switch string(key) {
	case "output_token_logprobs":
		r.triples(s)
	case "input_token_logprobs":
		start := s.i
		s.skip()
		r.scores = s.b[start:s.i]
	case "output_top_logprobs":
		r.tops = s.raw()
	case "output_topk_token_ids":
		r.packedTop.IDs = s.raw()
	case "output_topk_log_probs":
		r.packedTop.Logprobs = s.raw()
	case "output_topk_shape":
		r.packedTop.Shape = s.raw()
	case "output_token_sampling_mask":
		r.sets = s.raw()
	case "output_token_sampling_logprobs":
		r.setLogprobs = s.raw()
	case "finish_reason":
		s.fields(func(key []byte) {
			switch {
			case string(key) == "type":
				r.finish = string(s.str())
			case string(key) == "matched" && s.peek() != '[' && s.peek() != 'n':
				r.stopField(s)
			default:
				s.skip()
			}
		})
	case "weight_versions":
		r.spanList(s)
	case "prompt_tokens":
		r.promptTokens = int(s.int())
	case "completion_tokens":
		r.completionTokens = int(s.int())
	case "cached_tokens":
		r.cached = int(s.int())
	default:
		s.skip()
	}
}

// triples reads a list of [logprob, id, text].
func (r *reply) triples(s *scan) {
	r.names = r.names[:0]
	r.logprobs = r.logprobs[:0]
	r.hasNames = true
	r.hasLogprobs = true
	s.items(func() {
		r.tripleRun(s)
		c := s.triple()
		r.logprobs = append(r.logprobs, c.Logprob)
		r.names = append(r.names, c.ID)
	})
}

// triple reads one [logprob, id, text].
func (s *scan) triple() (c logprobs.Candidate) {
	s.take('[', "a logprob with its id")
	c.Logprob = s.float()
	s.take(',', "a comma")
	c.ID = s.id()
	for first := false; s.next(&first, ']'); {
		s.skip()
	}
	return c
}

// completeSGLang reads the logprobs of the prompt, if the request asked for them.
func completeSGLang(_ context.Context, c *Conn, r *reply, o *Request) error {
	if !o.Score {
		return nil
	}
	s := &scan{b: r.scores}
	r.scoredFrom = o.ScoreFrom
	r.triples(s)
	return c.BadReply(s.err)
}

func sglangTop(body []byte) (map[string]float64, error) {
	var got struct {
		Meta struct {
			Top [][][2]float64 `json:"output_top_logprobs"`
			packedTop
		} `json:"meta_info"`
	}
	if err := json.Unmarshal(body, &got); err != nil || len(got.Meta.Top) == 0 && got.Meta.IDs == nil {
		return nil, err
	}
	top := map[string]float64{}
	if got.Meta.IDs != nil {
		return top, got.Meta.eachRow(func(row []logprobs.Candidate) {
			if len(top) > 0 {
				return // only the first token counts
			}
			for _, c := range row {
				top[strconv.Itoa(int(c.ID))] = float64(c.Logprob)
			}
		})
	}
	for _, entry := range got.Meta.Top[0] {
		top[strconv.Itoa(int(entry[1]))] = entry[0]
	}
	return top, nil
}
