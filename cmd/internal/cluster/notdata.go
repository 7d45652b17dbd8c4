package cluster

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"focus/cmd/internal/job"
	"focus/internal/batch/rundir"
	"focus/internal/text/lazyregexp"
)

var (
	// ofKernel matches paths whose files describe a machine or a process. Some look like plain files.
	ofKernel = lazyregexp.New(`^/(proc|sys|dev/(fd|pts|mqueue))(/|$)|^/dev$`)
	// inWorkFolder matches what focus makes beside the lock in a sandbox.dir, or in the --dir of a worker.
	inWorkFolder = lazyregexp.New(`^(job\d+|kept|downloads|images-[0-9a-f]{8}|` + runPrefix + `\w+)$`)
)

// notData has the folders that a job writes itself. They change while it runs, and no worker needs them.
type notData []fs.FileInfo

// notDataOf returns the folders that hold no data of the user, for a job whose run is in the folder run: that folder,
// the sandboxes' folder and focus's cache.
func notDataOf(p *job.Plan, run string) (folders notData) {
	paths := []string{run, p.Config.Sandbox.Dir}
	if cache, err := os.UserCacheDir(); err == nil {
		paths = append(paths, filepath.Join(cache, "focus"))
	}
	for _, path := range paths {
		if info := job.FileOrFolder(path); info != nil {
			folders = append(folders, info)
		}
	}
	return folders
}

// has reports whether a path is no data of the user: one of these folders, the folder of another run, a cache, or a
// link into the kernel's files.
func (n notData) has(path string) bool {
	info := job.FileOrFolder(path)
	if info == nil || leadsToKernel(path) {
		return true
	}
	if !info.IsDir() {
		return !info.Mode().IsRegular()
	}
	contains := func(name string) bool { return job.PlainFile(filepath.Join(path, name)) != nil }
	if slices.ContainsFunc(n, func(own fs.FileInfo) bool { return os.SameFile(info, own) }) || contains(rundir.RunName) || contains("CACHEDIR.TAG") {
		return true
	}
	if !contains("LOCK") { // a database of the user has one too
		return false
	}
	entries, _ := os.ReadDir(path) // then nothing is sent from it
	return slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return e.IsDir() && inWorkFolder.MatchString(e.Name()) })
}

// hasBelow is has for a path and each folder between it and base.
func (n notData) hasBelow(base, path string) bool {
	base = filepath.Clean(base)
	for path = filepath.Clean(path); path != base && path != filepath.Dir(path); path = filepath.Dir(path) {
		if n.has(path) {
			return true
		}
	}
	return false
}

func leadsToKernel(path string) bool {
	abs, _ := realPath(path) // the assignment reports a lost working directory
	target, err := filepath.EvalSymlinks(abs)
	return err != nil || ofKernel.MatchString(target)
}
