package truth

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// runBatch plays the job with `focus run`, which resumes half-played trees where a training draws them
// anew. It returns the tasks of the run.
func (tr *training) runBatch() []string {
	for {
		tr.startJob("run", fmt.Sprint("--quiet=", tr.onHost == nil), fmt.Sprint("--resume=", tr.kills > 0), "--set=run.concurrency=16")
		if job := tr.job; tr.kills < maxKills {
			tr.kills++
			tr.stable.after(20+tr.rng.IntN(60), func() { tr.kill(job) })
		}
		<-tr.job.ended
		if tr.killed.Load() != tr.job {
			break
		}
	}
	require.Zero(tr.t, tr.job.ProcessState.ExitCode())
	rows := rowsOfRun(tr.t, filepath.Join(tr.dir, "run"))
	tr.checkHistories(rows)
	tr.checkOwn(rows, nil)
	return tasksOf(rows)
}

func rowsOfRun(t *testing.T, dir string) (rows []row) {
	read := func(name string) []byte {
		b, err := os.ReadFile(filepath.Join(dir, name))
		require.NoError(t, err)
		return b
	}
	var manifest struct{ Shards []struct{ Name string } }
	require.NoError(t, json.Unmarshal(read("manifest.json"), &manifest))
	for _, shard := range manifest.Shards {
		if name := filepath.Base(shard.Name); strings.HasPrefix(name, "samples") {
			rows = append(rows, readRows(t, bytes.NewReader(read("shards/"+name)))...)
		}
	}
	return rows
}
