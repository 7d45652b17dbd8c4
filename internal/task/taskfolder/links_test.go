package taskfolder

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/tidwall/gjson"
)

func TestOnlyLinksToTheBlobsOfTheHubAreFollowed(t *testing.T) {
	const (
		snapshot = "datasets--a--b/snapshots/1/task"
		blobs    = "../../../blobs/"
	)
	hash := strings.Repeat("a", 40)
	second := strings.Repeat("b", 64)
	for _, c := range []struct {
		name, dir, target string
		// inBlobs is the target of a link in the folder blobs, with the name second.
		inBlobs, want string
	}{
		{name: "a blob", dir: snapshot, target: blobs + hash, want: "own"},
		{name: "a shared blob", dir: snapshot, target: blobs + second, inBlobs: "../../blobs/bb/" + second, want: "shared"},
		{name: "a blob that leads on", dir: snapshot, target: blobs + second, inBlobs: "../../token"},
		{name: "another file in blobs", dir: snapshot, target: blobs + "notes"},
		{name: "another file of the cache", dir: snapshot, target: "../../../../token"},
		{name: "a blob of another repository", dir: snapshot, target: "../../../../datasets--a--c/blobs/" + hash},
		{name: "a missing blob", dir: snapshot, target: blobs + second},
		{name: "a folder that is not in the cache", dir: "other/snapshots/1/task", target: blobs + hash},
	} {
		t.Run(c.name, func(t *testing.T) {
			cache := writeFolder(t, map[string]string{
				c.dir + "/task.toml": "", "datasets--a--b/blobs/" + hash: "own", "blobs/bb/" + second: "shared",
				"datasets--a--b/blobs/notes": "no", "datasets--a--c/blobs/" + hash: "no", "other/blobs/" + hash: "no", "token": "no",
			})
			require.NoError(t, os.Symlink(c.target, filepath.Join(cache, c.dir, "instruction.md")))
			if c.inBlobs != "" {
				require.NoError(t, os.Symlink(c.inBlobs, filepath.Join(cache, "datasets--a--b/blobs", second)))
			}
			text, err := Row(filepath.Join(cache, c.dir))
			if c.want == "" {
				assert.ErrorContains(t, err, "instruction.md is a link to "+c.target)
				assert.ErrorContains(t, err, "--local-dir")
				return
			}
			require.NoError(t, err)
			assert.Equal(t, c.want, gjson.GetBytes(text, "prompt").Str)
		})
	}
}

func TestLinksThatLeaveTheFolder(t *testing.T) {
	for _, c := range []struct {
		name, path, link string
		refused          bool
	}{
		{"data of the tests", "tests/data/a", "../../../a", true},
		{"an absolute link", "solution/a", "/a", true},
		{"the folder above a Dockerfile", "environment", "../shared", true},
		{"a link that stays inside", "tests/a", "../b", false},
		{"a link for the image", "environment/python", "/usr/bin/python3", false},
		{"a name that begins like a part", "tests2", "/a", false},
	} {
		t.Run(c.name, func(t *testing.T) {
			err := checkLink(file{path: c.path, link: c.link})
			assert.Equal(t, c.refused, err != nil, err)
		})
	}
}
