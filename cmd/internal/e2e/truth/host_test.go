package truth

import (
	"crypto/rand"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/internal/sandbox/sandboxtest"
	"focus/internal/testkit/slowtest"
)

const (
	// firstShortSeed is the first seed whose host runs short.
	firstShortSeed = 20_001
	// fewerAtOnce is in the warning of a job that has met a shortage.
	fewerAtOnce = "run again with fewer at once"
	// wasShortFile appears in the sandboxes of a job when it has printed that warning. Every kind of sandbox can read
	// this folder, and no test needs its real content.
	wasShortFile = "/usr/local/include/was-short"
)

// shortHost is a host with room for about two sandboxes that take their share. The zero value has room for all.
type shortHost struct {
	// Lacks is memory, disk, inodes or processes. With ulimit it lacks processes too, but by the limit of a user.
	Lacks string
	// ReadOnly says that the job can only read its cgroups, as in a container.
	ReadOnly bool
	// NoNamespaces says that it can make none, so that code runs under Landlock.
	NoNamespaces bool
}

// hostOf returns the host of a seed. Each eight seeds in a row have all kinds.
func hostOf(seed uint64) shortHost {
	if seed < firstShortSeed {
		return shortHost{}
	}
	n := seed - firstShortSeed
	return shortHost{Lacks: []string{"memory", "processes", "disk", "inodes"}[n%4], ReadOnly: (n+n/4)%2 == 0}
}

// takeShare returns commands that hold a share of what the host lacks for some seconds, and leave nothing. They
// succeed if they have got it. Four shares never fit.
func (h shortHost) takeShare(seconds float64) string { return h.takeShareUntil(seconds, "/") }

// holdShare is takeShare, but also keeps the share until the job has met a shortage. So the shares of a group
// overlap, however late one of its rollouts starts.
func (h shortHost) holdShare(seconds float64) string { return h.takeShareUntil(seconds, wasShortFile) }

// takeShareUntil is takeShare, but also keeps the share until a path exists.
func (h shortHost) takeShareUntil(seconds float64, path string) string {
	inPerl := fmt.Sprintf(`do { select(undef, undef, undef, %g) } until -e "%s"`, seconds, path)
	inBash := fmt.Sprintf(`sleep %g && until [ -e %s ]; do sleep 0.2; done`, seconds, path)
	processes := `perl -e 'for (1..80) { $child = fork // exit 1; next if $child; ` + inPerl + `; exit } 1 while wait > 0'`
	return map[string]string{
		"memory":    `perl -e '$x = "a"; $x x= 90e6; ` + inPerl + `'`,
		"processes": processes,
		"ulimit":    processes,
		"disk":      `( head -c 30M /dev/zero >big && ` + inBash + `; got=$?; rm -f big; exit $got )`,
		"inodes":    `( mkdir many && touch many/{1..3000} && ` + inBash + `; got=$?; rm -rf many; exit $got )`,
	}[h.Lacks]
}

// showSignals returns the words that run a program which sees dir in place of the folder of [wasShortFile].
func showSignals(dir string) []string {
	return []string{"unshare", "--mount", "sh", "-c", `mount --bind "$0" ` + filepath.Dir(wasShortFile) + ` && exec "$@"`, dir}
}

// limit makes the host for a test whose sandboxes are in dir. It returns the words that run a program on it.
func (h shortHost) limit(t *testing.T, dir string) (words []string) {
	script := `exec "$@"`
	if h.NoNamespaces {
		// This limit belongs to the new user namespace, and not to the machine.
		script = `exec unshare --map-root-user sh -c 'echo 0 >/proc/sys/user/max_user_namespaces && exec "$@"' sh "$@"`
	}
	if h.ReadOnly {
		script = `for m in $(findmnt -rno TARGET -t cgroup,cgroup2); do mount -o remount,bind,ro "$m" || exit; done; ` + script
	}
	switch h.Lacks {
	case "":
		return nil
	case "memory":
		script = joinCgroup(t, "memory", "300M") + script
	case "processes":
		script = joinCgroup(t, "pids", "300") + script
	case "ulimit":
		// No other process has this user. The test's own program lies in a folder that only root can enter.
		script = fmt.Sprintf(`ulimit -u 300; exec 9<"$1"; shift; unset FOCUS_PYTHON; PATH=/usr/bin:/bin; exec setpriv --reuid=%d --regid=%[1]d --clear-groups /proc/self/fd/9 "$@"`, 50_000+os.Getpid()%10_000)
	case "disk":
		mountDisk(t, dir, "size=90m")
	case "inodes":
		// With fewer, a reading that is some 50 ms late on a busy machine cannot rule out a shortage.
		mountDisk(t, dir, "size=90m,nr_inodes=10000")
	}
	return []string{"unshare", "--mount", "bash", "-c", script, "bash"}
}

func mountDisk(t *testing.T, dir, options string) {
	out, err := exec.Command("mount", "-t", "tmpfs", "-o", options, "short", dir).CombinedOutput()
	require.NoError(t, err, "%s", out)
	t.Cleanup(func() { assert.NoError(t, exec.Command("umount", "--lazy", dir).Run()) })
}

// joinCgroup makes a cgroup with a limit, and returns the command with which a shell joins it.
func joinCgroup(t *testing.T, controller, limit string) string {
	parent := "/sys/fs/cgroup"
	limits := map[string]string{controller + ".max": limit}
	own, err := os.ReadFile("/proc/self/cgroup")
	require.NoError(t, err)
	if _, rest, version1 := strings.Cut(string(own), ":"+controller+":"); version1 {
		path, _, _ := strings.Cut(rest, "\n")
		parent = filepath.Join(parent, controller, path)
		if controller == "memory" {
			limits = map[string]string{"memory.limit_in_bytes": limit}
		}
	}
	group := filepath.Join(parent, "truth-"+rand.Text())
	require.NoError(t, os.Mkdir(group, 0o755))
	t.Cleanup(func() {
		// The processes of a job that was killed take a moment to end.
		removed := func() bool {
			_ = exec.Command("find", group, "-depth", "-type", "d", "-exec", "rmdir", "{}", "+").Run() // the next line tells
			_, err := os.Stat(group)
			return os.IsNotExist(err)
		}
		slowtest.WaitUntil(t, group+" is removed", removed)
	})
	for name, value := range limits {
		require.NoError(t, os.WriteFile(filepath.Join(group, name), []byte(value), 0))
	}
	// With swap the job would only be slow. A kernel has at most one of these files.
	_ = os.WriteFile(filepath.Join(group, "memory.memsw.limit_in_bytes"), []byte(limit), 0)
	_ = os.WriteFile(filepath.Join(group, "memory.swap.max"), []byte("0"), 0)
	return fmt.Sprintf("echo $$ >%s/cgroup.procs || exit; ", group)
}

// needShortHosts skips a test that cannot make its cgroups and disks.
func needShortHosts(t *testing.T) {
	slowtest.Mark(t)
	sandboxtest.Need(t)
	if os.Geteuid() != 0 {
		t.Skip("only root can make a host that runs short")
	}
}

// On a short host, the game takes a share at its second step. If it does not get it, it says so.
const (
	shareStep  = `if [ $step = 1 ]; then %s || printf '%s'; fi` + "\n"
	withoutAll = "I did not get my share"
)

// checkNoShortage fails if a row shows any trace of the host's limits.
func checkNoShortage(t *testing.T, rows []row) {
	for _, r := range rows {
		require.NotRegexp(t, withoutAll+`|stopped at|exit code|sandbox has ended|fork:|No space`, textOf(r.IDs), "wrong reward: the model has seen a shortage")
	}
}
