package dialect

import (
	"testing"

	"github.com/stretchr/testify/assert"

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
