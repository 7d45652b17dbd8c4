package termtask

import (
	"context"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"

	"focus/internal/sandbox"
	"focus/internal/text/lazyregexp"
)

// The model's changes are the difference between its files and the files of an untouched sandbox. Its .git and its
// .gitignore play no part, because it may remove or rewrite both.

const (
	// maxSourceBytes is the most bytes of a file that is copied to the verifier. GitHub takes no larger one.
	maxSourceBytes = 100 << 20
	// maxListBytes bounds the list of a repository's files.
	maxListBytes = 32 << 20
)

// fileKind is the type of a file, as the letter that find prints for %y.
type fileKind string

const (
	noFile     fileKind = ""
	plainFile  fileKind = "f"
	folderFile fileKind = "d"
	linkFile   fileKind = "l"
)

// treeEntry describes a path of a repository.
type treeEntry struct {
	kind fileKind
	// executable says that the file is executable, which is all that git keeps of a mode.
	executable bool
	size       int64
	// stamp has the mtime and the ctime. A file of the image has the same times in each sandbox until it is written.
	stamp string
	// target is the target of a symbolic link.
	target string
}

// fileTree has the entries of a repository by their relative paths.
type fileTree map[string]treeEntry

// change is a path of the repository that differs before and after the model's work.
type change struct {
	name          string
	before, after treeEntry
	role          role
}

// listTree lists the working folder, without what git, Python and pytest keep there for themselves.
func listTree(ctx context.Context, box *sandbox.Box) (fileTree, error) {
	const find = `find . -mindepth 1 -regex '.*/\(\.git\|__pycache__\|\.pytest_cache\)' -prune -o -printf '%y %m %s %T@,%C@\0%P\0%l\0'`
	text, err := runOnPaths(ctx, box, "listing the repository", find, nil)
	return parseTree(text), err
}

// runOnPaths runs a command as root and returns its whole standard output. The command gets the paths on its standard
// input, in the form for xargs -0.
func runOnPaths(ctx context.Context, box *sandbox.Box, step, command string, names []string) (string, error) {
	c := sandbox.Cmd{Args: []string{"bash", "--norc", "-c", command}, Env: []string{"LC_ALL=C"}, Time: setUpTimeout, Output: maxListBytes, Quiet: true}
	for _, name := range names {
		c.Input = append(c.Input, "./"+name+"\x00"...)
	}
	text, err := mustRun(ctx, box, step, asRoot(c))
	if len(text) >= maxListBytes {
		return "", fmt.Errorf("%s %w: it has too many files", step, errFailed)
	}
	return text, err
}

// parseTree reads the output of [listTree]. The model can have replaced find, so an entry counts only in a folder
// that is listed before it. Then no path leaves the repository, by .. or through a link.
func parseTree(text string) fileTree {
	tree := fileTree{}
	for fields := range slices.Chunk(strings.Split(text, "\x00"), 3) {
		facts := strings.Fields(fields[0])
		if len(fields) < 3 || len(facts) != 4 {
			continue
		}
		name := fields[1]
		parent := path.Dir(name)
		inFolder := parent == "." || tree[parent].kind == folderFile
		if !fs.ValidPath(name) || name == "." || !inFolder || tree.has(name) {
			continue
		}
		mode, _ := strconv.ParseUint(facts[1], 8, 32)
		size, _ := strconv.ParseInt(facts[2], 10, 64)
		tree[name] = treeEntry{kind: fileKind(facts[0]), executable: mode&0o100 != 0, size: size, stamp: facts[3], target: fields[2]}
	}
	return tree
}

func (t fileTree) has(name string) bool { return t[name].kind != noFile }

// compareTrees returns the paths that differ between two listings of a repository, and the files for which only their
// content can tell.
func compareTrees(before, after fileTree) (changed, unsure []string) {
	all := maps.Clone(before)
	maps.Copy(all, after)
	for name := range all {
		a, b := before[name], after[name]
		switch {
		case a.kind != b.kind || a.target != b.target:
			changed = append(changed, name)
		case a.kind != plainFile:
		case a.size != b.size || a.executable != b.executable:
			changed = append(changed, name)
		case a.stamp != b.stamp:
			unsure = append(unsure, name)
		}
	}
	return changed, unsure
}

