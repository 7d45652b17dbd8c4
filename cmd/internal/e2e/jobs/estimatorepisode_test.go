package jobs

import (
	"os"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestACopyOfAnEstimatorsMessageKeepsTheSpellingOfItsCalls(t *testing.T) {
	t.Parallel()
	log := textFile(t, "seen.txt", "")
	// The estimator writes down the arguments, and what `score` would send of a copy of them.
	credit := textFile(t, "credit.py", `import copy
from focus_worker.methods.scores import new_messages
def arguments(message): return message["tool_calls"][0]["function"]["arguments"]
def advantages(rollouts):
    reply = copy.deepcopy(rollouts[0].messages[1])
    if "tool_calls" in reply:
        with open("`+log+`", "a") as log:
            print(arguments(reply), arguments(new_messages([reply])[0]["new"]), file=log)
    return [1] * len(rollouts)
`)
	file := toolJob(t, postOffice, `{"name": "wrap", "arguments": {"wrapping":"box"}}`)
	ran(t, file, "--set=credit="+credit, "--set=search.size=2", "--out", newDir(t))
	seen, err := os.ReadFile(log)
	require.NoError(t, err)
	assert.Equal(t, `{"wrapping": "box"} {"wrapping":"box"}`+"\n", string(seen))
}
