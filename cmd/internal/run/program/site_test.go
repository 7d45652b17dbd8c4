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
	parent := map[string]string{"/app/same": "1", "/app/gone": "", "/app/a": "1", boxedHome + "/log": "1", boxedHome + "/now": "1", boxedHome + "/1.json": "1"}
	branch := map[string]string{"/app/same": "1", "/app/b": "1", boxedHome + "/log": "2", boxedHome + "/now": "2", boxedHome + "2/x": "1"}
	require.Equal(t, []string{"/app/a", "/app/b", boxedHome + "/now", boxedHome + "2/x"}, differing(parent, branch, turns))
}

func TestABranchHasTheTimeThatItsParentHadLeft(t *testing.T) {
	s := newSite(nil, &point{})
	left, changed := s.left(time.Minute, 70*time.Second)
	require.Equal(t, 50*time.Second, left, "a slow replay goes on")
	require.NotNil(t, changed)
	s.reach(20*time.Second, 70*time.Second)
	left, _ = s.left(time.Minute, 75*time.Second)
	require.Equal(t, 35*time.Second, left)
}
