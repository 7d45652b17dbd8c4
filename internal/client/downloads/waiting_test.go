package downloads

import (
	"context"
	"net/http"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/internal/client/downloads/downloadstest"
	"focus/internal/testkit/slowtest"
)

func TestEachWaitEnds(t *testing.T) {
	sites := http.NewServeMux()
	sites.Handle("/file", says("a"))
	downloadstest.Start(t, sites)
	// On a busy machine the site can seem silent for a while, so one request can have several waits.
	var begun, waiting atomic.Bool
	b := newBrowser(t, openCache(t, Config{}), Client{Waits: func(waits bool) {
		assert.NotEqual(t, waits, waiting.Swap(waits), "beginnings and ends alternate")
		if waits {
			begun.Store(true)
		}
	}})
	for _, method := range []string{http.MethodGet, http.MethodHead} {
		for _, address := range []string{site + "/file", site + "/file", "http://a.example.test/file", site + "/missing", "https://dead.test"} {
			b.do(method, address, "")
			require.True(t, begun.Swap(false), address)
			slowtest.WaitUntil(t, "the wait for "+address+" has ended", func() bool { return !waiting.Load() })
		}
	}
}

func TestASilentSiteIsNotWaitedFor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var waits, silent atomic.Bool
		w := waiting{tell: waits.Store}
		end := w.begin()
		ctx, stop := context.WithCancel(t.Context())
		go w.excludeSilence(ctx, silent.Load)
		for _, isSilent := range []bool{false, true, true, false, true} {
			silent.Store(isSilent)
			time.Sleep(stallTime)
			synctest.Wait()
			require.Equal(t, !isSilent, waits.Load())
		}
		stop()
		synctest.Wait()
		require.True(t, waits.Load(), "the answer is still to be sent")
		end()
		end()
		require.Zero(t, w.requests)
	})
}
