package termtask

import (
	"context"
	"errors"
	"path"
	"reflect"
	"slices"
	"strings"

	"github.com/BurntSushi/toml"

	"focus/internal/sandbox"
	"focus/internal/text/lazyregexp"
)

// role says how a change of the model to the repository is treated. Of two roles that fit, the later constant counts.
type role int

const (
	// roleSource is a change of the source code, which always reaches the tests.
	roleSource role = iota
	// roleHelper is a helper or data of the tests. Its change reaches the tests, but must not be what makes them pass.
	roleHelper
	// roleRunner is a start-up file of the test runner. The tests must pass both with and without the change.
	roleRunner

	// Changes with the remaining roles never reach the tests. leftOutBecause has the reasons.
	roleIgnored
	roleUncopyable
	roleHidesModule
	roleOverwritten
)

var leftOutBecause = map[role]string{
	roleIgnored:     "the repository ignores these files of the image, so no patch changes them",
	roleUncopyable:  "these are pipes, sockets or files of more than 100 MiB",
	roleHidesModule: "these would hide a module that Python can import already",
	roleOverwritten: "the task's own tests take their place",
}

var (
	testFolder = lazyregexp.New(`^(.*?/)??(tests?|testing|unittests|test-data)/`)
	testFile   = lazyregexp.New(`(^|/)(test_[^/]*|[^/]*_test|tests?)\.py$`)
	// startUpFile matches the files that Python or pytest obeys without being asked, a virtual environment in the
	// repository, and the test runners of Django and SymPy.
	startUpFile = lazyregexp.New(`(^|/)(conftest\.py|runtests\.py|\.?pytest\.(ini|toml))$|(^|/)(site|user)customize(\.|/|$)|` +
		`^\.?venv/|^bin/(test|get_sympy\.py)$|^tests/test_sqlite\.py$`)
	// sharedSettings matches the files in which pytest has a section beside the sections of other tools.
	sharedSettings = lazyregexp.New(`(^|/)(setup\.cfg|tox\.ini|pyproject\.toml|[^/]*\.(dist|egg)-info/entry_points\.txt)$`)
)

// looksLikeTest reports whether a path has the name of a test file or a conftest.py, or is a file with tests that the
// row lists.
func (r *repository) looksLikeTest(name string) bool {
	return testFile.MatchString(name) || path.Base(name) == "conftest.py" || r.listedTests[name]
}

// isListedTest reports whether a file has tests that the row lists, and is not changed by the reference solution. The
// source file of a doctest such as calc/add.py::calc.add does not count.
func (r *repository) isListedTest(name string) bool {
	isTest := r.looksLikeTest(name) || r.inTestFolder(name)
	return isTest && slices.Contains(r.testFiles, name) && !slices.Contains(r.referencePaths, name)
}

// inTestFolder reports whether a path lies in a folder of this row's tests. The name of a folder is not enough:
// django/test and numpy/testing are source.
func (r *repository) inTestFolder(name string) bool {
	folder := testFolder.FindString(name)
	inFolder := func(other string) bool { return strings.HasPrefix(other, folder) }
	hasTests := slices.ContainsFunc(r.testFiles, inFolder) || slices.ContainsFunc(r.testPatchPaths, inFolder)
	return folder != "" && hasTests && !slices.ContainsFunc(r.referencePaths, inFolder)
}

// isHelper reports whether a path can decide what the tests check, or how they are started.
func (r *repository) isHelper(name string) bool {
	if testFile.MatchString(name) && !r.isListedTest(name) {
		// A test file that the row does not list does not run, so the model's own tests cost no second run. Only a row
		// that names no test files runs them all.
		return r.testFiles == nil && r.testPatchPaths == nil
	}
	starts := slices.Contains(r.commandWords, name) || name == "setup.py" || name == "Makefile"
	return starts || r.isListedTest(name) || r.inTestFolder(name)
}

// roleOf returns how a change of the model is treated, judged by its path and by the kind of file. ignored has the
// files of the untouched repository that git ignores, and such folders with a slash at the end.
func (r *repository) roleOf(c change, ignored map[string]bool) role {
	switch {
	case slices.Contains(r.testPatchPaths, c.name):
		// SWE-bench checks these files out again before it applies the test patch.
		return roleOverwritten
	case r.bug != "" && r.isListedTest(c.name):
		// SWE-smith checks out the files of its listed tests again, in run_patch_in_container of
		// swesmith/harness/utils.py.
		return roleOverwritten
	case c.after.kind == plainFile && c.after.size > maxSourceBytes,
		!slices.Contains([]fileKind{noFile, plainFile, folderFile, linkFile}, c.after.kind):
		return roleUncopyable
	case slices.Contains(r.referencePaths, c.name):
		// The model may change whatever the reference solution changes, even a conftest.py. Otherwise no fix could
		// pass.
		return roleSource
	case !c.isNew() && isIgnored(c.name, ignored):
		// Ignore changes to existing files that git ignores: `git clean -fdx` removes the compiled modules of the
		// image. SWE-bench, which gets a patch, still has them.
		return roleIgnored
	case c.isNew() && c.after.kind == folderFile:
		// A new folder counts as source code, because each file in it has its own role, and needs the folder.
		return roleSource
	case startUpFile.MatchString(c.name):
		// A conftest.py can report every test as passed.
		return roleRunner
	case r.isHelper(c.name):
		return roleHelper
	}
	return roleSource
}