// findChanges returns the model's changes in the order of their paths, and the files of the untouched sandbox.
func findChanges(ctx context.Context, model, untouched *sandbox.Box) (changes []change, before fileTree, err error) {
	before, err = listTree(ctx, untouched)
	if err != nil {
		return nil, nil, blameTask(err)
	}
	after, err := listTree(ctx, model)
	if err != nil {
		return nil, nil, err
	}
	changed, unsure := compareTrees(before, after)
	oldHashes, err := hashFiles(ctx, untouched, unsure)
	if err != nil {
		return nil, nil, blameTask(err)
	}
	newHashes, err := hashFiles(ctx, model, unsure)
	if err != nil {
		return nil, nil, err
	}
	for i, name := range unsure {
		if oldHashes[i] != newHashes[i] {
			changed = append(changed, name)
		}
	}
	slices.Sort(changed)
	for _, name := range changed {
		changes = append(changes, change{name: name, before: before[name], after: after[name]})
	}
	return changes, before, nil
}

// hashFiles returns a line of sha256sum for each file.
func hashFiles(ctx context.Context, box *sandbox.Box, names []string) ([]string, error) {
	const step = "reading the repository"
	text, err := runOnPaths(ctx, box, step, "xargs -0 -r sha256sum", names)
	lines := slices.Collect(strings.Lines(text))
	if err == nil && len(lines) != len(names) {
		err = fmt.Errorf("%s %w: sha256sum gave %d lines for %d files", step, errFailed, len(lines), len(names))
	}
	return lines, err
}

// needsInstall matches the paths whose change takes effect only when the repository is installed again: sources
// that are compiled, and the settings of the build.
var needsInstall = lazyregexp.New(`\.(c|cc|cpp|h|hpp|pyx|pxd|pxi|tp|in)$|^(setup\.(py|cfg)|pyproject\.toml)$`)

// topPackage matches the file that makes a package. An editable install may know only those that existed at its time.
var topPackage = lazyregexp.New(`^(src/)?[^/]+/__init__\.py$`)

// applyChanges copies some of the model's changes to the repository into the verifier's sandbox.
func (r *repository) applyChanges(ctx context.Context, from, to *sandbox.Box, changes []change) error {
	var deletedFolders, code []string
	install := false
	// replaced has the folders that the model has replaced with a file or a link, and the paths that were in them.
	replaced := map[string]bool{}
	for _, c := range changes {
		if replaced[path.Dir(c.name)] {
			// This path is gone with its folder. Removing it again would follow the link.
			replaced[c.name] = true
			continue
		}
		replaced[c.name] = c.swapsFolder() && c.before.kind == folderFile
		if c.before.kind == folderFile && c.after.kind == noFile {
			deletedFolders = append(deletedFolders, c.name)
			continue
		}
		if err := applyChange(ctx, from, to, path.Join(r.dir, c.name), c); err != nil {
			return fmt.Errorf("carry a change to the tests: %w", err)
		}
		install = install || needsInstall.MatchString(c.name) || c.isNew() && topPackage.MatchString(c.name)
		if c.role == roleSource && !r.looksLikeTest(c.name) {
			code = append(code, path.Join(r.dir, c.name))
		}
	}
	// A folder stays if it still has a file, because the deletion of that file was not applied.
	slices.Reverse(deletedFolders)
	if _, err := runOnPaths(ctx, to, "removing folders", "xargs -0 -r rmdir; true", deletedFolders); err != nil {
		return err
	}
	if install {
		if err := to.Put(ctx, installMark, 0o644, nil); err != nil {
			return err
		}
	}
	return to.Put(ctx, changedCodeFile, 0o644, []byte(strings.Join(code, "\x00")))
}

// applyChange copies one change of the model to an absolute path in the verifier's sandbox. Call it for a folder before
// the paths in that folder.
func applyChange(ctx context.Context, from, to *sandbox.Box, name string, c change) error {
	switch c.after.kind {
	case folderFile:
		// Remove the old path first: Put would keep a link to a folder, and the files below would be written through
		// it.
		if err := to.Remove(ctx, name); err != nil {
			return err
		}
		return to.Put(ctx, name, fs.ModeDir|0o755, nil)
	case linkFile:
		return to.Put(ctx, name, fs.ModeSymlink, []byte(c.after.target))
	case plainFile:
		// Remove the byte code, because Python takes a compiled file for valid if its source has the same size and was
		// written in the same second.
		if err := to.Remove(ctx, path.Dir(name)+"/__pycache__"); err != nil {
			return err
		}
		content, err := from.Get(ctx, name, maxSourceBytes)
		if err != nil {
			return err
		}
		if c.after.executable {
			return to.Put(ctx, name, 0o755, content)
		}
		return to.Put(ctx, name, 0o644, content)
	}
	return to.Remove(ctx, name)
}

func (c change) isNew() bool { return c.before.kind == noFile }

// swapsFolder reports whether a folder has taken the place of a file or a link, or the reverse.
func (c change) swapsFolder() bool {
	return !c.isNew() && c.after.kind != noFile && (c.before.kind == folderFile) != (c.after.kind == folderFile)
}
