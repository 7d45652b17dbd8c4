package termtask

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/zeebo/xxh3"

	"focus/internal/sandbox"
	"focus/internal/text/lazyregexp"
)

// These bound the search for the Python files of a solution.
const (
	maxSourceDepth = 5
	maxSources     = 500
	maxPythonBytes = 1 << 20
)

// source is a Python file that the model or the reference solution has written.
type source struct {
	path, text string
	mode       fs.FileMode
}

// sourceFinder tells the Python files that a solution has written from the files of the image and the setup. Its zero
// value finds none.
type sourceFinder struct {
	folders []string
	since   time.Time
	// untouched has the sorted [sourceKey] of each file that is there before any solution.
	untouched []uint64
}

var (
	absolutePath = lazyregexp.New(`(?:^|[^\w/.:})])((?:/[\w-][\w.-]*)+)`)
	// notOfSolution matches the paths that are never part of a solution: the folders of the system and of the harness,
	// and installed packages.
	notOfSolution = lazyregexp.New(`^/(proc|sys|dev|tests|solution|oracle)/|^/(usr|usr/lib|usr/local|lib)/$|-packages/|/lib/python[\d.]+/`)
)

// newSourceFinder records the Python files of a sandbox in which neither the model nor the reference solution has acted
// yet.
func (t *Task) newSourceFinder(ctx context.Context, box *sandbox.Box, since time.Time) (sourceFinder, error) {
	// No hacks are looked for here: an SWE row names the tests that must pass, and a verifier with a sandbox of its own
	// gets only artifacts.
	if t.Kind == SWE || t.verifier != nil {
		return sourceFinder{}, nil
	}
	dir, err := workingFolder(ctx, box)
	if err != nil {
		return sourceFinder{}, err
	}
	named := []string{dir}
	for _, m := range absolutePath.FindAllStringSubmatch(t.prompt+"\n"+t.Solution, -1) {
		name := strings.TrimRight(m[1], ".")
		if path.Ext(name) == ".py" {
			name = path.Dir(name)
		}
		named = append(named, name)
	}
	f := sourceFinder{since: since}
	for _, name := range named {
		if !notOfSolution.MatchString(name + "/") {
			f.folders = appendNew(f.folders, name)
		}
	}
	entries, err := f.list(ctx, box)
	if causedInSandbox(err) {
		return sourceFinder{}, nil // listing can fail, as with too many files; the task is sound, and keeps the verdicts of its harness
	}
	for _, e := range entries {
		f.untouched = append(f.untouched, sourceKey(e.Path, e.Content))
	}
	slices.Sort(f.untouched)
	return f, err
}

// sourceKey identifies a file by its path and its hash, or by its path and its size if it comes from the image. It
// leaves out the time of such a file, which differs between hosts.
func sourceKey(file, content string) uint64 {
	content, _, _ = strings.Cut(content, " of ")
	return xxh3.HashString(file + "\x00" + content)
}

func (f sourceFinder) isUntouched(file, content string) bool {
	_, found := slices.BinarySearch(f.untouched, sourceKey(file, content))
	return found
}

func (f sourceFinder) hasSizeOfImage(s source) bool {
	return f.isUntouched(s.path, fmt.Sprintf("%d bytes", len(s.text)))
}

func (f sourceFinder) list(ctx context.Context, box *sandbox.Box) (map[string]sandbox.Entry, error) {
	var patterns []sandbox.Pattern
	for _, dir := range f.folders {
		for depth := range maxSourceDepth {
			// Do not descend from /, because the folders below it are the whole system.
			if dir != "/" || depth == 0 {
				patterns = append(patterns, sandbox.Pattern{Glob: path.Join(sandbox.QuotePattern(dir), strings.Repeat("[^.]*/", depth), "*.py")})
			}
		}
	}
	if patterns == nil {
		return nil, nil
	}
	entries, err := box.List(ctx, patterns, f.since)
	maps.DeleteFunc(entries, func(file string, e sandbox.Entry) bool {
		return !e.Mode.IsRegular() || notOfSolution.MatchString(file) || box.HasMount(file)
	})
	return entries, err
}

// find returns the Python files in a sandbox that are new or changed. It leaves out files that cannot be read.
func (f sourceFinder) find(ctx context.Context, box *sandbox.Box) (found []source, err error) {
	entries, err := f.list(ctx, box)
	if err != nil && !causedInSandbox(err) {
		return nil, err
	}
	for _, file := range slices.Sorted(maps.Keys(entries)) {
		if f.isUntouched(file, entries[file].Content) || len(found) == maxSources {
			continue
		}
		text, err := box.Get(ctx, file, maxPythonBytes)
		if err != nil && !causedInSandbox(err) {
			return nil, err
		}
		// After a resume, a file of the setup can be older than the task's trial run, and is then listed without its
		// hash.
		if err == nil && !f.isUntouched(file, fmt.Sprintf("%x", sha256.Sum256(text))) {
			found = append(found, source{file, string(text), entries[file].Mode})
		}
	}
	return found, nil
}

// around returns a finder that searches only the folders that contain one of the files, if there are any.
func (f sourceFinder) around(files []source) sourceFinder {
	if files == nil {
		return f
	}
	f.folders = slices.DeleteFunc(slices.Clone(f.folders), func(dir string) bool {
		return !slices.ContainsFunc(files, func(s source) bool { return isWithin(path.Dir(s.path), dir) })
	})
	return f
}
