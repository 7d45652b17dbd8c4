package convert

import (
	"testing"

	"github.com/stretchr/testify/require"

	"focus/rollout"
	"focus/search"
)

// Python's hashlib has computed the keys, by the formula of release 0.6.0.
func TestHintsKeepTheKeysThatOrderThem(t *testing.T) {
	for want, h := range map[string]*rollout.Hint{
		"377780d298e58d69f201b323": {Begin: "So"},
		"d9b831d018e56822f31114d1": {Say: []rollout.Message{rollout.User("Check it.")}},
	} {
		n := &search.Node{Expansion: search.Expansion{Pick: search.Pick{Hint: h}}}
		require.Equal(t, want, Converter{}.nodeOf(n, nil).Hint)
	}
}
