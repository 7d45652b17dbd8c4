package program

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestDatesOfGit(t *testing.T) {
	root := gitDatesOf(nil).afterSetup([]int64{90}, time.Unix(100, 0))
	branch := gitDatesOf(&branchPoint{branchRecord: &branchRecord{Git: root}}).afterSetup([]int64{90}, time.Unix(200, 0))
	require.Equal(t, []string{"GIT_AUTHOR_DATE=100 +0000", "GIT_COMMITTER_DATE=100 +0000"}, branch.variables([]string{"A=1"}))
	require.Equal(t, []string{"GIT_COMMITTER_DATE=100 +0000"}, root.variables([]string{"GIT_AUTHOR_DATE=2020-01-01"}), "the task's own date stays")
}
