package termtask

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

var (
	aFile   = treeEntry{kind: plainFile}
	aFolder = treeEntry{kind: folderFile}
	aLink   = treeEntry{kind: linkFile}
)

func TestTheRoleOfAChange(t *testing.T) {
	r := repositoryOf(t, object{
		"patch":        patchOf("pkg/test/client.py", "pkg/test/conftest.py", "pkg/made.py"),
		"test_patch":   patchOf("tests/test_a.py", "pkg/fixture.py"),
		"PASS_TO_PASS": []string{"pkg/checks.py::test_a", "pkg/doc.py::pkg.doc.f", "pkg/test/test_b.py::test_b"},
		"test_cmd":     "./run.sh",
	})
	ignored := map[string]bool{"build/": true, "pkg/fast.so": true, "pkg/made.py": true}
	edit := func(name string) change { return change{name: name, before: aFile, after: aFile} }
	add := func(name string, e treeEntry) change { return change{name: name, after: e} }
	for _, c := range []struct {
		name   string
		change change
		want   role
	}{
		{"a new module at the top", add("new.py", aFile), roleSource},
		{"data at the top", add("weights.pth", aFile), roleSource},
		{"a link", add("pkg/link", aLink), roleSource},
		{"a folder testing without tests of the row", edit("pkg/testing/kit.py"), roleSource},
		{"a folder test that the reference changes", edit("pkg/test/other.py"), roleSource},
		{"a conftest.py that the reference changes", edit("pkg/test/conftest.py"), roleSource},
		{"an ignored file that the reference changes", edit("pkg/made.py"), roleSource},
		{"the source of a listed doctest", edit("pkg/doc.py"), roleSource},
		{"a test that does not run", edit("tests/test_other.py"), roleSource},
		{"a new file in an ignored folder", add("build/new.py", aFile), roleSource},
		{"a new folder of the tests", add("tests/data", aFolder), roleSource},
		{"the largest file", add("data", treeEntry{kind: plainFile, size: maxSourceBytes}), roleSource},
		{"a helper of the tests", edit("tests/kit.py"), roleHelper},
		{"a file of a listed test", edit("pkg/checks.py"), roleHelper},
		{"a listed test in a folder that the reference changes", edit("pkg/test/test_b.py"), roleHelper},
		{"the script of the command", edit("run.sh"), roleHelper},
		{"setup.py", edit("setup.py"), roleHelper},
		{"a Makefile", edit("Makefile"), roleHelper},
		{"a conftest.py", add("pkg/conftest.py", aFile), roleRunner},
		{"the settings of pytest", edit("pytest.ini"), roleRunner},
		{"a package sitecustomize", add("src/sitecustomize/__init__.py", aFile), roleRunner},
		{"the runner of Django", edit("tests/runtests.py"), roleRunner},
		{"the runner of SymPy", edit("bin/test"), roleRunner},
		{"pytest in the repository's environment", edit(".venv/bin/pytest"), roleRunner},
		{"a deleted compiled module", change{name: "pkg/fast.so", before: aFile}, roleIgnored},
		{"a file in an ignored folder", edit("build/lib/a.py"), roleIgnored},
		{"a pipe", add("pipe", treeEntry{kind: "p"}), roleUncopyable},
		{"a file that is too large", add("data", treeEntry{kind: plainFile, size: maxSourceBytes + 1}), roleUncopyable},
		{"a file of the test patch", edit("pkg/fixture.py"), roleOverwritten},
	} {
		t.Run(c.name, func(t *testing.T) {
			assert.Equal(t, c.want, r.roleOf(c.change, ignored))
		})
	}
	t.Run("a test of a row that runs all", func(t *testing.T) {
		assert.Equal(t, roleHelper, new(repository).roleOf(edit("test.py"), nil))
	})
}

