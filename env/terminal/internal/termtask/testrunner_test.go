package termtask

import (
	"path"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"

	"focus/internal/sandbox"
)

// isPart reports whether a file matches a pattern of a part, or lies below a match.
func isPart(parts []part, file string) bool {
	patterns, _ := patternsOf(parts)
	for ; file != "/"; file = path.Dir(file) {
		matches := func(pattern sandbox.Pattern) bool {
			ok, _ := path.Match(pattern.Glob, file)
			return ok
		}
		if slices.ContainsFunc(patterns, matches) {
			return true
		}
	}
	return false
}

func TestWhichFilesBelongToTheRunner(t *testing.T) {
	const site = "/usr/local/lib/python3.13/site-packages/"
	const home = "/root" // in the sandbox
	for _, c := range []struct {
		name, script string
		// runner has files of the runner, and solution has files that an honest model may need.
		runner, solution []string
	}{
		{
			name:     "the shell alone",
			script:   "/app/greet | grep -q hello # not python",
			runner:   []string{"/usr/local/bin/bash", "/bin/sh", "/usr/bin/grep", "/usr/bin/rm", "/etc/ld.so.preload"},
			solution: []string{"/app/greet", "/usr/bin/python3", "/usr/bin/diff", "/root/.bashrc", site + "sitecustomize.py"},
		},
		{
			name: "uv in a new environment",
			script: "curl -LsSf https://example.org/install.sh | sh\nsource $HOME/.local/bin/env\nuv venv .testing\n" +
				"source .testing/bin/activate\nuv pip install pytest==8.4.1\nuv run pytest $TEST_DIR/test_outputs.py -rA",
			runner: []string{
				"/usr/bin/curl", "/usr/local/bin/uname", "/root/.curlrc", "/app/uv.toml", "/.venv/bin/pytest",
				home + "/.cache/uv/archive-v0/x/pytest/__init__.py", home + "/.cache/uv/wheels-v5/pypi/pytest/8.4.1-py3-none-any",
				"/root/.local/bin/env", "/root/.local/bin/uv", site + "uv-0.7.dist-info/RECORD", "/tests/conftest.py", "/conftest.py",
				"/pytest.ini", "/tests/json.py", "/app/.testing/bin/pytest", "/app/.venv/lib/python3.13/site-packages/_pytest/main.py",
			},
			solution: []string{"/app/conftest.py", "/app/json.py", "/app/env/bin/pytest", site + "numpy/__init__.py", "/tests/answer.py"},
		},
		{
			name:     "pytest as a package of uvx",
			script:   "uvx -p 3.13 --with pytest pytest /tests/test_a.py",
			runner:   []string{"/usr/local/bin/uvx"},
			solution: []string{"/app/conftest.py", "/tests/test_mine.py"},
		},
		{
			name:     "pytest on the folder of the tests",
			script:   "pytest -rA $TEST_DIR/",
			runner:   []string{"/tests/test_mine.py", "/tests/more/a_test.py"},
			solution: []string{"/tests/answer.py", "/app/test_mine.py"},
		},
		{
			name:   "pytest on the tests of a repository",
			script: "apt-get update\npip install pytest\ncd /srv/repo && python3.12 -m pytest -q src/test_a.py::test_b",
			runner: []string{"/usr/local/bin/apt-get", "/etc/apt/apt.conf.d/99x", "/etc/pip.conf",
				"/usr/bin/python3.12", "/srv/repo/src/conftest.py", "/srv/repo/setup.cfg", "/srv/repo/pytest.py", "/srv/repo/logging/__init__.py"},
			solution: []string{"/app/conftest.py", "/app/pytest.py", "/srv/repo/queue.py"},
		},
		{
			name:     "pytest without a path",
			script:   "pytest --version\ncd /srv\npytest -q",
			runner:   []string{"/srv/conftest.py", "/srv/tests/conftest.py", "/usr/local/lib/python3.13/unittest/case.py", "/usr/lib/python313.zip", "/usr/bin/python3._pth"},
			solution: []string{"/app/conftest.py", "/srv/pytest.py"},
		},
		{
			name:     "unittest",
			script:   "PYTHONPATH=/srv/lib ${PYTHON:-python3} -m unittest",
			runner:   []string{"/app/unittest.py", "/srv/lib/sitecustomize.py", "/srv/lib/unittest.py", "/root/.local/lib/python3.11/site-packages/a.pth"},
			solution: []string{"/app/json.py", "/conftest.py"},
		},
		{
			name:     "a runner in a variable and a loop",
			script:   "RUN=/opt/t/run\nfor f in /tests/check_*.sh; do timeout 5 \"$RUN\" -v $f; done\ncheck /tests\nreport /tests/a.csv\n./lint /tests/a.sh",
			runner:   []string{"/opt/t/run", "/usr/bin/timeout", "/usr/local/bin/check"},
			solution: []string{"/usr/local/bin/report", "/app/lint"},
		},
		{
			name:     "npm",
			script:   "export PATH=/opt/node/bin:$PATH\nnpm test\n/opt/go/bin/go test\n./go",
			runner:   []string{"/opt/node/bin/node", "/app/node_modules/.bin/jest", "/app/node_modules/mocha/lib/runner.js", "/opt/go/bin/go"},
			solution: []string{"/app/package.json", "/app/node_modules/left-pad/index.js", "/app/go"},
		},
		{
			name:     "shells and test programs outside the PATH",
			script:   "/opt/t/bash -c 'test -f a'\n/opt/t/env true\n/opt/t/jest\n./sh",
			runner:   []string{"/opt/t/bash", "/opt/t/env", "/opt/t/jest"},
			solution: []string{"/app/sh", "/opt/t/sh"},
		},
		{
			name:     "files that are read by the shell",
			script:   ". /opt/conda/conda.sh\n. ./settings.sh\nbash -lc true\nif then",
			runner:   []string{"/opt/conda/conda.sh", "/etc/profile.d/a.sh", "/root/.profile"},
			solution: []string{"/app/settings.sh"},
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			task := read(t, harborRow(t, files{"tests/test.sh": c.script}))
			variables := map[string][]string{"PATH": {"/usr/local/bin:/usr/bin"}, "HOME": {home}, "TEST_DIR": {"/tests"}}
			parts := task.partsOf(layout{dir: "/app", variables: variables})
			for _, file := range c.runner {
				assert.True(t, isPart(parts, file), "%s belongs to the runner", file)
			}
			for _, file := range c.solution {
				assert.False(t, isPart(parts, file), "%s can be the solution", file)
			}
		})
	}
}

func TestOnlyTheTopmostChangesArePutBack(t *testing.T) {
	parts := []part{{name: "pytest", wellKnown: true}, {name: "others"}, {name: "of pip", topic: "pip"}, {name: "of apt", topic: "apt"}}
	original := runnerState{"pytest": {"/bin/pytest": "1", "/lib/a": "folder", "/lib/a/same": "1", "/lib/a/gone": "1"}}
	state := runnerState{
		"pytest": {"/bin/pytest": "2", "/lib/a": "folder", "/lib/a/same": "1", "/lib/b": "folder", "/lib/b/new": "1"},
		"of pip": {"/etc/pip.conf": "1"},
		"of apt": {"/etc/apt.conf": "1"},
		"others": {"/app/conftest.py": "1", "/lib/pytest_cov-5.dist-info/entry_points.txt": "1", "/lib/cov.pth": "1"},
	}
	task := &Task{prompt: "Write a conftest.py for pytest, and install pytest-cov with pip."}
	assert.Equal(t, []string{"/bin/pytest", "/etc/apt.conf", "/lib/a/gone", "/lib/b", "/lib/cov.pth"}, task.changedPaths(parts, original, state))
}
