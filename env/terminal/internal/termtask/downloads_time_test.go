package termtask

import (
	"io"
	"net/http"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/internal/client/downloads/downloadstest"
	"focus/internal/sandbox"
)

func TestTheWaitForADownloadIsNotTheTimeOfACommand(t *testing.T) {
	const limit = 1500 * time.Millisecond
	var r *Runner
	release := make(chan struct{})
	downloadstest.Start(t, http.HandlerFunc(func(w http.ResponseWriter, from *http.Request) {
		if from.URL.Path == "/large" {
			_, _ = w.Write(make([]byte, 32<<20)) // more than the buffers of a socket hold
			return
		}
		// With this time of its part in the cache, the site does not count as silent.
		parts, _ := filepath.Glob(r.Host.Dir + "/downloads/answers/*.part")
		for _, part := range parts {
			assert.NoError(t, os.Chtimes(part, time.Time{}, time.Now().Add(time.Hour)))
		}
		<-release
		_, _ = io.WriteString(w, "ok")
	}))
	r = runnerWith(t, forAll)
	task := taskOf(t, object{"setup": "true"})
	limitOf := func(command string, limit time.Duration) sandbox.Limit {
		box, err := r.Start(t.Context(), task)
		if !assert.NoError(t, err) {
			return "error"
		}
		defer box.Close()
		assert.NoError(t, r.LinkModel(t.Context(), task, box))
		result, err := box.Run(t.Context(), bash(command, limit))
		assert.NoError(t, err)
		return result.Limit
	}
	var commands sync.WaitGroup
	commands.Go(func() { assert.Empty(t, limitOf("curl -f https://a.example.test/slow", limit)) })
	// The site answers when a command with a longer limit has reached that.
	assert.Equal(t, sandbox.LimitTime, limitOf("sleep 100", limit+time.Second))
	close(release)
	commands.Wait()
	// These end by themselves, before the limit on the wall clock.
	commands.Go(func() {
		assert.Equal(t, sandbox.LimitTime, limitOf("curl -f https://a.example.test/slow; sleep 30", limit), "after the download")
	})
	defer commands.Wait()
	require.Equal(t, sandbox.LimitTime, limitOf("curl -f http://a.example.test/large | sleep 30", limit), "a client that does not read")
}
