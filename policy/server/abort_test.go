package server

import (
	"net/http"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"focus/policy/internal/dialect"
)

func TestAborterLimitsItsConnectionsAndWaitsForAll(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var begun atomic.Int32
		r := replicasAt(t, transportFunc(func(r *http.Request) (*http.Response, error) {
			begun.Add(1)
			time.Sleep(abortTimeout / 10)
			return status(http.StatusOK)(r)
		}), "a")[0]
		r.probeResult.Load().id.Dialect = dialect.SGLang() // it needs an abort for each request
		a := newAborter(backgroundOf(t), "")
		ids := slices.Repeat([]string{"id"}, maxAborts+3)

		a.abortEach(r, ids)
		synctest.Wait()
		require.Zero(t, begun.Load(), "the server has no route for aborts")

		r.probeResult.Load().Abort = "/abort_requests"
		a.abortEach(r, ids)
		synctest.Wait()
		require.EqualValues(t, maxAborts, begun.Load())
		a.awaitAll()
		require.EqualValues(t, len(ids), begun.Load())

		a.background.stop()
		a.abortEach(r, ids)
		a.awaitAll()
		require.EqualValues(t, len(ids), begun.Load(), "nothing is sent after Close")
	})
}
