package cluster

import (
	"os"
	"syscall"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/cmd/internal/job"
)

func TestACommandGetsWhatLiesNearItOrIsRefused(t *testing.T) {
	t.Chdir(t.TempDir())
	require.NoError(t, os.CopyFS(".", fstest.MapFS{
		"bin/cases/1.txt": {}, "job/2.txt": {}, "job/answer_key.txt": {}, "job/tasks.jsonl": {}, "job/old/run.json": {}, "job/venv/pyvenv.cfg": {},
	}))
	t.Chdir("job")
	p, sent := &job.Plan{}, fileSet{}
	try := func(script string) error {
		clear(sent)
		require.NoError(t, os.WriteFile("../bin/score", []byte(script), 0o600))
		return addForCommand(p, sent, "reward.command", []string{"../bin/score"}, []string{"tasks.jsonl"}, nil)
	}
	require.NoError(t, try(`cat $n.txt`))
	assert.Equal(t, "the data in 1.txt, score, 2.txt", sent.String())
	assert.ErrorContains(t, try(`cat answer_key.txt`), "answer_key.txt (it may be secret)")

	require.NoError(t, os.Truncate("2.txt", maxFoundBytes+1))
	assert.ErrorContains(t, try(`cat $n.txt`), "2.txt (too large)")
	assert.NoError(t, try(`for line in sys.stdin: print(len(json.loads(line)))`))
	p.Config.Run.Files = []string{"../bin"}
	assert.NoError(t, try(`cat $n.txt`))
}

func TestWorkersGetNothingThatAJobWritesItself(t *testing.T) {
	t.Chdir(t.TempDir())
	require.NoError(t, os.CopyFS(".", fstest.MapFS{
		"data.txt": {}, "database/LOCK": {}, "boxes/own.txt": {}, "out/rows.txt": {}, "cache/CACHEDIR.TAG": {},
		"other/LOCK": {}, "other/images-0123abcd/image.txt": {}, "worker/LOCK": {}, "worker/focus-work-1/copy.txt": {},
	}))
	require.NoError(t, syscall.Mkfifo("pipe", 0o600))
	require.NoError(t, os.Symlink("/dev/fd", "fd"))
	require.NoError(t, os.Symlink("/proc/self/status", "status"))
	p := &job.Plan{}
	p.Config.Sandbox.Dir = "boxes"
	own := notDataOf(p, "out")

	near := fileSet{}
	require.Empty(t, near.addNear([]string{"."}, nil, nil, own))
	assert.Equal(t, "the data in data.txt, LOCK", near.String())
	named := fileSet{}
	named.addNamed(".", []string{"data.txt", "boxes", "own.txt", "status", "pipe"}, 2, own)
	assert.Equal(t, "the data in data.txt", named.String())
	assert.True(t, own.hasBelow(".", "boxes/own.txt"), "run.files: [.]")
	assert.False(t, own.hasBelow("out", "out/rows.txt"), "run.files: [out]")
	assert.False(t, own.hasBelow(".", "database/LOCK"))
}
