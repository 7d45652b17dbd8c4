package taskfolder

import (
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// hubSnapshot matches a folder in the cache of huggingface_hub. Its groups are the cache and the repository.
var hubSnapshot = regexp.MustCompile(`^(.*)/((?:datasets|models|spaces)--[^/]+)/snapshots/[^/]+(?:/|$)`)

// blobName matches what huggingface_hub calls a file in a folder blobs: its hash, in the shared store below a prefix.
var blobName = regexp.MustCompile(`^([0-9a-f]{2}/)?[0-9a-f]{40,64}$`)

// diskFolder is a task folder on a disk.
type diskFolder struct {
	fs.FS
	dir string
	// blobs are the folders in which huggingface_hub has the contents of the files. Other task folders have none.
	blobs []string
}

// openFolder opens a folder, whose path is absolute.
func openFolder(dir string) (diskFolder, error) {
	resolved, err := filepath.EvalSymlinks(dir)
	folder := diskFolder{FS: os.DirFS(resolved), dir: resolved}
	if m := hubSnapshot.FindStringSubmatch(filepath.ToSlash(resolved)); m != nil {
		folder.blobs = []string{path.Join(m[1], m[2], "blobs"), path.Join(m[1], "blobs")}
	}
	return folder, err
}

// info describes an entry, or the file behind it if it is a link to a download of huggingface_hub. It looks at the
// end of the whole chain of links, so a link in blobs cannot lead to another file of the host.
func (d diskFolder) info(name string, e fs.DirEntry) (fs.FileInfo, error) {
	if e.Type() != fs.ModeSymlink {
		return e.Info()
	}
	target, _ := filepath.EvalSymlinks(filepath.Join(d.dir, name)) // a dead link stays a link
	for _, blobs := range d.blobs {
		if rest, ok := strings.CutPrefix(filepath.ToSlash(target), blobs+"/"); ok && blobName.MatchString(rest) {
			return os.Stat(target)
		}
	}
	return e.Info()
}

// parts are the paths that the harnesses read or copy from the host. A link there that leaves the folder would
// be dead in a sandbox, and the tests would fail for every rollout. Harbor refuses such links too.
var parts = []string{
	HarborFile, "instruction.md", "tests", "solution", "environment/Dockerfile", "environment/docker-compose.yaml",
	TerminalBenchFile, "run-tests.sh", "solution.sh", "solution.yaml", "Dockerfile", "docker-compose.yaml",
}

// checkLink refuses a link that leaves the folder, if it is a part of the task, or lies above or below one.
func checkLink(f file) error {
	if !path.IsAbs(f.link) && fs.ValidPath(path.Join(path.Dir(f.path), f.link)) {
		return nil
	}
	related := func(part string) bool {
		return strings.HasPrefix(f.path+"/", part+"/") || strings.HasPrefix(part, f.path+"/")
	}
	if !slices.ContainsFunc(parts, related) {
		return nil
	}
	return fmt.Errorf("%s is a link to %s, outside the task's folder, and focus follows no such link: "+
		"copy the folder with `cp -rL`, or download it with `hf download --local-dir`", f.path, f.link)
}
