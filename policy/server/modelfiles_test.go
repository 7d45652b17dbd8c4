package server

import (
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/assert"
)

func TestInfinityHidesNoOtherValueOfTheConfig(t *testing.T) {
	const config = `{"time_step_limit": [0.0, Infinity], "vocab_size": 300, "num_hidden_layers": 4, "num_experts_per_tok": 2}`
	dir := fstest.MapFS{"config.json": {Data: []byte(config)}}
	assert.EqualValues(t, 300, vocabulary(dir))
	assert.Equal(t, []int{4, 2}, expertShape(dir))
}
