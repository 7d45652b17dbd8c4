package termtask

import (
	"context"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"focus/internal/sandbox"
	"focus/internal/text/lazyregexp"
)

//go:embed focus_modules.py
var modulesScript []byte

// moduleFile matches the files from which Python imports a module or a package. Its groups are the folder and the name.
var moduleFile = lazyregexp.New(`^(?:(.*?)/)??(\w+)(?:/__init__)?(?:\.pyc?|(?:\.[\w-]+)?\.so)$`)

// newModule returns the folder and the name of the module that a change adds. The name is "" if it adds none.
func newModule(c change, before fileTree) (dir, name string) {
	m := moduleFile.FindStringSubmatch(c.name)
	switch {
	case !c.isNew() || c.after.kind == folderFile:
		return "", ""
	case m != nil:
		dir, name = path.Clean(m[1]), m[2]
	case c.after.kind == linkFile && path.Ext(c.name) == "":
		// A link without an extension can lead to a package.
		dir, name = path.Dir(c.name), path.Base(c.name)
	default:
		return "", ""
	}
	stem := path.Join(dir, name)
	if before.has(stem+".py") || before.has(stem+"/__init__.py") {
		// A package that replaces a module of the same name, such as adder/ for adder.py, hides nothing new, even if
		// the image has an installed copy.
		return "", ""
	}
	return dir, name
}

// importFolders returns the folders that the test runner puts on Python's path.
func (r *repository) importFolders(before fileTree) map[string]bool {
	folders := map[string]bool{".": true}
	for _, name := range slices.Concat(r.testFiles, r.testPatchPaths) {
		// pytest puts the first folder above a test that is no package on Python's path.
		dir := path.Dir(name)
		for dir != "." && before.has(dir+"/__init__.py") {
			dir = path.Dir(dir)
		}
		folders[dir] = folders[dir] || path.Ext(name) == ".py"
	}
	for _, word := range r.commandWords {
		// Python puts the folder of a script such as bin/test on its path.
		if before[word].kind == plainFile && !r.looksLikeTest(word) && !before.has(path.Dir(word)+"/__init__.py") {
			folders[path.Dir(word)] = true
		}
	}
	return folders
}

// hidingModules returns the new files that would hide a module from outside the repository, as a pytest.py does.
func (r *repository) hidingModules(ctx context.Context, untouched *sandbox.Box, changes []change, before fileTree) (map[string]bool, error) {
	var names []string
	for _, c := range changes {
		dir, name := newModule(c, before)
		// A new json.py in a package has the name pkg.json, and hides nothing.
		if name != "" && (dir == "." || !before.has(dir+"/__init__.py")) {
			names = append(names, name)
		}
	}
	if names == nil {
		return nil, nil
	}
	known, err := r.askPython(ctx, untouched, names)
	if err != nil {
		return nil, err
	}
	folders := r.importFolders(before)
	hiding := map[string]bool{}
	for _, c := range changes {
		dir, name := newModule(c, before)
		onPath := folders[dir] || slices.Contains(known.Folders, dir)
		hiding[c.name] = onPath && slices.Contains(known.Modules, name)
	}
	return hiding, nil
}

// pythonAnswer is what focus_modules.py writes.
type pythonAnswer struct {
	// Modules are the asked names that Python can import from outside the repository.
	Modules []string
	// Folders are the folders of the repository that are on Python's path.
	Folders []string
}

var (
	pythonProgram = lazyregexp.New(`(?m)(?:^|\s)([\w./-]*python[\d.]*) +-m +(?:pytest|unittest)\b`)
	// choosesPython matches the lines with which an eval_script enters its environment.
	choosesPython = lazyregexp.New(`(?m)^(source|\.|conda activate|export) .*`)
)

// findPython is shell code that sets $python to the Python of the tests: $1 if the test command names one, or else the
// interpreter of the program pytest.
const findPython = `of_pytest=$(sed -n '1s/^#! *\(\/usr\/bin\/env \)\?\([^ ]*python[^ ]*\).*/\2/p' "$(command -v pytest)" 2>/dev/null)
for python in "$1" "$of_pytest" python python3; do
	if command -v "$python" >/dev/null; then break; fi
done
`

// askPython runs focus_modules.py with the Python and the variables of the tests.
func (r *repository) askPython(ctx context.Context, box *sandbox.Box, names []string) (answer pythonAnswer, err error) {
	const (
		script = pluginDir + "/focus_modules.py"
		file   = pluginDir + "/modules"
	)
	// Install focus's pytest plug-in too, because it is one of the modules that a new file could hide.
	err = errors.Join(putPlugin(ctx, box), box.Put(ctx, script, 0o644, modulesScript), box.Put(ctx, file, 0o644, []byte(strings.Join(names, "\n"))))
	if err != nil {
		return answer, err
	}
	python := r.python
	if m := pythonProgram.FindStringSubmatch(r.testCommand()); m != nil {
		python = m[1]
	}
	enter := activate + strings.Join(choosesPython.FindAllString(r.evalScript, -1), "\n") + "\n"
	const step = "asking Python for its modules"
	if _, err := mustRun(ctx, box, step, asRoot(bash(enter+findPython+`"$python" `+script+" "+file, setUpTimeout, python))); err != nil {
		return answer, err
	}
	text, err := box.Get(ctx, file, maxListBytes)
	if err != nil {
		return answer, err
	}
	if err := json.Unmarshal(text, &answer); err != nil {
		return answer, fmt.Errorf("%s %w: %v", step, errFailed, err)
	}
	return answer, nil
}
