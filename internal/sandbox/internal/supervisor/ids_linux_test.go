package supervisor

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
)

// The rules are those of user_namespaces(7): no id occurs twice, and a line of a child lies within one of its parent.
func TestSubordinateIDsBecomeAMapThatLinuxTakes(t *testing.T) {
	for _, c := range []struct{ name, file, want string }{
		{"none", "other:100000:65536\n", "[{0 1000 1}]"},
		{"as useradd gives them", "me:100000:65536\n", "[{0 1000 1} {1 100000 65535}]"},
		{"several ranges", "me:300000:60000\n1000:100000:10000\nme:500000:5\n", "[{0 1000 1} {1 100000 10000} {10001 300000 55535}]"},
		{"few", "me:100000:2000", "[{0 1000 1} {1 100000 2000}]"},
		{"ranges that overlap", "me:100000:10\n1000:100000:10\nme:100002:3\nme:100005:10\n", "[{0 1000 1} {1 100000 10} {11 100010 5}]"},
		{"the user's own id", "me:990:20\n", "[{0 1000 1} {1 990 10} {11 1001 9}]"},
		{"bad lines", "me\n#me:1:1\nme:x:5\nme:5:-1\nme:7:0\n\n", "[{0 1000 1}]"},
	} {
		t.Run(c.name, func(t *testing.T) {
			m := below(AllIDs, mapOnto(1000, parseSubordinate(c.file, []string{"1000", "me"})))
			require.Equal(t, c.want, fmt.Sprint(m))
			child := passOn(AllIDs, m)
			require.Len(t, child, len(m))
			for i, line := range child {
				require.Equal(t, []int{m[i].ContainerID, m[i].ContainerID, m[i].Size}, []int{line.ContainerID, line.HostID, line.Size})
			}
		})
	}
}

func TestASandboxOfRootLacksTheIDOfRoot(t *testing.T) {
	require.Equal(t, idMap{{Size: AllIDs}}, passOn(AllIDs, idMap{{HostID: unusedID, Size: AllIDs}, {ContainerID: AllIDs, Size: 1}}))
}
