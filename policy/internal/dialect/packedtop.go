package dialect

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"math"

	"focus/internal/turn/logprobs"
	"focus/rollout"
)

// packedTop is the form in which the SGLang of slime's image sends top logprobs, in place of output_top_logprobs
// (slime 0.4.0, sglang-top_p.patch). The ids are int32 and the logprobs float32, both little-endian and in base64.
type packedTop struct {
	IDs      json.RawMessage `json:"output_topk_token_ids"`
	Logprobs json.RawMessage `json:"output_topk_log_probs"`
	Shape    json.RawMessage `json:"output_topk_shape"`
}

// eachRow calls add with the candidates of each token.
func (p packedTop) eachRow(add func([]logprobs.Candidate)) error {
	var ids, values []byte
	var shape [2]int
	if err := errors.Join(json.Unmarshal(p.IDs, &ids), json.Unmarshal(p.Logprobs, &values), json.Unmarshal(p.Shape, &shape)); err != nil {
		return err
	}
	width := 4 * shape[1]
	if width <= 0 || len(ids) != len(values) || len(ids)%width != 0 || len(ids)/width != shape[0] {
		return errors.New("their numbers do not fit output_topk_shape")
	}
	var row []logprobs.Candidate
	for start := 0; start < len(ids); start += width {
		row = row[:0]
		for at := start; at < start+width; at += 4 {
			id := rollout.TokenID(binary.LittleEndian.Uint32(ids[at:]))
			row = append(row, logprobs.Candidate{ID: id, Logprob: math.Float32frombits(binary.LittleEndian.Uint32(values[at:]))})
		}
		add(row)
	}
	return nil
}
