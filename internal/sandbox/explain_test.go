package sandbox

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestTheCureFitsTheCause(t *testing.T) {
	for _, c := range []struct{ failure, file, content, want string }{
		{"make a user namespace: no space left on device", "", "", "max_user_namespaces"},
		{"make a user namespace: operation not permitted", "unprivileged_userns_clone", "0", "unprivileged_userns_clone=1"},
		{"make a user namespace: operation not permitted", "status", "Seccomp:\t2", "seccomp=unconfined"},
		{"make the mounts private: permission denied", "apparmor_restrict_unprivileged_userns", "1", "AppArmor"},
		{"mount /proc: operation not permitted", "", "", "systempaths"},
		{"mount an overlay in /a: invalid argument", "", "", "sandbox.dir"},
	} {
		read := func(path string) string {
			if strings.HasSuffix(path, "/"+c.file) {
				return c.content
			}
			return ""
		}
		require.Contains(t, cure(c.failure, read), c.want, c.failure)
	}
}

// Each further import can let dozens of packages start before process 1; see package first.
func TestTheFirstProcessHasFewImports(t *testing.T) {
	out, err := exec.Command("go", "list", "-f", `{{join .Imports " "}}`, "./internal/first", "./internal/wire").Output()
	require.NoError(t, err)
	require.Subset(t, strings.Fields("bytes context encoding/binary encoding/json errors fmt io io/fs os runtime strconv strings sync sync/atomic syscall time unsafe focus/internal/sandbox/internal/wire"), strings.Fields(string(out)))
}
