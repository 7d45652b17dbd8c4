package dialect

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/internal/turn/logprobs"
	"focus/rollout"
)

func TestTopLogprobsThatDependOnTheDrawAreRefused(t *testing.T) {
	const sampled = `{"token_id":9,"logprob":-5,"rank":20},{"token_id":1,"logprob":-1,"rank":1}`
	read := func(entries string) error {
		r := &reply{tops: []byte(`[{"top_logprobs":[` + entries + `]}]`)}
		request := &Request{Sampling: rollout.SamplingParams{TopLogprobs: 2}}
		return generateSampledTop(r, request, func([]logprobs.Candidate) {})
	}
	assert.NoError(t, read(sampled+`,{"token_id":2,"logprob":-2,"rank":2}`))
	assert.ErrorContains(t, read(sampled), "the sampled one has replaced")
}

func TestTheTopLogprobsOfSlimesSGLangAreRead(t *testing.T) {
	// Python's struct has packed these numbers.
	const meta = `{"output_topk_token_ids":"BwAAACwBAAAFAAAAcBEBAA==","output_topk_log_probs":"AAAAvwAAoL8AAIC+AAAAwA==","output_topk_shape":[2,2]}`
	r := &reply{}
	s := &scan{b: []byte(meta)}
	s.fields(func(key []byte) { r.meta(s, key) })
	var rows [][]logprobs.Candidate
	add := func(row []logprobs.Candidate) { rows = append(rows, slices.Clone(row)) }
	require.NoError(t, sglangSampledTop(r, &Request{}, add))
	assert.Equal(t, [][]logprobs.Candidate{
		{{ID: 7, Logprob: -0.5}, {ID: 300, Logprob: -1.25}},
		{{ID: 5, Logprob: -0.25}, {ID: 70000, Logprob: -2}},
	}, rows)

	first, err := sglangTop([]byte(`{"meta_info":` + meta + `}`))
	require.NoError(t, err)
	assert.Equal(t, map[string]float64{"7": -0.5, "300": -1.25}, first)

	r.packedTop.Shape = []byte("[3,2]")
	assert.ErrorContains(t, sglangSampledTop(r, &Request{}, add), "do not fit")
}
