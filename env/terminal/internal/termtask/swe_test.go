package termtask

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// patchOf returns a patch that changes the only line of each file from 1 to 2.
func patchOf(names ...string) (patch string) {
	for _, name := range names {
		patch += "--- a/" + name + "\n+++ b/" + name + "\n@@ -1 +1 @@\n-1\n+2\n"
	}
	return patch
}

func sweRow(t *testing.T, changes object) string {
	return jsonRow(t, object{"base_commit": "abc", "patch": patchOf("pkg/a.py"), "FAIL_TO_PASS": `["tests/test_a.py::test_a"]`}, changes)
}

func repositoryOf(t *testing.T, changes object) *repository {
	r, err := readRepository(&Task{}, columnsOf([]byte(sweRow(t, changes))))
	require.NoError(t, err)
	return r
}

func TestTheImageOfARow(t *testing.T) {
	for _, c := range []struct {
		name    string
		columns object
		want    Image
	}{
		{"SWE-bench", object{"repo": "Pallets/Flask", "instance_id": "Pallets__flask-1"}, Image{Ref: "swebench/sweb.eval.x86_64.pallets_1776_flask-1", guessed: true}},
		{"SWE-Gym", object{"repo": "getmoto/moto", "instance_id": "getmoto__moto-1"}, Image{Ref: "xingyaoww/sweb.eval.x86_64.getmoto_s_moto-1", guessed: true}},
		{"an unknown repository", object{"repo": "a/b", "instance_id": "a__b-1"}, Image{guessed: true}},
		{"image_name", object{"repo": "pallets/flask", "image_name": "c"}, Image{Ref: "c"}},
		{"docker_image comes before it", object{"docker_image": "b", "image_name": "c"}, Image{Ref: "b"}},
		{"image comes first", object{"image": "a", "docker_image": "b"}, Image{Ref: "a"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			assert.Equal(t, c.want, read(t, sweRow(t, c.columns)).Image)
		})
	}
}

func TestDefaultsOfARepository(t *testing.T) {
	task := read(t, sweRow(t, nil))
	assert.Equal(t, SWE, task.Kind)
	assert.Equal(t, "/testbed", task.dir)
	assert.Equal(t, 30*time.Minute, task.testTimeout)
	assert.Equal(t, patchOf("pkg/a.py"), task.Solution)
	assert.NotNil(t, task.solve)
	assert.True(t, task.Scored())

	assert.Nil(t, read(t, sweRow(t, object{"patch": ""})).solve)
	assert.Equal(t, "Undo this patch, which has made the bug:\n"+patchOf("pkg/a.py"), read(t, sweRow(t, object{"image_name": "a"})).Solution)
}

func TestOnlyThePatchOfSWESmithIsABug(t *testing.T) {
	failToPass := []string{"tests/test_a.py::test_a", "tests/test_a.py::test_b", "pkg/b.py::pkg.b.doctest", "test_c (C)"}
	for _, c := range []struct {
		name    string
		columns object
		isBug   bool
	}{
		{"SWE-smith", object{"image_name": "a"}, true},
		{"no image_name", object{}, false},
		{"a test patch", object{"image_name": "a", "test_patch": patchOf("tests/test_a.py")}, false},
		{"an eval_script", object{"image_name": "a", "eval_script": "pytest"}, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			c.columns["FAIL_TO_PASS"] = failToPass
			c.columns["PASS_TO_PASS"] = []string{"tests/test_old.py::test_a"}
			r := repositoryOf(t, c.columns)
			if c.isBug {
				assert.Equal(t, []string{patchOf("pkg/a.py"), "", ""}, []string{r.bug, r.fix, r.commit})
				assert.Equal(t, []string{"tests/test_a.py"}, r.hiddenTests())
				return
			}
			assert.Equal(t, []string{"", patchOf("pkg/a.py"), "abc"}, []string{r.bug, r.fix, r.commit})
			assert.Empty(t, r.hiddenTests())
		})
	}
}

func TestTheFilesOfBothListsAreRun(t *testing.T) {
	r := repositoryOf(t, object{
		"FAIL_TO_PASS": []string{"tests/z.py::test_a", "tests/z.py::Class::test_b[a::b c]"},
		"PASS_TO_PASS": `["tests/a.py::test_a", "[100%]", "tests/z.py::test_c"]`,
		"test_files":   []string{"tests/it's.py"},
	})
	assert.Contains(t, r.testScript(), `for name in 'tests/a.py' 'tests/it'\''s.py' 'tests/z.py' ; do`)
}

