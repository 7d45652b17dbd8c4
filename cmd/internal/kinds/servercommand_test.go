package kinds

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestTheCommandOfAServerHasTheRevision(t *testing.T) {
	assert.Equal(t, "vllm serve org/model --revision v2", serverCommand("org/model@v2"))
}
