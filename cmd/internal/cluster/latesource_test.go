package cluster

import (
	"context"
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/cmd/internal/job"
	"focus/cmd/internal/training"
)

func TestAWorkerPlaysASourceWhoseFirstRowsComeAfterItHasJoined(t *testing.T) {
	t.Parallel()
	url := server(t).URL
	s := training.New(training.Config{Version: "0"})
	p := plan(nil, "tasks.count=0", "mix=[{name: a}, {name: b}]")
	p.Mode = job.Trainer{Driver: s}
	rows := []json.RawMessage{[]byte(`{"prompt": "What is 1+0?", "expression": "1+0", "answer": 1}`)}
	// Workers can join only when the first rows have come.
	first := spawn(t, func(ctx context.Context) (*training.Batch, error) { return s.Play(ctx, "b", rows, 0) })
	_, run := startOwner(t, Config{URL: url}, p, job.Options{})
	defer run.stop()
	startWorker(t, url, answer)
	_, err := first.wait()
	require.NoError(t, err)
	batch, err := s.Play(t.Context(), "a", rows, 0)
	require.NoError(t, err)
	require.Len(t, batch.Taken, 1)
}
