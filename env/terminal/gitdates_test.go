package terminal

import (
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"focus/internal/testkit/slowtest"
)

func TestEachCommitOfASetupHasTheDateThatItHadInTheParent(t *testing.T) {
	slowtest.Mark(t)
	if _, err := os.Stat("/usr/bin/git"); err != nil {
		t.Skip("there is no git")
	}
	e := opened(t, Config{}, t.TempDir())
	e.job.Rewards = true
	e.job.Branches = true
	task := taskOf(`{"setup": "set -eu; git init -q; c() { git -c user.name=a -c user.email=a commit -q --allow-empty -m a; }; c; c; GIT_COMMITTER_DATE='1500000000 +0000' c"}`)
	parent := []int64{1000000001, 1000000002, 1000000003, 1000000004}
	a, err := e.openAttempt(t.Context(), task, nil, parent)
	require.NoError(t, err)
	defer a.Box.Close()
	require.Equal(t, parent, a.GitDates)
	log, err := a.Box.Shell(t.Context(), "git log --format='%at %ct'", time.Minute, 0)
	require.NoError(t, err)
	require.Equal(t, "1000000004 1500000000\n1000000003 1000000003\n1000000002 1000000002\n", string(log.Output))
}