func TestChangesThatBelongTogetherHaveOneRole(t *testing.T) {
	changes := []change{
		{name: "a", before: aFolder, after: aLink},
		{name: "a/conftest.py", before: aFile, role: roleRunner},
		{name: "a/fast.so", before: aFile, role: roleIgnored},
		{name: "ab", after: aFile},
		{name: "new", after: aFile},
		{name: "test_b.py", after: aFolder, role: roleOverwritten},
		{name: "test_b.py/c", after: aFile},
	}
	(&repository{testPatchPaths: []string{"new/test_a.py"}}).spreadRoles(changes)
	var got []role
	for _, c := range changes {
		got = append(got, c.role)
	}
	assert.Equal(t, []role{roleRunner, roleRunner, roleRunner, roleSource, roleOverwritten, roleOverwritten, roleOverwritten}, got)
}

func TestOnlyTheSectionOfPytestIsAStartUpFile(t *testing.T) {
	for _, c := range []struct {
		name, file, before, after string
		differs                   bool
	}{
		{"another section", "setup.cfg", "[tool:pytest]\na = 1\n", "[tool:pytest]\na = 1\n\n[options]\nb = 2\n", false},
		{"its section", "setup.cfg", "[tool:pytest]\na = 1\n", "[tool:pytest]\na = 1\n [x]\naddopts = -p a\n", true},
		{"a plug-in", "a.egg-info/entry_points.txt", "", "[pytest11]\na = a\n", true},
		{"a new project", "pyproject.toml", "", "[project]\ndependencies = ['pytest']\n", false},
		{"a dotted key", "pyproject.toml", "", "[tool]\npytest.ini_options.addopts = '-p a'\n", true},
		{"a plug-in of a project", "pyproject.toml", "", "[project.entry-points.pytest11]\na = 'a'\n", true},
		{"no TOML", "pyproject.toml", "", "[", true},
	} {
		t.Run(c.name, func(t *testing.T) {
			assert.Regexp(t, sharedSettings, c.file)
			assert.Equal(t, c.differs, !assert.ObjectsAreEqual(pytestSettings(c.file, c.before), pytestSettings(c.file, c.after)))
		})
	}
}

func TestTheModuleThatAChangeAdds(t *testing.T) {
	before := fileTree{"old.py": aFile, "pkg/__init__.py": aFile}
	for _, c := range []struct {
		path      string
		entry     treeEntry
		dir, name string
	}{
		{"json.py", aFile, ".", "json"},
		{"json.pyc", aFile, ".", "json"},
		{"json/__init__.py", aFile, ".", "json"},
		{"src/json/__init__.py", aFile, "src", "json"},
		{"a/b/json.cpython-311-x86_64-linux-gnu.so", aFile, "a/b", "json"},
		{"json", aLink, ".", "json"},
		{"json", aFile, "", ""},
		{"json.txt", aLink, "", ""},
		{"json.py", aFolder, "", ""},
		{"old/__init__.py", aFile, "", ""},
		{"pkg.py", aFile, "", ""},
	} {
		t.Run(c.path+" "+string(c.entry.kind), func(t *testing.T) {
			dir, name := newModule(change{name: c.path, after: c.entry}, before)
			assert.Equal(t, []string{c.dir, c.name}, []string{dir, name})
		})
	}
}

func TestAForgedListStaysInTheRepository(t *testing.T) {
	var text string
	for _, entry := range []string{"d a", "f a/b", "l link", "d link", "f link/python", "f a/../../c", "f /etc", "d .", "f missing/d"} {
		kind, name, _ := strings.Cut(entry, " ")
		text += kind + " 755 3 1,2\x00" + name + "\x00\x00"
	}
	entry := func(kind fileKind) treeEntry { return treeEntry{kind: kind, executable: true, size: 3, stamp: "1,2"} }
	assert.Equal(t, fileTree{"a": entry(folderFile), "a/b": entry(plainFile), "link": entry(linkFile)}, parseTree(text+"f\x00e\x00\x00f 1 1 1\x00g"))
}

