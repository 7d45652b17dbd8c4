package dialect

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"focus/rollout"
)

// alternatives has the logprobs of the most likely ids at one position.
type alternatives map[rollout.TokenID]float32

// errFewIDs says that a server returned fewer of the most likely ids than were asked for. A retry would not help.
var errFewIDs = errors.New("the reply has too few of the most likely ids")

// addTop reads the o.Top most likely ids at each position of a scored prompt after o.ScoreFrom, and adds them to p.
func (d *Dialect) addTop(p *Piece, body []byte, o *Request) error {
	all, err := d.scoredTop(body)
	if err != nil {
		return fmt.Errorf("read the most likely ids of the prompt: %w", err)
	}
	if len(all) < len(p.Logprobs) {
		return fmt.Errorf("the reply has the most likely ids for %d positions of %d", len(all), len(p.Logprobs))
	}
	for i, at := range all[1:len(p.Logprobs)] {
		ids := slices.SortedFunc(maps.Keys(at), func(a, b rollout.TokenID) int { return cmp.Or(cmp.Compare(at[b], at[a]), cmp.Compare(a, b)) })
		if len(ids) < o.Top {
			return fmt.Errorf("%w: %d at position %d, but %d were asked for", errFewIDs, len(ids), i+1, o.Top)
		}
		for _, id := range ids[:o.Top] { // vLLM can send one more: the prompt's own id
			p.TopIDs = append(p.TopIDs, id)
			p.TopLogprobs = append(p.TopLogprobs, at[id])
		}
	}
	return nil
}

func vllmScoredTop(body []byte) (all []alternatives, _ error) {
	var got struct {
		Choices [1]struct {
			Logprobs struct {
				Top []map[string]float32 `json:"top_logprobs"`
			}
		}
	}
	if err := json.Unmarshal(body, &got); err != nil {
		return nil, err
	}
	for _, named := range got.Choices[0].Logprobs.Top {
		at := alternatives{}
		for name, lp := range named {
			digits, ok := strings.CutPrefix(name, namePrefix)
			id, err := strconv.ParseInt(digits, 10, 32)
			if !ok || err != nil {
				return nil, fmt.Errorf("%q names no id", name)
			}
			at[rollout.TokenID(id)] = lp
		}
		all = append(all, at)
	}
	return all, nil
}

func sglangScoredTop(body []byte) (all []alternatives, _ error) {
	var got struct {
		Meta struct {
			Top [][][2]float64 `json:"input_top_logprobs"`
		} `json:"meta_info"`
	}
	if err := json.Unmarshal(body, &got); err != nil {
		return nil, err
	}
	for _, pairs := range got.Meta.Top {
		at := alternatives{}
		for _, pair := range pairs {
			at[rollout.TokenID(pair[1])] = float32(pair[0])
		}
		all = append(all, at)
	}
	return all, nil
}
