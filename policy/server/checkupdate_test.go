package server

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/internal/fake"
)

// fixedAnswers answers some addresses, such as a/metrics, in place of the servers.
type fixedAnswers struct {
	sync.Map
	next http.RoundTripper
}

func (f *fixedAnswers) before(next http.RoundTripper) http.RoundTripper {
	f.next = next
	return f
}

func (f *fixedAnswers) RoundTrip(r *http.Request) (*http.Response, error) {
	text, ok := f.Load(r.URL.Host + r.URL.Path)
	if !ok {
		return f.next.RoundTrip(r)
	}
	w := httptest.NewRecorder()
	_, err := fmt.Fprint(w, text)
	return w.Result(), err
}

func TestTheProbeDoesNotSampleFromASleepingServer(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		a := c.start("a", fake.Config{})
		var answers fixedAnswers
		c.between = answers.before
		answers.Store("a/is_sleeping", `{"is_sleeping": true}`)
		answers.Store("a/metrics", `vllm:engine_sleep_state{engine="0",sleep_state="awake"} 0.0`)
		_, err := c.open("a")
		require.ErrorContains(t, err, "is asleep")
		require.Zero(t, a.Stats().Requests)
	})
}

func TestOnlyServersThatGetWorkMustAgreeAfterAnUpdate(t *testing.T) {
	for label, fails := range map[string]bool{"1": true, "0": false} {
		inCluster(t, func(t *testing.T, c *cluster) {
			a, b := c.start("a", fake.Config{}, "0"), c.start("b", fake.Config{}, "0")
			var answers fixedAnswers
			c.between = answers.before
			can := c.policy("a b").Abilities()
			for _, host := range []string{"a", "b"} {
				const choice = `{"token_ids": [1], "logprobs": {"token_logprobs": [-1]}}`
				answers.Store(host+"/v1/models", `{"data": [{"id": "fake", "owned_by": "vllm"}]}`)
				answers.Store(host+"/v1/completions", `{"choices": [`+strings.Repeat(choice+",", checkedIDs/6-1)+choice+`]}`)
				answers.Store(host+"/weight_checker", `{"checksums": {"dp0:tp0:model.norm.weight": "old"}}`)
			}
			require.NoError(t, can.Backend.Train(t.Context(), "0"))
			resume, err := can.Backend.Pause(t.Context())
			require.NoError(t, err)
			defer resume()
			answers.Store("a/weight_checker", `{"checksums": {"dp0:tp0:model.norm.weight": "new"}}`)
			a.SetWeights("1")
			b.SetWeights(label)
			require.NoError(t, can.Backend.SetVersion("1"))
			require.Equal(t, fails, can.Backend.CheckUpdate() != nil)
			require.Equal(t, fails, can.Backend.UpdateMetrics()["update/changed_tensors"] == 0)
		})
	}
}
