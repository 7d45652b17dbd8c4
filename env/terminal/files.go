package terminal

import (
	"maps"
	"slices"
	"strings"

	"focus/internal/sandbox"
	"focus/internal/task/filediff"
	"focus/rollout"
)

// A training sequence lists at most maxFiles changed paths for a turn, and maxPath bytes of each.
const (
	maxFiles = filediff.MaxFiles
	maxPath  = 300
)

// filesOf returns the written and deleted paths of a turn, as a run stores them. It returns nil if there are none.
func filesOf(changes []sandbox.Change) *rollout.Files {
	deleted := map[string]bool{}
	for _, c := range changes {
		deleted[pathOf(c)] = c.Deleted
	}
	return listFiles(deleted, len(changes)-len(deleted))
}

// pathOf returns the path of a changed file as a run stores it: shortened, and valid UTF-8.
func pathOf(c sandbox.Change) string {
	return strings.ToValidUTF8(c.Path[:min(len(c.Path), maxPath)], "\uFFFD")
}

// diffsOf returns the diffs of the changes that were compared.
func diffsOf(changes []sandbox.Change) (diffs []rollout.FileDiff) {
	for _, c := range changes {
		if c.Patch != "" || c.Missing != "" {
			diffs = append(diffs, rollout.FileDiff{Path: pathOf(c), Patch: c.Patch, Missing: c.Missing})
		}
	}
	return diffs
}

// diffsSince returns the diffs of all commands after an earlier point of the rollout, the oldest first.
func (p *point) diffsSince(earlier *point) (diffs []rollout.FileDiff) {
	for ; p != earlier; p = p.parent {
		diffs = slices.Concat(p.Diffs, diffs)
	}
	return diffs
}

// patchBytes returns the size in bytes of the diffs of a command.
func (a answer) patchBytes() (n int) {
	for _, d := range a.Diffs {
		n += len(d.Patch)
	}
	return n
}

// filesSince returns the paths that the commands after an earlier point of the rollout have changed. The last change of
// a path counts.
func (p *point) filesSince(earlier *point) *rollout.Files {
	deleted, more := map[string]bool{}, 0
	for ; p != earlier; p = p.parent {
		if p.Files == nil {
			continue
		}
		for i, path := range slices.Concat(p.Files.Deleted, p.Files.Written) {
			if _, later := deleted[path]; !later {
				deleted[path] = i < len(p.Files.Deleted)
			}
		}
		more += p.Files.More
	}
	return listFiles(deleted, more)
}

// listFiles sorts paths into written and deleted ones. more counts the paths that were left out before.
func listFiles(deleted map[string]bool, more int) *rollout.Files {
	if len(deleted) == 0 {
		return nil
	}
	paths := slices.Sorted(maps.Keys(deleted))
	if len(paths) > maxFiles {
		// Paths near the root go first, so that the thousand files of a build do not hide the one that was edited.
		slices.SortStableFunc(paths, func(a, b string) int { return strings.Count(a, "/") - strings.Count(b, "/") })
		more += len(paths) - maxFiles
		paths = slices.Sorted(slices.Values(paths[:maxFiles]))
	}
	files := &rollout.Files{More: more}
	for _, path := range paths {
		if deleted[path] {
			files.Deleted = append(files.Deleted, path)
		} else {
			files.Written = append(files.Written, path)
		}
	}
	return files
}