func isIgnored(name string, ignored map[string]bool) bool {
	for dir := name; dir != "."; dir = path.Dir(dir) {
		if ignored[dir+"/"] {
			return true
		}
	}
	return ignored[name]
}

// assignRoles decides for each change of the model how it is treated. before has the files of the untouched sandbox.
func (r *repository) assignRoles(ctx context.Context, model, untouched *sandbox.Box, changes []change, before fileTree) error {
	ignored, err := ignoredPaths(ctx, untouched)
	if err != nil {
		return blameTask(err)
	}
	hiding, err := r.hidingModules(ctx, untouched, changes, before)
	if err != nil {
		return blameTask(err)
	}
	for i := range changes {
		c := &changes[i]
		c.role = r.roleOf(*c, ignored)
		if slices.Contains(r.referencePaths, c.name) {
			continue
		}
		if hiding[c.name] {
			c.role = max(c.role, roleHidesModule)
		}
		if c.role < roleRunner && sharedSettings.MatchString(c.name) {
			// A fix may need a new entry point in setup.cfg, so the file counts as part of the test runner only if
			// pytest's own section has changed.
			differs, err := pytestSettingsDiffer(ctx, model, untouched, path.Join(r.dir, c.name))
			if err != nil {
				return err
			}
			if differs {
				c.role = roleRunner
			}
		}
	}
	r.spreadRoles(changes)
	return nil
}

// spreadRoles gives the same role to changes that can only be applied together, such as a folder and its files.
func (r *repository) spreadRoles(changes []change) {
	for i, c := range changes {
		isBelow := func(name string) bool { return strings.HasPrefix(name, c.name+"/") }
		isFile := c.after.kind == plainFile || c.after.kind == linkFile
		if isFile && slices.ContainsFunc(r.testPatchPaths, isBelow) {
			// The test patch needs a folder where the model has put a file or a link.
			changes[i].role = roleOverwritten
		}
		if !c.swapsFolder() && (c.after.kind != folderFile || c.role == roleSource) {
			continue
		}
		// The path and everything below it get the strictest role among them. A link in place of the folder tests would
		// remove a conftest.py there, and a file needs its folder.
		for _, other := range changes {
			if isBelow(other.name) && other.role != roleIgnored {
				changes[i].role = max(changes[i].role, other.role)
			}
		}
		for j, other := range changes {
			if isBelow(other.name) {
				changes[j].role = changes[i].role
			}
		}
	}
}

func ignoredPaths(ctx context.Context, box *sandbox.Box) (map[string]bool, error) {
	c := git("git ls-files -z --others --ignored --exclude-standard --directory")
	c.Quiet = true
	c.Output = maxListBytes
	text, err := mustRun(ctx, box, "listing the ignored files", c)
	ignored := map[string]bool{}
	for name := range strings.SplitSeq(text, "\x00") {
		ignored[name] = true
	}
	return ignored, err
}

func pytestSettingsDiffer(ctx context.Context, model, untouched *sandbox.Box, name string) (bool, error) {
	var settings []any
	for _, box := range []*sandbox.Box{model, untouched} {
		text, err := box.Get(ctx, name, maxSourceBytes)
		if err != nil && !errors.Is(err, sandbox.ErrNotExist) {
			return false, err
		}
		settings = append(settings, pytestSettings(name, string(text)))
	}
	return !reflect.DeepEqual(settings[0], settings[1]), nil
}

// pytestSettings returns the part of a file of [sharedSettings] that pytest reads.
func pytestSettings(name, text string) any {
	if path.Ext(name) == ".toml" {
		var file struct{ Tool, Project map[string]any }
		if _, err := toml.Decode(text, &file); err != nil {
			// The file is no valid TOML here. The parser of pytest may accept more, so every change of the file counts.
			return text
		}
		entryPoints, _ := file.Project["entry-points"].(map[string]any)
		return []any{file.Tool["pytest"], entryPoints["pytest11"]}
	}
	var lines []string
	inSection := false
	for line := range strings.Lines(text) {
		// The sections are [pytest], [tool:pytest] and [pytest11]. As in iniconfig, an indented line is no header.
		if strings.HasPrefix(line, "[") {
			inSection = strings.Contains(line, "pytest")
		}
		if inSection && strings.TrimSpace(line) != "" {
			lines = append(lines, strings.TrimSpace(line))
		}
	}
	return lines
}
