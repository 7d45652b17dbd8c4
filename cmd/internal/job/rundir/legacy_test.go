package rundir

import (
	"encoding/json"
	"os"
	"reflect"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestTheOldestRunHasEachLegacyBehaviorAndANewRunHasNone(t *testing.T) {
	require.Zero(t, Legacy(Rules, false, false))
	for field, value := range reflect.ValueOf(Legacy(0, true, true)).Fields() {
		require.True(t, value.Bool(), "no run has %s", field.Name)
	}
}

// A name that the worker spells otherwise would stay false, and a resumed run would change its rules.
func TestTheWorkerReadsOnlyBehaviorsThatItIsSent(t *testing.T) {
	text, err := json.Marshal(Legacy(0, true, true))
	require.NoError(t, err)
	var sent map[string]bool
	require.NoError(t, json.Unmarshal(text, &sent))

	source, err := os.ReadFile("../../../../python/focus_worker/runtime/behaviors.py")
	require.NoError(t, err)
	read := regexp.MustCompile(`(?m)^    (\w+) = False$`).FindAllStringSubmatch(string(source), -1)
	require.NotEmpty(t, read)
	for _, name := range read {
		require.Contains(t, sent, name[1])
	}
	require.Contains(t, sent, "args_as_json", "own_values.py reads this one from the frame")
}
