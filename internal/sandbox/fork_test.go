package sandbox_test

import (
	"fmt"
	"io/fs"
	"math/rand/v2"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/internal/sandbox"
	"focus/internal/sandbox/sandboxtest"
	"focus/internal/testkit/slowtest"
)

// describe prints all that a program can know of the files, but inode numbers, ctimes, and the times that it has not set.
const describe = `pwd; echo "$v"; cd /; find app home var dev/shm/ -printf '%p %y %m %U %G %l ' \( -type d -o -printf '%n %s ' \) \( -newermt 2002-01-01 -o -printf %T@ \) -printf '\n' | sort
find app home var dev/shm/ -type f -size -9000k | sort | xargs -r -d '\n' cksum; cd - >/dev/null`

// operations are commands on the paths A and B, with a number N. cp works in the order of inode numbers, so it
// must not copy a folder into itself, nor show its errors.
var operations = []string{
	"echo N >A", "echo N >>A", "echo N | dd of=A bs=1 seek=N000 conv=notrunc status=none", "seq N000 >A", "truncate -s N00000 A", ": >A",
	"mkdir -p A", "mkdir -p A", "rm -rf A", "rm -rf A; mkdir A", "mv -T A B", "ln -fT A B", "ln -sfT A B", "rm -rf /tmp/c; cp -aT A /tmp/c; cp -aT /tmp/c B 2>/dev/null", "rm -f /tmp/f; mkfifo /tmp/f; mv /tmp/f A.fifo",
	"chmod 0 A", "chmod 6751 A", "chown -h N:N A", "touch -hd @N.5 A", "cd A", "v=$v.N", "echo >A$'\\xff'",
	"echo 1 >A; touch -d @1 A", "echo 2 >A; touch -d @1 A",
}

func TestAForkIsThePathWithoutAFork(t *testing.T) {
	slowtest.Mark(t)
	const turns = 100
	h := sandboxtest.Host(t)
	for seed := range slowtest.Sample(1, 3) {
		rng := rand.New(rand.NewPCG(uint64(seed), 0))
		pick := func(all ...string) string { return all[rng.IntN(len(all))] }
		path := func() string {
			return pick("/app/a", "/app/a", "/app/b", "/app/b", "/home", "/var/tmp", "/dev/shm/a") + pick("", "", "", "/a", "/b")
		}
		straight, forked := open(t, h, sandbox.Spec{}), open(t, h, sandbox.Spec{})
		for turn := range turns {
			var command string
			for range 4 {
				command += strings.NewReplacer("A", path(), "B", path(), "N", fmt.Sprint(1+rng.IntN(60))).Replace(pick(operations...)) + "; echo $?\n"
			}
			want, _ := try(t, straight, command+describe)
			got, _ := try(t, forked, command+describe)
			require.Equal(t, want, got, "seed %d, turn %d:\n%s", seed, turn, command)
			saved := save(t, forked)
			if rng.IntN(2) == 0 {
				sh(t, forked, "rm -rf /app/*") // a parent that goes on changes no fork
				forked.Close()
				forked = open(t, h, sandbox.Spec{From: saved.Name})
			}
			require.NoError(t, h.Release(saved.Name))
		}
		straight.Close()
		forked.Close()
	}
}

func TestASnapshotStoresOnlyWhatChanged(t *testing.T) {
	h := sandboxtest.Host(t)
	stored := func() (size int64) {
		packs := map[string]bool{}
		require.NoError(t, filepath.WalkDir(h.Snapshots, func(_ string, e fs.DirEntry, err error) error {
			if info, _ := e.Info(); !e.IsDir() && !packs[e.Name()] {
				size += info.Size()
				packs[e.Name()] = true
			}
			return err
		}))
		return size
	}
	b := open(t, h, sandbox.Spec{})
	sh(t, b, "head -c 4M /dev/urandom >large; truncate -s 2G holes; echo a >small; echo b >gone")
	first := save(t, b)
	require.Less(t, stored(), int64(4<<20+64<<10))
	fork := open(t, h, sandbox.Spec{From: first.Name})
	sum := sh(t, fork, "echo x | dd of=large bs=1 seek=1M conv=notrunc status=none; touch small; rm gone; rmdir /home; cksum large")
	second := save(t, fork)
	require.Equal(t, []sandbox.Change{{Path: "/app/gone", Deleted: true}, {Path: "/app/large"}, {Path: "/home", Deleted: true}}, second.Changes)
	require.Less(t, stored(), int64(4<<20+512<<10))
	require.Empty(t, save(t, fork).Changes)
	require.NoError(t, h.Release(first.Name))
	require.Equal(t, sum+"0\tholes\n", sh(t, open(t, h, sandbox.Spec{From: second.Name}), "cksum large; du holes"))
}
