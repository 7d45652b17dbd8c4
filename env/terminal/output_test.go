package terminal

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"focus/internal/sandbox"
	"focus/rollout"
)

func TestOutputText(t *testing.T) {
	for _, c := range []struct {
		name, output string
		omitted      int64
		want         string
	}{
		{name: "text that just fits", output: "a\tb \x1b\r\nc", want: "a\tb \x1b\r\nc"},
		{name: "a run of bytes that are no text", output: "a\x00\x1f\xffb\x00", want: "a\uFFFDb\uFFFD"},
		{name: "two ends", output: "abcdwxyz", omitted: 100, want: "abcd\n[100 bytes are left out]\nwxyz"},
		{name: "ends that grow as text", output: "ab\x00de\x00yz", omitted: 100, want: "ab\n[104 bytes are left out]\nyz"},
		{name: "too long only as text", output: "abc\x00\x00xyz", want: "abc\n[4 bytes are left out]\nxyz"},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := sandbox.Result{Output: []byte(c.output),
				Omitted: c.omitted}
			assert.Equal(t, c.want, outputText(r, 8))
		})
	}
}

func TestARowListsTheFilesNearTheRoot(t *testing.T) {
	assert.Nil(t, filesOf(nil))

	var changes []sandbox.Change
	var built []string
	for i := range 60 {
		built = append(built, fmt.Sprintf("/app/build/%02d", i))
		changes = append(changes, sandbox.Change{Path: built[i]})
	}
	changes = append(changes, sandbox.Change{Path: "/app/main.c"}, sandbox.Change{Path: "/app/old.c", Deleted: true})
	want := &rollout.Files{Written: append(built[:48:48], "/app/main.c"), Deleted: []string{"/app/old.c"}, More: 12}
	assert.Equal(t, want, filesOf(changes))

	long := "/" + strings.Repeat("a", 299)
	want = &rollout.Files{Written: []string{long}, More: 1}
	assert.Equal(t, want, filesOf([]sandbox.Change{{Path: long + "1"}, {Path: long + "2"}}))
}

func TestTheLastChangeOfAPathCounts(t *testing.T) {
	after := func(parent *point, files *rollout.Files) *point {
		return &point{parent: parent, Files: files}
	}
	before := after(&point{}, &rollout.Files{Written: []string{"/earlier"}})
	p := after(before, &rollout.Files{Written: []string{"/a", "/c"}, Deleted: []string{"/b"}, More: 2})
	p = after(p, nil)
	p = after(p, &rollout.Files{Written: []string{"/b"}, Deleted: []string{"/a"}, More: 3})
	assert.Equal(t, &rollout.Files{Written: []string{"/b", "/c"}, Deleted: []string{"/a"}, More: 5}, p.filesSince(before))
}