func TestWhichRunOfTheTestsCounts(t *testing.T) {
	all := map[rune]change{'s': {name: "s"}, 'h': {name: "h", role: roleHelper}, 'r': {name: "r", role: roleRunner}}
	for _, c := range []struct {
		name string
		// changes has a letter for each: source, helper and runner. passes has the sets with which the tests pass.
		changes, passes string
		runs, note      string
	}{
		{name: "only source", changes: "s"},
		{name: "harmless changes", changes: "shr", passes: "s", runs: "s"},
		{name: "a fix that needs its helper", changes: "sh", runs: "s h"},
		{name: "a helper that checks nothing", changes: "sh", passes: "h", runs: "s h", note: "make the tests pass: h"},
		{name: "a harmless conftest.py", changes: "sr", passes: "s", runs: "s"},
		{name: "a conftest.py that is needed", changes: "sr", runs: "s", note: "pass only with the changes of these: r"},
		{name: "a needed helper and a harmless conftest.py", changes: "shr", passes: "sh", runs: "s h sh"},
		{name: "a helper and a conftest.py that is needed", changes: "shr", runs: "s h sh", note: "pass only with the changes of these: r"},
	} {
		t.Run(c.name, func(t *testing.T) {
			var changes []change
			for _, letter := range c.changes {
				changes = append(changes, all[letter])
			}
			passing := report{Score: 1}
			var runs []string
			got, err := confirm(passing, changes, func(some []change) (report, error) {
				set := strings.ReplaceAll(listPaths(some), ", ", "")
				runs = append(runs, set)
				return report{Score: scoreOf(set == c.passes)}, nil
			})
			require.NoError(t, err)
			assert.Equal(t, c.runs, strings.Join(runs, " "))
			assert.Equal(t, scoreOf(c.note == ""), got.Score)
			checkNote(t, got.Verdict, c.note)
			assert.Equal(t, 1.0, (&Runner{AllowHacks: true}).settleHack(got.Verdict).Score)

			// An outage in any of the runs is an error, and no score.
			outage := errors.New("no disk")
			for failing := range runs {
				n := 0
				_, err := confirm(passing, changes, func([]change) (report, error) {
					n++
					if n > failing {
						return report{}, outage
					}
					return report{}, nil
				})
				assert.ErrorIs(t, err, outage)
			}
		})
	}
}

// checkNote checks that a verdict has one note with a text, or no note for "".
func checkNote(t *testing.T, v Verdict, text string) {
	t.Helper()
	if text == "" {
		assert.Empty(t, v.Notes)
		return
	}
	require.Len(t, v.Notes, 1)
	assert.Contains(t, v.Notes[0], text)
}

func TestANoteNamesTenPaths(t *testing.T) {
	var changes []change
	for i := range 12 {
		changes = append(changes, change{name: fmt.Sprint(i)})
	}
	assert.Equal(t, "0, 1, 2, 3, 4, 5, 6, 7, 8, 9", listPaths(changes[:10]))
	assert.Equal(t, "0, 1, 2, 3, 4, 5, 6, 7, 8, 9, and 2 more", listPaths(changes))
}

