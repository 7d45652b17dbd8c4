package program

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"focus/rollout"
)

func TestOnlyUnnamedFilesOfTheHomeMayDiffer(t *testing.T) {
	turn := func(arguments string) *rollout.Turn {
		reply := rollout.Message{ToolCalls: []rollout.ToolCall{{Arguments: []byte(arguments)}}}
		return &rollout.Turn{Conversation: &rollout.Conversation{Messages: rollout.List[rollout.Message]{}.Append(reply)}}
	}
	turns := []*rollout.Turn{turn(`{"command": "cd; date > now; cat catalog"}`), turn(`{"command": "cat ~/log"}`)}
	parent := map[string]string{"/app/same": "1", "/app/gone": "", "/app/a": "1", sandboxHome + "/log": "1", sandboxHome + "/now": "1", sandboxHome + "/1.json": "1"}
	branch := map[string]string{"/app/same": "1", "/app/b": "1", sandboxHome + "/log": "2", sandboxHome + "/now": "2", sandboxHome + "2/x": "1"}
	require.Equal(t, []string{"/app/a", "/app/b", sandboxHome + "/now", sandboxHome + "2/x"}, differingPaths(parent, branch, turns))
}

func TestABranchHasTheTimeThatItsParentHadLeft(t *testing.T) {
	s := newWorkspace(nil, &branchPoint{})
	left, changed := s.timeLeft(time.Minute, 70*time.Second)
	require.Equal(t, 50*time.Second, left, "a slow replay goes on")
	require.NotNil(t, changed)
	s.reachBranchPoint(20*time.Second, 70*time.Second)
	left, _ = s.timeLeft(time.Minute, 75*time.Second)
	require.Equal(t, 35*time.Second, left)
}
