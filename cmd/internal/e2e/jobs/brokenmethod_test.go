package jobs

import (
	"testing"

	"github.com/stretchr/testify/require"

	"focus/cmd"
)

// Both methods break only after the move "down", so the rollouts that have made it would escape.
func TestAMethodThatBreaksAtAReplyStopsTheJob(t *testing.T) {
	for section, code := range map[string]string{
		"context": `def compact(c):
    if any("down" in (m["content"] or "") for m in c.messages if m["role"] == "assistant"):
        raise KeyError("down")
    return c.messages
`,
		"search": `async def search(t):
    for path in await t.expand([t.root] * 2):
        if "down" in path[-1].text:
            raise KeyError("down")
`,
	} {
		t.Run(section, func(t *testing.T) {
			keys := []string{"tasks.count=12", "run.retries=-1", "run.give_up_after=-1", section + "=" + scoringFile(t, code)}
			exit, printed := inRooms(t, "run", newDir(t), keys...)
			require.Equal(t, cmd.ExitRefused, exit, printed)
			require.Regexp(t, `KeyError.*\[method-broke\]`, printed)

			exit, printed = inRooms(t, "run", newDir(t), append(keys, "warnings.method-broke=show")...)
			require.Equal(t, cmd.ExitDone, exit, printed)
		})
	}
}
