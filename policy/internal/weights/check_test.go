package weights

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestOnlyARankThatIsUnchangedIsRefusedForItsUnlikelyTokens(t *testing.T) {
	checkpoint := []prediction{{logprob: -0.1}, {logprob: -2}, {logprob: -3}}
	served := []prediction{{logprob: -0.1}, {logprob: -2.1}, {logprob: -3.2}}

	ignored := rank{replica: &replica{}, before: served, after: served}
	loaded := rank{replica: &replica{}, before: []prediction{{logprob: -1}, {logprob: -1}, {logprob: -1}}, after: served}

	assert.NoError(t, loaded.compare("the checkpoint", checkpoint))
	assert.ErrorContains(t, ignored.compare("the checkpoint", checkpoint), "by 0.1 on average")
}
