package hostlimit_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/internal/host/hostlimit"
)

const version2 = "30 20 0:26 / /cg rw,nosuid shared:4 - cgroup2 cgroup2 rw,nsdelegate\n"

// The formats are those of the kernel's Documentation/admin-guide/cgroup-v2.rst and cgroup-v1.
func TestView(t *testing.T) {
	const none = hostlimit.Unlimited
	for _, c := range []struct {
		name                        string
		files                       map[string]string
		memory, freeMemory          int64
		cores, processes, freeTasks int64
		kills, forks                string
		hidden                      bool
	}{
		{
			name: "version 2, with the limits above a group without controllers",
			files: map[string]string{
				"proc/self/cgroup": "0::/pod/job/leaf\n", "proc/self/mountinfo": version2, "cg/pod/job/leaf/cgroup.events": "",
				"cg/pod/job/memory.max": "max\n", "cg/pod/job/memory.events": "oom 0\noom_kill 2\noom_group_kill 0\n", "cg/pod/job/cpu.max": "max 100000\n",
				"cg/pod/job/pids.max": "900\n", "cg/pod/job/pids.current": "10\n", "cg/pod/job/pids.events.local": "max 0\n",
				"cg/pod/memory.max": "5000\n", "cg/pod/memory.current": "4500\n", "cg/pod/memory.stat": "inactive_file 200\nactive_file 100\n",
				"cg/pod/cpu.max": "250000 100000\n", "cg/pod/pids.max": "1000\n", "cg/pod/pids.current": "950\n", "cg/pod/pids.events.local": "max 0\n",
			},
			memory: 5000, freeMemory: 800, cores: 3, processes: 900, freeTasks: 50,
			kills: "cg/pod/job/memory.events", forks: "cg/pod/job/pids.events.local cg/pod/pids.events.local",
		},
		{
			name: "version 1 in a container, which sees only its own group",
			files: map[string]string{
				"proc/self/cgroup": "3:pids:/docker/a\n2:cpu,cpuacct:/docker/a\n1:memory:/docker/a\n0::/\n",
				"proc/self/mountinfo": "1 0 0:1 /docker/a /m ro - cgroup cgroup rw,memory\n2 0 0:2 /docker/a /c ro - cgroup cgroup rw,cpu,cpuacct\n" +
					"3 0 0:3 /docker/b /other ro - cgroup cgroup rw,pids\n4 0 0:3 /docker/a /p ro - cgroup cgroup rw,pids\n",
				"m/memory.limit_in_bytes": "9223372036854771712\n", "m/memory.stat": "hierarchical_memory_limit 7000\n", "m/memory.oom_control": "oom_kill_disable 0\noom_kill 0\n",
				"c/cpu.cfs_quota_us": "50000\n", "c/cpu.cfs_period_us": "100000\n", "p/pids.max": "max\n", "p/pids.events": "max 0\n", "other/pids.max": "1\n",
			},
			memory: 7000, freeMemory: none, cores: 1, processes: none, freeTasks: none, kills: "m/memory.oom_control", forks: "p/pids.events",
		},
		{
			name:   "the root of all groups",
			files:  map[string]string{"proc/self/cgroup": "0::/\n", "proc/self/mountinfo": version2, "cg/cgroup.procs": ""},
			memory: none, freeMemory: none, cores: none, processes: none, freeTasks: none,
		},
		{
			name:   "a container without controllers",
			files:  map[string]string{"proc/self/cgroup": "0::/\n", "proc/self/mountinfo": version2, "cg/cgroup.events": ""},
			memory: none, freeMemory: none, cores: none, processes: none, freeTasks: none, hidden: true,
		},
		{
			name:   "groups that are not mounted",
			files:  map[string]string{"proc/self/cgroup": "0::/job\n"},
			memory: none, freeMemory: none, cores: none, processes: none, freeTasks: none, hidden: true,
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			root := t.TempDir()
			tree := fstest.MapFS{}
			for name, text := range c.files {
				tree[name] = &fstest.MapFile{Data: []byte(text)}
			}
			require.NoError(t, os.CopyFS(root, tree))
			short := strings.NewReplacer(root+string(filepath.Separator), "").Replace
			v := hostlimit.Look(root)
			freeMemory, _ := v.FreeMemory()
			processes, freeTasks := v.Processes()
			assert.Equal(t, []int64{c.memory, c.freeMemory, c.cores, c.processes, c.freeTasks}, []int64{v.MemoryLimit(), freeMemory, v.CoreLimit(), processes, freeTasks})
			assert.Equal(t, c.kills, short(v.KillFile()))
			assert.Equal(t, c.forks, short(strings.Join(v.FailedForkFiles(), " ")))
			assert.Equal(t, c.hidden, v.ProcessesHidden)
		})
	}
}
