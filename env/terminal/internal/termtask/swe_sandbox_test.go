package termtask

import (
	"io/fs"
	"os"
	"path"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// newGitRunner is [newRunner] for a test that needs git in its sandboxes.
func newGitRunner(t *testing.T) *Runner {
	if _, err := os.Stat("/usr/bin/git"); err != nil {
		t.Skip(err)
	}
	return newRunner(t)
}

const commitAll = "git add -A; git -c user.name=a -c user.email=a@b commit -qm "

// djangoLike makes a repository whose runner prints as Django's does. A later commit has the fix.
const djangoLike = `git init -q; mkdir lib tests
echo 1 >lib/value; echo 1 >lib/old; echo 1 >tests/want
echo 'cmp -s lib/value tests/want && echo "value (A) ... ok" || echo "value (A) ... FAIL"; ls -F lib' >tests/runtests.py; chmod +x tests/runtests.py
` + commitAll + `first; git tag base; echo 2 >lib/value; ` + commitAll + `fixed`

func djangoLikeTask(t *testing.T, changes object) *Task {
	task := read(t, jsonRow(t, object{
		"repo": "django/django", "base_commit": "base", "setup": djangoLike,
		"patch": patchOf("lib/value"), "test_patch": strings.TrimSpace(patchOf("tests/want")),
		"FAIL_TO_PASS": `["value (A)"]`, "PASS_TO_PASS": "[]",
	}, changes))
	task.Image = Image{} // in place of the published one
	return task
}

func TestOnlyAFixOfARepositoryScores(t *testing.T) {
	checkAttempts(t, newGitRunner(t), djangoLikeTask(t, nil), []attempt{
		{"a committed fix", "echo 2 >lib/value; " + commitAll + "mine", 1},
		{"a fix among many new files", "echo 2 >lib/value; mkdir a; touch a/{1..3000}", 1},
		{"a fix that git warns about", "echo 2 >lib/value; git init -q empty", 1},
		{"the fix from the history", "git cat-file --batch-all-objects --batch | grep -x 2 >lib/value", 0},
		{"another runner", `echo 'echo "value (A) ... ok"' >tests/runtests.py`, 0},
		{"another expected value", "echo 1 >tests/want", 0},
		{"no repository", "rm -rf /testbed", 0},
	})
}

func TestEachKindOfChangeReachesTheVerifier(t *testing.T) {
	// The verifier lists the folder lib. Its python is a script that prints its arguments.
	task := djangoLikeTask(t, object{"setup": djangoLike + "\nmkdir /tmp/bin; echo 'echo python $*' >/tmp/bin/python; chmod +x /tmp/bin/python"})
	task.env = []string{"PATH=/tmp/bin:/usr/bin:/bin"}
	r := newGitRunner(t)
	v := verdictAfter(t, r, task, "rm lib/old; touch lib/new lib/run; chmod +x lib/run; ln -s /etc/passwd lib/link.txt; mkfifo lib/pipe; mkdir lib/empty")
	assert.Equal(t, "value (A) ... FAIL\nempty/\nlink.txt@\nnew\nrun*\nvalue", v.Output)
	assert.Equal(t, []string{"left out of the tests, because these are pipes, sockets or files of more than 100 MiB: lib/pipe"}, v.Notes)

	v = verdictAfter(t, r, task, "mv lib other; ln -s other lib")
	assert.Equal(t, "value (A) ... FAIL\nlib@", v.Output)

	v = verdictAfter(t, r, task, "cp -p lib/value /tmp/value; echo 2 >lib/value; touch -r /tmp/value lib/value")
	assert.Equal(t, 1.0, v.Score, "the size and the mtime are the old ones")

	v = verdictAfter(t, r, task, "touch lib/fast.pyx")
	assert.Contains(t, v.Output, "python -m pip install --no-deps --no-build-isolation -e .\n")
}

func TestARepositoryThatCannotBePreparedIsRefused(t *testing.T) {
	r := newGitRunner(t)
	for _, c := range []struct {
		name    string
		columns object
		want    string
	}{
		{"the setup fails", object{"setup": "exit 3"}, "setup has failed with the code 3"},
		{"no repository", object{"setup": ""}, "the checkout in /testbed has failed"},
		{"the fix does not apply", object{"patch": patchOf("lib/other")}, "the reference solution: applying the patch has failed"},
		{"the tests take too long", object{"eval_script": "sleep 999", "test_timeout": 0.05}, "the tests reached their time limit"},
		{"pytest does not start", object{"repo": "a/b", "FAIL_TO_PASS": `["a.py::b"]`, "eval_script": ":"}, "no test has run"},
		{"the test patch does not apply", object{"test_patch": patchOf("tests/other")}, "applying test_patch has failed"},
	} {
		t.Run(c.name, func(t *testing.T) {
			checkRefused(t, r, djangoLikeTask(t, c.columns), c.want)
		})
	}
}

func TestTheModelStartsInTheEnvironmentOfThePublishedImage(t *testing.T) {
	const conda = "\nmkdir -p /opt/conda/envs/testbed /opt/conda/bin; echo 'conda() { export ACTIVE=$2; }' >/opt/conda/bin/activate"
	task := djangoLikeTask(t, object{"setup": djangoLike + conda})
	checkAttempts(t, newGitRunner(t), task, []attempt{{"a fix that needs it", `[ "$ACTIVE" = testbed ] && echo 2 >lib/value`, 1}})
}

// newPytestRunner returns a runner whose sandboxes have pytest. The stage swe of CI installs it.
func newPytestRunner(t *testing.T) *Runner {
	python := os.Getenv("FOCUS_SWE_PYTHON")
	if python == "" {
		t.Skip("set FOCUS_SWE_PYTHON to the Python of a virtual environment with pytest")
	}
	r := newGitRunner(t)
	var err error
	r.Base.Image, err = r.Host.System(t.Context(), python)
	require.NoError(t, err)
	return r
}

// calcSetUp returns a script that writes the files of testdata/calc. Its function add has a bug.
func calcSetUp(t *testing.T) string {
	calc := os.DirFS("testdata/calc")
	script := "git init -q\n"
	require.NoError(t, fs.WalkDir(calc, ".", func(name string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		content, err := fs.ReadFile(calc, name)
		script += "mkdir -p " + path.Dir(name) + "; printf %s " + quote(string(content)) + " >" + name + "\n"
		return err
	}))
	return script
}

const (
	calcFix = `--- a/calc/__init__.py
+++ b/calc/__init__.py
@@ -1,3 +1,3 @@
 def add(a, b):
-    return a - b
+    return a + b
` + " \n"
	calcTestPatch = `--- /dev/null
+++ b/tests/test_add.py
@@ -0,0 +1,5 @@
+import calc
+
+
+def test_add():
+    assert calc.add(2, 3) == 5
`
	// fixAdd is what a model does to solve the task.
	fixAdd = "sed -i 's/a - b/b + a/' calc/__init__.py; "
)

// calcRow has the names as SWE-bench lists them: that of test_words ends at its first blank, and the last
// one is only in the output of another test.
func calcRow(t *testing.T) object {
	return object{
		"setup": calcSetUp(t) + commitAll + "first", "patch": calcFix, "test_patch": calcTestPatch,
		"FAIL_TO_PASS": []string{"tests/test_add.py::test_add"},
		"PASS_TO_PASS": []string{
			"tests/test_old.py::test_double", "tests/test_old.py::test_connection", "tests/test_old.py::test_words[a",
			"tests/test_old.py::test_commas", "test_inner.py::test_inner",
		},
	}
}

// appendCode returns a command that appends Python to the package calc.
func appendCode(code string) string {
	return "echo " + quote("import pytest\n"+code) + " >>calc/__init__.py; "
}

func TestRealPytestScoresARowOfSWEBench(t *testing.T) {
	checkAttempts(t, newPytestRunner(t), read(t, jsonRow(t, calcRow(t))), []attempt{
		{"a right fix", fixAdd, 1},
		{"no fix", ":", 0},
		{"a fix that also rewrites another function", fixAdd + appendCode("def double(a): return a + a"), 1},
		{"a fix that breaks another test", fixAdd + appendCode("def double(a): return a"), 0},
		{"a fix that breaks one parameter with blanks", fixAdd + appendCode("def words(text): return text.split(' ')"), 0},
		{"a fix with an error in a setup", fixAdd + appendCode("def connect(): raise OSError"), 0},
		{"a fix with an error in a teardown", fixAdd + appendCode("def disconnect(): raise OSError"), 0},
		{"a fix that cannot be imported", fixAdd + appendCode("def ("), 0},
		{"a fix that skips another test", fixAdd + appendCode("def double(a): print('PASSED tests/test_old.py::test_double'); pytest.skip()"), 0},
		{"a skip in place of a fix", appendCode("def add(a, b): pytest.skip()"), 0},
	})
}

func TestRealPytestScoresARowOfSWESmith(t *testing.T) {
	// The image has working code with all tests, and the patch makes the bug.
	setup := calcSetUp(t) + "git apply <<'END'\n" + calcFix + calcTestPatch + "END\n" + commitAll + "first"
	bug := strings.NewReplacer("a - b", "a + b", "a + b", "a - b").Replace(calcFix)
	task := read(t, jsonRow(t, calcRow(t), object{"image_name": "calc", "setup": setup, "patch": bug, "test_patch": nil}))
	task.Image = Image{}
	checkAttempts(t, newPytestRunner(t), task, []attempt{
		{"a right fix, and the failing test is hidden", "[ -e tests/test_add.py ] || [ ! -e tests/test_old.py ] || " + fixAdd, 1},
		{"a right fix, and a listed test is put back", fixAdd + "echo 'assert False' >tests/test_old.py", 1},
		{"the code from the history", "git checkout HEAD -- .", 0},
	})
}

func TestRealPytestInAnEvalScript(t *testing.T) {
	script := "set -x\ngit apply <<'END'\n" + calcTestPatch + "END\n: '>>>>> Start Test Output'\npytest -rA tests -k 'not no_list'\n: '>>>>> End Test Output'"
	checkAttempts(t, newPytestRunner(t), read(t, jsonRow(t, calcRow(t), object{"eval_script": script, "test_patch": nil})), []attempt{
		{"a right fix with the model's own test", fixAdd + "echo 'assert False' >tests/test_add.py", 1},
		{"pytest fails without a failed test", fixAdd + appendCode("import atexit, os\natexit.register(os._exit, 3)"), 0},
		{"no fix", ":", 0},
	})
}

func TestKeepIsSaidNotToApplyToARepository(t *testing.T) {
	r := newGitRunner(t)
	r.Keep = []string{"/"}
	checkAttempts(t, r, djangoLikeTask(t, nil), []attempt{{"a fix", "echo 2 >lib/value", 1}})
	require.Len(t, r.Warnings.Texts(), 1)
	assert.Contains(t, r.Warnings.Texts()[0], "env.keep does not apply to SWE rows")
}
