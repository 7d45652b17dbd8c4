package termtask

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"

	"focus/internal/text/lazyregexp"
)

// suite says how the tests of a repository are run, and how their results are read.
type suite struct {
	// before is a command that runs before the tests, and may fail.
	before string
	// command runs the tests.
	command string
	// python is the interpreter of the tests, if it is neither named in command nor on the PATH.
	python string
	// parse reads the results from the output of the tests. It is nil for pytest, for which focus's plug-in writes the
	// results to a file.
	parse func(output string) outcome
}

// These are the repositories whose images SWE-bench and SWE-Gym publish.
var (
	sweBenchRepos = strings.Fields(`astropy/astropy django/django marshmallow-code/marshmallow matplotlib/matplotlib mwaskom/seaborn pallets/flask
		psf/requests pvlib/pvlib-python pydata/xarray pydicom/pydicom pylint-dev/astroid pylint-dev/pylint pytest-dev/pytest pyvista/pyvista
		scikit-learn/scikit-learn sphinx-doc/sphinx sqlfluff/sqlfluff sympy/sympy`)
	sweGymRepos = strings.Fields(`bokeh/bokeh conan-io/conan dask/dask facebookresearch/hydra getmoto/moto iterative/dvc modin-project/modin
		pandas-dev/pandas project-monai/monai pydantic/pydantic python/mypy`)
)

// publishedImage returns the name of a row's image on Docker Hub, or "" for an unknown repository.
// SWE-bench makes its names in swebench/harness/test_spec/test_spec.py.
func publishedImage(repo, id string) string {
	repo = strings.ToLower(repo)
	id = strings.ToLower(id)
	switch {
	case slices.Contains(sweBenchRepos, repo):
		return "swebench/sweb.eval.x86_64." + strings.ReplaceAll(id, "__", "_1776_")
	case slices.Contains(sweGymRepos, repo):
		return "xingyaoww/sweb.eval.x86_64." + strings.ReplaceAll(id, "__", "_s_")
	}
	return ""
}

var (
	mypyCase = lazyregexp.New(`\[case ([^\]]+)\]`)
	// dataExtensions are the endings that SWE-bench does not pass to a test runner: see NON_TEST_EXTS in
	// swebench/harness/constants/__init__.py.
	dataExtensions = strings.Fields(".json .png .csv .txt .md .jpg .jpeg .pkl .yml .yaml .toml")
)

// testFileArgs is a shell word that expands to the files of the listed tests that exist. [repository.testScript] sets
// the variable.
const testFileArgs = ` "${files[@]}"`

// suiteOf returns the commands of the row's own harness, without what installs from the network. They are from
// swebench/harness/constants/python.py, SWE-Gym's swebench/harness/constants.py and swesmith/profiles/python.py.
func (r *repository) suiteOf(c *columns) (s suite, err error) {
	repo := strings.ToLower(c.text("repo"))
	version := c.get("version").String()
	s.command = "pytest -rA" + testFileArgs
	rowCommand := cmp.Or(c.text("test_cmd"), c.decoded("install_config").Get("test_cmd").Str)
	switch {
	case repo == "django/django":
		s = djangoSuite(version, r.directives())
	case repo == "sympy/sympy":
		s = suite{command: "PYTHONWARNINGS=ignore::UserWarning,ignore::SyntaxWarning bin/test -C --verbose " + quoteAll(r.directives()), parse: readSympy}
	case strings.HasPrefix(repo, "swesmith/tornadoweb__tornado."):
		s = suite{command: "python -m tornado.test --verbose", parse: readUnittest}
	case strings.HasPrefix(repo, "swesmith/un33k__python-slugify."):
		s = suite{command: "python test.py --verbose", parse: readUnittest}
	case r.testFiles == nil:
		// None of the row's test names has pytest's form, so the verifier would find none of them, even after a right
		// fix.
		return s, unsupported(fmt.Sprintf("the tests of %s, such as %.60q: it reads those of pytest, Django and SymPy", cmp.Or(repo, "this row"), r.failToPass[0]))
	case rowCommand != "":
		s.command = rowCommand + testFileArgs
	case repo == "python/mypy":
		// The tests of mypy are cases in data files. Only the cases that the test patch names are run.
		var cases []string
		for _, m := range mypyCase.FindAllStringSubmatch(r.testPatch, -1) {
			cases = append(cases, m[1])
		}
		s.command = "pytest -n0 -rA -k " + quote(strings.Join(cases, " or ")) + testFileArgs
	case repo == "psf/requests":
		// The image has an installed copy of requests, which lacks the fix until it is installed again.
		s.before = "python -m pip install --no-deps --no-build-isolation ."
	case repo == "sphinx-doc/sphinx":
		// SWE-bench starts pytest through tox, which would not pass focus's plug-in on.
		s.command = "python -m " + s.command
	case slices.Contains([]string{"bokeh/bokeh", "conan-io/conan", "dask/dask", "getmoto/moto", "modin-project/modin"}, repo):
		s.command = "pytest -n0 -rA" + testFileArgs
		if repo == "conan-io/conan" {
			s.before = "export PYTHONPATH=$PYTHONPATH:$PWD"
		}
	case strings.HasPrefix(repo, "swesmith/pydantic__pydantic."):
		s.command = "/root/.local/bin/uv run --no-sync " + s.command
		s.python = ".venv/bin/python"
	}
	return s, nil
}

// directives returns the files of the test patch that the test runner gets as arguments, as get_test_directives in
// swebench/harness/test_spec/python.py does.
func (r *repository) directives() []string {
	return slices.DeleteFunc(patchedPaths(r.testPatch), func(name string) bool { return slices.Contains(dataExtensions, path.Ext(name)) })
}

func djangoSuite(version string, files []string) suite {
	const english = "export LANG=en_US.UTF-8 LC_ALL=en_US.UTF-8 LANGUAGE=en_US:en"
	s := suite{command: "./tests/runtests.py --verbosity 2 ", parse: readUnittest}
	if version != "1.9" {
		s.command += "--settings=test_sqlite --parallel 1 "
	}
	// Django's test runner takes modules: tests/admin/test_a.py becomes admin.test_a.
	for i, name := range files {
		files[i] = strings.ReplaceAll(strings.TrimPrefix(strings.TrimSuffix(name, ".py"), "tests/"), "/", ".")
	}
	major, _, _ := strings.Cut(version, ".")
	switch major {
	case "1", "2":
		s.before = english + " PYTHONIOENCODING=utf8; python setup.py install"
	case "3":
		s.before = "sed -i '/en_US.UTF-8/s/^# //g' /etc/locale.gen && locale-gen; " + english
	}
	s.command += quoteAll(files)
	return s
}
