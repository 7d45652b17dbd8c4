package jobs

import (
	"testing"

	"github.com/stretchr/testify/require"
)

const gitSetUp = "git init -q -b main && git config user.name A && git config user.email a@example.org && echo 1 >f && git add f && git commit -qm first"

// gitWork begins in another second than that of any earlier run. The checks at its end make a file with a
// random content if they fail, which drops the branch.
const gitWork = `sleep 1; (set -e
git checkout -qb fix; echo 2 >f; git commit -qam two; git commit -q --amend -m second; git tag -am one v1
echo 3 >f; git stash -q; git checkout -q main; echo 1 >g; git add g; git commit -qm g; git checkout -qb other fix; git rebase -q main
git checkout -q main; git merge -q --no-edit fix; git stash pop -q; git notes add -m note; git worktree add -q /tmp/tree other
git clone -q . /tmp/clone; echo lost | git hash-object -w --stdin; git gc -q --cruft
git log --since=1.hour --until=now --format=%s fix | grep -c . | grep -x 2; git log --first-parent --format=%ct | sort -rc
); [ $? = 0 ] || date +%N >failed; git log --all --format=%H`

func TestProgramBranchesSurviveGit(t *testing.T) {
	for _, c := range []struct {
		name, setup string
		stopAt      int
	}{
		{name: "one setup for all", setup: gitSetUp},
		{name: "a setup that leaves a process runs again", setup: "set -eu; " + gitSetUp + "; sleep 600 >&- 2>&- &"},
		{name: "after a stop the setup runs again", setup: gitSetUp, stopAt: 5},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			d := newDiary(t, rewindKeys+plainPlayer(t), "cat >/tmp/work <<'END'\n"+gitWork+"\nEND\n"+c.setup, "bash /tmp/work")
			out := newDir(t)
			d.stopAt = c.stopAt
			sum, err := d.run(out)
			if c.stopAt > 0 {
				require.True(t, sum.Stopped)
				d.stopAt = 0
				sum, err = d.run(out)
			}
			require.NoError(t, err)
			require.Len(t, d.check(out)["0"], 3, d.warned)
			require.Equal(t, 2, sum.Gateway["reproduced"])
			require.Zero(t, sum.Gateway["inexact"], "the hashes are the parent's")
		})
	}
}