func TestTheCommandOfEachRepository(t *testing.T) {
	const (
		listed  = ` "${files[@]}"`
		english = "export LANG=en_US.UTF-8 LC_ALL=en_US.UTF-8 LANGUAGE=en_US:en"
		django  = "./tests/runtests.py --verbosity 2 --settings=test_sqlite --parallel 1 'admin.test_a'"
	)
	testPatch := patchOf("tests/admin/test_a.py", "tests/admin/data.json") + "+[case testOne]\n+[case testTwo]\n"
	for _, c := range []struct {
		name            string
		columns         object
		before, command string
		// passLine shows that the test test_a has passed, to the parser of the repository. pytest has no parser.
		passLine string
	}{
		{name: "pytest", columns: object{"repo": "pallets/flask"}, command: "pytest -rA" + listed},
		{name: "test_cmd", columns: object{"repo": "dask/dask", "test_cmd": "pytest -x"}, command: "pytest -x" + listed},
		{name: "install_config", columns: object{"install_config": `{"test_cmd": "pytest -q"}`}, command: "pytest -q" + listed},
		{name: "mypy", columns: object{"repo": "python/mypy"}, command: "pytest -n0 -rA -k 'testOne or testTwo'" + listed},
		{name: "requests", columns: object{"repo": "psf/requests"}, before: "python -m pip install --no-deps --no-build-isolation .", command: "pytest -rA" + listed},
		{name: "Sphinx", columns: object{"repo": "sphinx-doc/sphinx"}, command: "python -m pytest -rA" + listed},
		{name: "dask", columns: object{"repo": "dask/dask"}, command: "pytest -n0 -rA" + listed},
		{name: "conan", columns: object{"repo": "conan-io/conan"}, before: "export PYTHONPATH=$PYTHONPATH:$PWD", command: "pytest -n0 -rA" + listed},
		{name: "pydantic", columns: object{"repo": "swesmith/pydantic__pydantic.acb0f10f"}, command: "/root/.local/bin/uv run --no-sync pytest -rA" + listed},
		{name: "Django 4", columns: object{"repo": "Django/Django", "version": "4.2"}, command: django, passLine: "test_a ... ok"},
		{
			name: "Django 3", columns: object{"repo": "django/django", "version": 3.1}, command: django, passLine: "test_a ... ok",
			before: "sed -i '/en_US.UTF-8/s/^# //g' /etc/locale.gen && locale-gen; " + english,
		},
		{
			name: "Django 1.9", columns: object{"repo": "django/django", "version": "1.9"}, passLine: "test_a ... ok",
			before: english + " PYTHONIOENCODING=utf8; python setup.py install", command: "./tests/runtests.py --verbosity 2 'admin.test_a'",
		},
		{
			name: "SymPy", columns: object{"repo": "sympy/sympy"}, passLine: "test_a ok",
			command: "PYTHONWARNINGS=ignore::UserWarning,ignore::SyntaxWarning bin/test -C --verbose 'tests/admin/test_a.py'",
		},
		{name: "Tornado", columns: object{"repo": "swesmith/tornadoweb__tornado.d5ac65c1"}, command: "python -m tornado.test --verbose", passLine: "test_a ... ok"},
		{name: "slugify", columns: object{"repo": "swesmith/un33k__python-slugify.872b3750"}, command: "python test.py --verbose", passLine: "test_a ... ok"},
	} {
		t.Run(c.name, func(t *testing.T) {
			c.columns["test_patch"] = testPatch
			r := repositoryOf(t, c.columns)
			assert.Equal(t, c.before, r.before)
			assert.Equal(t, c.command, strings.TrimSpace(r.command))
			assert.Contains(t, r.testScript(), "\n"+c.before+"\n")
			if c.passLine == "" {
				assert.Nil(t, r.parse)
				return
			}
			require.NotNil(t, r.parse)
			assert.Equal(t, results{"test_a": passed}, r.parse(c.passLine).results)
		})
	}
}

