package server

import (
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/policy/internal/dialect"
	"focus/policy/render"
	"focus/policy/scripted"
	"focus/rollout"
)

func TestInfinityHidesNoOtherValueOfTheConfig(t *testing.T) {
	const config = `{"time_step_limit": [0.0, Infinity], "vocab_size": 300, "num_hidden_layers": 4, "num_experts_per_tok": 2}`
	dir := fstest.MapFS{"config.json": {Data: []byte(config)}}
	assert.EqualValues(t, 300, readVocabularySize(dir))
	assert.Equal(t, []int{4, 2}, expertShape(dir))
}

func TestLocalModelChecksTheIDsOfAReply(t *testing.T) {
	m := newLocalModel(new(*render.Chat), dialect.Embedded, "")
	require.NoError(t, m.load(t.Context(), Config{}))
	for name, c := range map[string]struct {
		part dialect.Piece
		want string
	}{
		"a stop id":              {part: dialect.Piece{IDs: []rollout.TokenID{'a', scripted.IMEnd}, Finish: rollout.FinishStop, Matched: scripted.IMEnd}},
		"outside the vocabulary": {dialect.Piece{IDs: []rollout.TokenID{'a', 1152}}, "id 1152 at position 1"},
		"a stop at plain text":   {dialect.Piece{IDs: []rollout.TokenID{'a'}, Finish: rollout.FinishStop, Matched: 'a'}, "ordinary text"},
	} {
		err := m.checkIDs(c.part, shortRequest())
		if c.want == "" {
			assert.NoError(t, err, name)
		} else {
			assert.ErrorContains(t, err, c.want, name)
		}
	}
}

func TestLocalModelUsesAChatThatIsSetLater(t *testing.T) {
	var chat *render.Chat
	m := newLocalModel(&chat, "", "")
	chat = scripted.NewChat()
	assert.True(t, m.hasStopString(scripted.Encode("x</a>"), 1, []string{"</a>"}))
	assert.False(t, m.hasStopString(scripted.Encode("x</a"), 1, []string{"</a>"}))
}