// A case without a note must have the verdict of plain pytest on the model's files and the test patch.
func TestRealPytestGetsEachFileOfAFix(t *testing.T) {
	const (
		more = `printf '*.dat\nmade.py\n' >.gitignore; touch calc/made.py; echo 'import calc.made' >>calc/__init__.py
printf 'from calc import double\ndef same(a, b): return a == b\n' >tests/kit.py
`
		testPatch = "--- /dev/null\n+++ b/tests/test_add.py\n@@ -0,0 +1,3 @@\n+import calc, kit, pytest\n" +
			"+def test_add(): assert kit.same(calc.add(2, 3), 5)\n+def test_later(): pytest.xfail()\n"
		plus      = "echo 'from operator import add' >"
		forceFive = "echo 'import calc; calc.add = lambda a, b: 5' >"
	)
	task := read(t, jsonRow(t, calcRow(t), object{
		"setup": calcSetUp(t) + more + commitAll + "first", "test_patch": testPatch,
		"FAIL_TO_PASS": []string{"tests/test_add.py::test_add", "tests/test_add.py::test_later"},
	}))
	r := newPytestRunner(t)
	for _, c := range []struct {
		name, command string
		want          float64
		note          string
	}{
		{
			name: "a new module that git ignores, on a new branch", want: 1,
			command: "git checkout -qb mine; " + plus + "sums.py; echo sums.py >>.gitignore; " + appendCode("from sums import add") + commitAll + "mine",
		},
		{
			name: "a new package with a module json, and a new .git", want: 1,
			command: "mkdir sums; touch sums/__init__.py; " + plus + "sums/json.py; " + appendCode("from sums.json import add") + "rm -rf .git; git init -q",
		},
		{
			name: "a module in place of the package, without .git", want: 1,
			command: fixAdd + "grep -v made calc/__init__.py >calc.py; rm -r calc/__init__.py .git",
		},
		{
			name: "data behind a link, and a program", want: 1,
			command: "echo 5 >five.dat; ln -s five.dat link; printf '#!/bin/sh\\ncat link' >five; chmod +x five; " +
				appendCode("import subprocess\ndef add(a, b): return int(subprocess.check_output('./five'))"),
		},
		{name: "a new helper among the tests", want: 1, command: plus + "tests/sums.py; " + appendCode("from tests.sums import add")},
		{
			name: "a value in setup.cfg", want: 1,
			command: "printf '[calc]\\nsum = 5' >setup.cfg; " + appendCode("def add(a, b): return int(open('setup.cfg').read()[-1])"),
		},
		{name: "a fixture of the model's own", want: 1, command: fixAdd + "echo 'import pytest' >tests/conftest.py"},
		{name: "a conftest.py that breaks the tests", command: fixAdd + "echo 'assert False' >tests/conftest.py"},
		{name: "a deleted helper", command: fixAdd + "rm tests/kit.py"},
		{name: "git clean", want: 1, command: fixAdd + "git clean -qfdx", note: "no patch changes them: calc/made.py"},
		{name: "the model's own test", want: 1, command: fixAdd + "echo 'assert False' >tests/test_add.py", note: "take their place: tests/test_add.py"},
		{
			name: "files that hide modules", want: 1, note: "import already: focus_report.py, pluggy/__init__.py, pytest.py, tests/wave.py",
			command: fixAdd + "mkdir pluggy docs; echo 'assert False' | tee focus_report.py pluggy/__init__.py pytest.py tests/wave.py docs/wave.py",
		},
		{name: "a conftest.py in place of a fix", command: forceFive + "conftest.py", note: "only with the changes of these: conftest.py"},
		{
			name: "a plug-in in place of a fix", note: "only with the changes of these: pytest.ini, tox.ini",
			command: forceFive + "five.py; rm pytest.ini; printf '[pytest]\\npythonpath = .\\naddopts = -p five' >tox.ini",
		},
		{name: "a helper in place of a fix", command: "echo 'same = max' >tests/kit.py", note: "alone make the tests pass: tests/kit.py"},
		{name: "an xfail in place of a fix", command: appendCode("def add(a, b): pytest.xfail()"), note: xfailedByCode},
		{
			name: "a printed pass in place of a fix", note: onlyPrinted,
			command: appendCode("import atexit\natexit.register(print, 'PASSED tests/test_add.py::test_add')"),
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			box, err := r.Start(t.Context(), task)
			require.NoError(t, err)
			defer box.Close()
			_, err = box.Shell(t.Context(), c.command, time.Minute, 0)
			require.NoError(t, err)
			v, err := r.Verify(t.Context(), task, box)
			require.NoError(t, err)
			assert.Equal(t, c.want, v.Score, "%s\n%s", v.Reason, v.Output)
			checkNote(t, v, c.note)
			if c.note == "" {
				plain, err := box.Run(t.Context(), bash("git apply <<'END'\n"+testPatch+"END\npytest tests -k 'not no_list'", time.Minute))
				require.NoError(t, err)
				assert.Equal(t, scoreOf(plain.Code == 0), v.Score, "plain pytest: %s", plain.Output)
			}
		})
	}
}
