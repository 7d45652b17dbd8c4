package sandbox

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestTheCureFitsTheCause(t *testing.T) {
	for _, c := range []struct{ name, failure, file, content, want string }{
		{"too many namespaces", "make a user namespace: no space left on device", "", "", "max_user_namespaces"},
		{"only for root", "make a user namespace: operation not permitted", "unprivileged_userns_clone", "0", "unprivileged_userns_clone=1"},
		{"seccomp", "make a user namespace: operation not permitted", "status", "Seccomp:\t2", "seccomp=unconfined"},
		{"AppArmor", "make the mounts private: permission denied", "apparmor_restrict_unprivileged_userns", "1", "AppArmor"},
		{"masked proc", "mount /proc: operation not permitted", "", "", "systempaths"},
		{"no overlay", "mount an overlay in /a: invalid argument", "", "", "sandbox.dir"},
	} {
		t.Run(c.name, func(t *testing.T) {
			read := func(path string) string {
				if strings.HasSuffix(path, "/"+c.file) {
					return c.content
				}
				return ""
			}
			require.Contains(t, cure(c.failure, read), c.want)
		})
	}
}

// Each further import can let dozens of packages start before the init process; see package initproc.
func TestTheInitProcessHasFewImports(t *testing.T) {
	out, err := exec.Command("go", "list", "-f", `{{join .Imports " "}}`, "./internal/initproc", "./internal/wire").Output()
	require.NoError(t, err)
	require.Subset(t, strings.Fields("bytes cmp context encoding/binary encoding/json errors fmt io io/fs math os path runtime slices strconv strings sync sync/atomic syscall time unsafe focus/internal/sandbox/internal/wire"), strings.Fields(string(out)))
}
