package jobs

import (
	"io"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/internal/testkit/slowtest"
)

// The example runs from any folder, with a script or a second model as the customer. The model gets its
// steps and no turn for a final answer, unless the job asks for one.
func TestSupportExample(t *testing.T) {
	slowtest.Mark(t)
	slowtest.NeedPython(t)
	job, err := filepath.Abs(repository + "/examples/support/job.yaml")
	require.NoError(t, err)
	t.Chdir(t.TempDir())
	var asked atomic.Int64
	customer := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		assert.Contains(t, string(body), "You are a customer")
		asked.Add(1)
		_, _ = io.WriteString(w, `{"choices": [{"message": {"content": "Hello."}}]}`)
	}))
	defer customer.Close()
	play := func(set string) (turns int) {
		sum := ran(t, job, "--out", newDir(t), "--set", "agent.max_steps=2", "--set", "agent.max_tokens=1", "--set", set)
		require.EqualValues(t, 4, sum.Scored)
		return int(sum.Turns)
	}
	require.Equal(t, 4*3, play("agent.final_answer=true"))
	require.Equal(t, 4*2, play("env.args.url="+customer.URL))
	require.EqualValues(t, 4*2, asked.Load())
}
