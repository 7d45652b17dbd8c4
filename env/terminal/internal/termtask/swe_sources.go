package termtask

import (
	"context"
	"fmt"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"

	"focus/internal/sandbox"
)

// maxSourceBytes is the most bytes of a file that is copied to the verifier.
const maxSourceBytes = 64 << 20

var (
	testFolder = regexp.MustCompile(`^(.*?/)??(tests?|testing|unittests|test-data)/`)
	testFile   = regexp.MustCompile(`(^|/)(test_[^/]*|[^/]*_test|tests?)\.py$`)
	// implicitConfig matches files that Python, pytest or pip obey without being asked.
	implicitConfig = regexp.MustCompile(`(^|/)(conftest\.py|(site|user)customize[^/]*|setup\.(py|cfg)|pyproject\.toml|\.?pytest\.(ini|toml)|tox\.ini|` +
		`[^/]*\.(pth|pyc|dist-info|egg-info)|__pycache__|\.git|\.?venv|site-packages)(/|$)|^bin/`)
	// compiledSource matches files whose change takes effect only after a build.
	compiledSource = regexp.MustCompile(`\.(c|cc|cpp|h|hpp|pyx|pxd|pxi|tp|in)$`)
)

// isTest reports whether a path belongs to the tests. A folder such as django/test is source if the reference changes it.
func (r *repository) isTest(name string) bool {
	if slices.Contains(r.referencePaths, name) {
		return false
	}
	folder := testFolder.FindString(name)
	inTestFolder := folder != "" && !r.referenceChanges(folder)
	return inTestFolder || testFile.MatchString(name)
}

// referenceChanges reports whether the reference changes a file in a folder, whose name ends with a slash.
func (r *repository) referenceChanges(folder string) bool {
	return slices.ContainsFunc(r.referencePaths, func(name string) bool { return strings.HasPrefix(name, folder) })
}

// isSource reports whether a change of a path reaches the verifier. top has the names at the top of the
// untouched repository.
func (r *repository) isSource(name string, top []string) bool {
	if slices.Contains(r.referencePaths, name) {
		// The model may change whatever the reference changes, even setup.py. Otherwise no fix could pass.
		return true
	}
	first, _, inFolder := strings.Cut(name, "/")
	if !slices.Contains(top, first) && !r.referenceChanges(first+"/") {
		// A new name at the top, such as pytest.py, could hide a module that the verifier imports.
		return false
	}
	if !inFolder && path.Ext(name) != ".py" {
		// Other files at the top, such as a Makefile, can say how the tests run.
		return false
	}
	// A conftest.py can report every test as passed, and a changed test can assert nothing.
	return !implicitConfig.MatchString(name) && !r.isTest(name) && !slices.Contains(r.testFiles, name)
}

// change is a path that the model has changed, with its new mode as git writes it.
type change struct{ name, mode string }

// changedSources returns the changes that reach the verifier. diff is the output of git diff-index --raw -z.
func (r *repository) changedSources(diff string, top []string) (changes []change) {
	ofTestPatch := patchedPaths(r.testPatch)
	// Each change is ":old-mode new-mode old-hash new-hash status", and then its path.
	fields := strings.Split(diff, "\x00")
	for i := 0; i+1 < len(fields); i += 2 {
		header := strings.Fields(fields[i])
		name := fields[i+1]
		if len(header) < 2 || !fs.ValidPath(name) {
			// The model can have replaced git, and a path such as pkg/../../usr/bin/python leaves the repository.
			continue
		}
		// The test patch would not apply to a file that the model has changed.
		if r.isSource(name, top) && !slices.Contains(ofTestPatch, name) {
			changes = append(changes, change{name: name, mode: header[1]})
		}
	}
	return changes
}

// copyChangedSources copies the model's changes of source files into the verifier's sandbox. git runs in the
// model's sandbox. If the model has replaced it, it can only give a wrong list of the model's own changes.
func (r *repository) copyChangedSources(ctx context.Context, from, to *sandbox.Box) ([]string, error) {
	top, err := mustRun(ctx, to, "ls", bash(`printf '%s\0' *`, setUpTimeout))
	if err != nil {
		return nil, blameTask(err)
	}
	// The comparison has its own index, so it does not matter what the model has staged or committed.
	compare := git(`export GIT_INDEX_FILE=/.focus/index
rm -f $GIT_INDEX_FILE*
git read-tree ` + startRef + `
git add -A --ignore-errors || true
git diff-index --cached --raw --no-renames -z ` + startRef)
	compare.Quiet = true
	compare.Output = readBytes
	diff, err := mustRun(ctx, from, "listing the changes in "+r.dir, compare)
	if err != nil {
		return nil, err
	}
	changes := r.changedSources(diff, strings.Split(top, "\x00"))
	for _, c := range changes {
		if err := copyFile(ctx, from, to, path.Join(r.dir, c.name), c.mode); err != nil {
			return nil, err
		}
	}
	if slices.ContainsFunc(changes, func(c change) bool { return compiledSource.MatchString(c.name) }) {
		// A fix in a .pyx or .c file would fail against the compiled module of the image.
		return nil, to.Put(ctx, rebuildMark, 0o644, nil)
	}
	return nil, nil
}

// copyFile copies a file with a mode of git. Links and submodules stay as they were.
func copyFile(ctx context.Context, from, to *sandbox.Box, name, mode string) error {
	if mode == "000000" { // the model has deleted the file
		return to.Remove(ctx, name)
	}
	perm, regular := map[string]fs.FileMode{"100644": 0o644, "100755": 0o755}[mode]
	if !regular {
		return nil
	}
	content, err := from.Get(ctx, name, maxSourceBytes)
	if err != nil {
		return fmt.Errorf("carry a file to the tests: %w", err)
	}
	return to.Put(ctx, name, perm, content)
}
