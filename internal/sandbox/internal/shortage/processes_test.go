package shortage

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestTheStartSaysThatOtherContainersCountForUlimit(t *testing.T) {
	const container, machineUsers = "pid:[4026532301]", "0 0 4294967295"
	for _, c := range []struct {
		name, pids, users string
		limit             int64
		warns             bool
	}{
		{"a container with a low limit", container, machineUsers, 4096, true},
		{"a container with a high limit", container, machineUsers, 1 << 20, false},
		{"a container with its own users", container, "0 300000 65536", 4096, false},
		{"a machine", "pid:[4026531836]", machineUsers, 4096, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			onMachine(t, map[string]string{"proc/self/uid_map": c.users, "proc/self/ns/net": ""}, func(m *machine) {
				require.NoError(m.t, os.Symlink(c.pids, filepath.Join(m.root, "proc/self/ns/pid")))
				m.table = newProcessTable(m.root)
				m.table.user = c.limit // root has none
				said := strings.Join(m.Warnings(1<<30, 100<<20, 512), "\n")
				assert.Equal(m.t, c.warns, strings.Contains(said, "outside this container"), said)
			})
		})
	}
}
