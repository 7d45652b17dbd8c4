package dialect

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"

	"focus/internal/fault/blame"
	"focus/policy"
	"focus/rollout"
)

func llamaField(r *reply, s *scan, key []byte) {
	switch string(key) {
	case "tokens":
		r.ids = s.ids(r.ids[:0])
		r.hasIDs = true
		r.choices = 1
	case "completion_probabilities":
		r.entries(s, "id")
	case "stop_type":
		r.finish = string(s.str())
		switch r.finish {
		case "limit":
			r.finish = string(rollout.FinishLength)
		case "eos":
			r.finish = string(rollout.FinishStop)
		case "word":
			r.finish = string(rollout.FinishStop)
			r.stop = stopByText
		}
	case "tokens_evaluated":
		r.promptTokens = int(s.int())
	case "tokens_predicted":
		r.completionTokens = int(s.int())
	case "timings/cache_n":
		r.cached = int(s.int())
	default:
		s.skip()
	}
}

// completeLlama adds what a reply of llama-server lacks. It ends the reply at the first stop id, and requests the
// logprobs of ids that end inside a character or belong to a stop string.
func completeLlama(ctx context.Context, c *Conn, r *reply, o *Request) (err error) {
	if r.unscored { // with speculative decoding, drafted ids get the probability 1 and no alternatives
		return &policy.Error{Kind: policy.KindBadReply, Server: c.Name, Err: blame.Mark(blame.Job, errSpeculates)}
	}
	entries, ok := align(r.ids, r.names)
	if !ok || len(r.names) != len(r.logprobs) || r.completionTokens != len(r.ids) {
		return nil // the later checks of the reply report the error
	}
	// The request has no stop ids, so the server may have sampled past one. Those ids are not part of the reply.
	if at := slices.IndexFunc(r.ids, func(id rollout.TokenID) bool { return slices.Contains(o.Sampling.StopIDs, id) }); at >= 0 {
		r.ids = r.ids[:at+1]
		r.completionTokens = at + 1
		r.finish = string(rollout.FinishStop)
	}
	logprobs := make([]float32, len(r.ids))
	for i, id := range r.ids {
		if entries[i] >= 0 {
			logprobs[i] = r.logprobs[entries[i]]
			continue
		}
		// The reply has no logprob that surely belongs to this id. Ask for it in a new request, with the ids before it
		// as the prompt.
		next := *o
		next.Prompt = o.Prompt.Append(r.ids[:i]...)
		next.Max = 1
		next.Sampling.StopStrings = nil
		logprobs[i], err = llamaLogprob(ctx, c, &next, id)
		if err != nil {
			return err
		}
	}
	r.logprobs = logprobs
	r.hasLogprobs = true
	r.hasNames = false
	return nil
}

// align returns the index in listed of each of the ids. listed is the same sequence with some ids left out. The index
// is -1 for an id that was left out, and where repeated ids make the match ambiguous, so that matching from the start
// and from the end disagree.
func align(ids, listed []rollout.TokenID) (places []int, ok bool) {
	places = slices.Repeat([]int{-1}, len(ids))
	n := 0
	for i, id := range ids {
		if n < len(listed) && listed[n] == id {
			places[i] = n
			n++
		}
	}
	if n < len(listed) {
		return nil, false
	}
	for i, id := range slices.Backward(ids) {
		matches := n > 0 && listed[n-1] == id
		if matches {
			n--
		}
		if !matches || places[i] != n {
			places[i] = -1
		}
	}
	return places, true
}

// llamaLogprob gets the logprob of id after the prompt from llama-server. It asks for more and more alternatives until
// id is among them, at last for the whole vocabulary.
func llamaLogprob(ctx context.Context, c *Conn, o *Request, id rollout.TokenID) (float32, error) {
	for o.Top = 32; o.Top <= 1<<20; o.Top *= 32 {
		top, err := Llama().Alternatives(ctx, c, o)
		if lp, ok := top[strconv.Itoa(int(id))]; ok || err != nil {
			return float32(lp), err
		}
	}
	return 0, c.BadReply(fmt.Errorf("the server gives no logprob for id %d", id))
}

func llamaTop(body []byte) (map[string]float64, error) {
	var got struct {
		Entries []struct {
			Top []struct {
				ID      int
				Logprob float64
			} `json:"top_logprobs"`
		} `json:"completion_probabilities"`
	}
	if err := json.Unmarshal(body, &got); err != nil || len(got.Entries) == 0 {
		return nil, err
	}
	top := map[string]float64{}
	for _, entry := range got.Entries[0].Top {
		top[strconv.Itoa(entry.ID)] = entry.Logprob
	}
	return top, nil
}
