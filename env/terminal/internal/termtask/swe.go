package termtask

import (
	"cmp"
	"context"
	"errors"
	"path"
	"slices"
	"strings"
	"time"

	"focus/internal/sandbox"
	"focus/internal/text/lazyregexp"
)

// repository is a row of SWE-bench, or of a data set in the same format.
type repository struct {
	*Task
	suite
	commit string
	// bug is a patch that is applied to the image, in a row of SWE-smith. The reference solution reverts it.
	bug string
	// fix is the patch of the reference solution, in any row that is not from SWE-smith.
	fix string
	// testPatch adds the tests of the fix. Only the verifier gets it.
	testPatch string
	// failToPass are the tests that the fix mends, and passToPass are the tests that it must not break.
	failToPass, passToPass []string
	// evalScript is the whole verifier, if the row has it.
	evalScript string
	// referencePaths are the paths that the reference solution changes.
	referencePaths []string
	// testFiles are the files of the tests in FAIL_TO_PASS and PASS_TO_PASS.
	testFiles []string
	// listedTests says for each of testFiles whether the row lists a test function or class in it, and not only
	// doctests.
	listedTests map[string]bool
	// testPatchPaths are the paths that the test patch changes, also as a part of evalScript.
	testPatchPaths []string
	// commandWords are the words of the command that runs the tests. Some are paths of the repository.
	commandWords []string
}

var (
	pytestName = lazyregexp.New(`^([^\s:]+\.\w+)::`)
	// testFunction matches a.py::test_b and a.py::TestB::c, and no doctest such as a.py::tests.a.b.
	testFunction = lazyregexp.New(`::[Tt]est\w*($|\[|::)`)
)

// pytestFile returns the file in a name such as tests/test_a.py::test_b, or "" if the name has another form.
func pytestFile(name string) string {
	m := pytestName.FindStringSubmatch(name)
	if m == nil {
		return ""
	}
	return m[1]
}

func (t *Task) readSWE(c *columns) error {
	t.Kind = SWE
	t.testTimeout = 30 * time.Minute // the default of swebench/harness/run_evaluation.py
	t.readShared(c)
	r, err := readRepository(t, c)
	if err != nil {
		return err
	}
	t.Solution = r.fix
	if r.bug != "" {
		t.Solution = "Undo this patch, which has made the bug:\n" + r.bug
	}
	t.dir = cmp.Or(t.dir, "/testbed")
	t.Image.Ref = cmp.Or(t.Image.Ref, c.text("docker_image"), c.text("image_name"))
	if t.Image.Ref == "" {
		t.Image = Image{Ref: publishedImage(c.text("repo"), c.text("instance_id")), guessed: true}
	}
	setUpOfRow := t.setUp
	t.setUp = func(ctx context.Context, box *sandbox.Box) error {
		if setUpOfRow != nil {
			if err := setUpOfRow(ctx, box); err != nil {
				return err
			}
		}
		return r.checkOut(ctx, box)
	}
	t.hideSolution = r.forgetHistory
	t.copySources = r.verifyChanges
	t.test = r.runSuite
	if r.referencePaths != nil {
		t.solve = r.applyFix
	}
	return nil
}

func readRepository(t *Task, c *columns) (*repository, error) {
	r := &repository{
		Task:       t,
		commit:     c.text("base_commit"),
		fix:        c.text("patch"),
		testPatch:  c.text("test_patch"),
		evalScript: c.script("eval_script"),
		failToPass: c.list("FAIL_TO_PASS"),
		passToPass: c.list("PASS_TO_PASS"),
	}
	if len(r.failToPass) == 0 {
		// Doing nothing would solve such a row.
		return nil, errors.New("FAIL_TO_PASS has no test")
	}
	r.referencePaths = patchedPaths(r.fix)
	if c.has("image_name") && r.testPatch == "" && r.evalScript == "" {
		// This is a row of SWE-smith. Its image has working code with all tests, and its patch makes the bug.
		r.bug = r.fix
		r.fix = ""
		r.commit = ""
	}
	r.testPatchPaths = patchedPaths(r.testPatch + "\n" + r.evalScript)
	r.listedTests = map[string]bool{}
	for _, name := range slices.Concat(r.failToPass, r.passToPass) {
		if file := pytestFile(name); file != "" {
			r.testFiles = append(r.testFiles, file)
			r.listedTests[file] = r.listedTests[file] || testFunction.MatchString(name)
		}
	}
	r.testFiles = append(r.testFiles, c.list("test_files")...)
	slices.Sort(r.testFiles)
	r.testFiles = slices.Compact(r.testFiles)
	var err error
	r.suite, err = r.suiteOf(c)
	for word := range strings.FieldsSeq(r.testCommand()) {
		r.commandWords = append(r.commandWords, path.Clean(word))
	}
	return r, err
}

// testCommand returns the lines that run the tests. For an eval_script without SWE-bench's start and end marks, that is
// the whole script.
func (r *repository) testCommand() string {
	if r.evalScript == "" {
		return r.command
	}
	return betweenMarks(r.evalScript)
}
