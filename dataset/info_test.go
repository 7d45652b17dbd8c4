package dataset

import (
	"bytes"
	"crypto/sha256"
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

// Stored digests and keys are hashes of JSON that encoding/json of Go 1.26 wrote. The hash below is that of its bytes.
// Only a byte that is not UTF-8 differs: it was written as the escape \ufffd, and is now that character itself.
func TestJSONHasTheBytesOfEarlierReleases(t *testing.T) {
	pieces := strings.Split("<|&| |\b|\f|\n|\x00|\x7f|\u2028|é|\xff|\xed\xa0\x80|😀|\"|\\|\\ud800|\\/|[|]|,|0|1.0|1E400|null|a text that is longer than 32 bytes", "|")
	random := rand.New(rand.NewPCG(1, 2))
	all := sha256.New()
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
		plain, _ := marshal(v) // a value that cannot be written adds nothing, as it did then
		escaped, _ := gojson.Marshal(v)
		all.Write(bytes.ReplaceAll(append(plain, escaped...), []byte(`\ufffd`), []byte("\ufffd")))
	}
	require.Equal(t, "7f608f0362435385e29dee7ac3b5d4938b930c84b3816d2296c7fe60e0902a7f", fmt.Sprintf("%x", all.Sum(nil)))
}