func TestAnEvalScriptReplacesTheCommand(t *testing.T) {
	script := repositoryOf(t, object{"eval_script": "git apply -\ntox --current-env -epy39 -v -- tests/a.py"}).testScript()
	assert.True(t, strings.HasSuffix(script, "/.focus/plugin\ngit apply -\npython -m pytest -rA tests/a.py"), script)
}

func TestWhatIsNoResultOfATest(t *testing.T) {
	const noTest = "no test has run"
	for _, c := range []struct {
		name                 string
		parse                func(string) outcome
		output, pluginReport string
		reason               string
	}{
		{name: "pytest did not start", output: "PASSED test_a", reason: noTest},
		{name: "an empty line of the report", pluginReport: "\n", reason: noTest},
		{name: "an unknown status", pluginReport: `["great", "test_a"]`},
		{name: "a pass after a failure", pluginReport: `["failed", "test_a"]` + "\n" + `["passed", "test_a"]`},
		{name: "an ok before any test", parse: readUnittest, output: "ok\n", reason: noTest},
		{name: "an ok after a traceback", parse: readUnittest, output: "test_a ... FAIL\nFAIL: test_a\ntest_a ... ok\n"},
		{name: "an ok after the tests end", parse: readUnittest, output: "test_b ... ok\n+ : '>>>>> End Test Output'\ntest_a ... ok\n"},
		{name: "an ok before the tests start", parse: readUnittest, output: " test_a ... ok\n+ : '>>>>> Start Test Output'\ntest_b ... ok\n"},
		{name: "a line of SymPy without a test", parse: readSympy, output: "all ok\ntest_a\ntest_a s\n", reason: noTest},
		{
			name: "an ok of SymPy after all files", parse: readSympy,
			output: "a.py[2]\ntest_a F\ntest_b ok [FAIL]\nb.py[1]\ntest_c ok [OK]\n___ a.py:test_a ___\ntest_a ok\n",
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := &repository{parse: c.parse, failToPass: []string{"test_a"}}
			v := r.grade(c.output, c.pluginReport)
			assert.Zero(t, v.Score)
			assert.Equal(t, c.reason, v.Reason)
		})
	}
}

func TestAFailedTestAtTheTopCannotBePrintedAsPassed(t *testing.T) {
	r := &repository{passToPass: []string{"test_top.py::test_a"}}
	assert.Zero(t, r.grade("PASSED test_top.py::test_a\n", `["failed", "test_top.py::test_a"]`).Score)
}

// The cases are those for which parse_log_django has special code.
func TestDjangoPrintsBetweenANameAndItsResult(t *testing.T) {
	for _, c := range []struct{ name, output string }{
		{"a migration", "Applying sites.0002_alter_domain_unique...test_a (A) ... ok\n"},
		{"the head of the output", "test_a (A) ... Testing against Django installed in /a\nb ... c\nno issues (0 silenced).\nok\n"},
		{"two blanks", "test_a (A) ...  OK\n"},
	} {
		t.Run(c.name, func(t *testing.T) {
			assert.Equal(t, passed, readUnittest(c.output).results["test_a (A)"])
		})
	}
}

func TestThePathsOfAPatch(t *testing.T) {
	for _, c := range []struct {
		name, patch string
		want        []string
	}{
		{"two files", "diff --git a/z.py b/z.py\n" + patchOf("z.py", "a/b.py"), []string{"z.py", "a/b.py"}},
		{"a new file", "--- /dev/null\n+++ b/new.py\n", []string{"new.py"}},
		{"a deleted file", "--- a/old.py\n+++ /dev/null\n", []string{"old.py"}},
		{"a new name", "diff --git a/old.py b/new.py\nrename from old.py\nrename to new.py\n", []string{"new.py", "old.py"}},
		{"a blank", "--- a/my file.py\t\n+++ b/my file.py\t2020-01-01\n", []string{"my file.py"}},
		{"quotes", `+++ "b/caf\303\251.py"` + "\n", []string{"café.py"}},
		{"line ends of Windows", "+++ b/a.py\r\n", []string{"a.py"}},
		{"nothing", "", nil},
	} {
		t.Run(c.name, func(t *testing.T) {
			assert.Equal(t, c.want, patchedPaths(c.patch))
		})
	}
}
