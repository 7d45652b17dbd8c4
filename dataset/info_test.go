package dataset

import (
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"testing"

	gojson "github.com/goccy/go-json"
	"github.com/stretchr/testify/require"

	"focus/rollout"
)

// Digests and the keys of the log of replies are hashes of JSON that encoding/json wrote.
func TestJSONIsThatOfTheStandardLibrary(t *testing.T) {
	pieces := strings.Split("<|&| |\b|\f|\n|\x00|\x7f|\u2028|é|\xff|\xed\xa0\x80|😀|\"|\\|\\ud800|\\/|[|]|,|0|1.0|1E400|null|a text that is longer than 32 bytes", "|")
	random := rand.New(rand.NewPCG(1, 2))
	for i := range 1500 {
		text, number := "", float64(random.IntN(200)-100)*math.Pow10(random.IntN(50)-25)
		for range random.IntN(8) {
			text += pieces[random.IntN(len(pieces))]
		}
		text = fmt.Sprintf([]string{"%s", "[%s]", `{"a" : "%s", "a": 1.0}`}[i%3], text)
		require.Equal(t, json.Valid([]byte(text)), gojson.Valid([]byte(text)))
		raw := jsonCalls([]rollout.ToolCall{{Arguments: []byte(text)}})[0].Arguments
		v := []any{
			Info{Task: TaskInfo{Truth: raw}, Turns: []TurnInfo{{Reward: &number, Fold: &FoldInfo{Penalty: number}}}, Volatile: &VolatileInfo{RewardFailures: map[string]string{text: "", "a": text, "a b": ""}}},
			message{rollout.User(text), []toolCall{{Function: &function{text, raw}}}},
		}
		var want strings.Builder
		enc := json.NewEncoder(&want)
		enc.SetEscapeHTML(false)
		got, err := marshal(v)
		require.Equal(t, enc.Encode(v) == nil, err == nil)
		require.Equal(t, strings.TrimSuffix(want.String(), "\n"), string(got))
		escaped, _ := json.Marshal(v)
		got, _ = gojson.Marshal(v)
		require.Equal(t, string(escaped), string(got))
	}
}
