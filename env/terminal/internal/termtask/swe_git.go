package termtask

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"

	"focus/internal/sandbox"
	"focus/internal/text/lazyregexp"
)

// patchHead matches the lines of a patch that name a file. Only the fourth form has no a/ or b/ before the name.
var patchHead = lazyregexp.New(`(?m)^(?:diff --git .* ("b/.*"|b/.*)|\+\+\+ ("b/.*"|b/[^\t\n]*)\t?.*|--- ("a/.*"|a/[^\t\n]*)\t?.*|rename from (.*))$`)

// patchedPaths returns the paths that a patch changes, in its order.
func patchedPaths(patch string) (paths []string) {
	for _, m := range patchHead.FindAllStringSubmatch(patch, -1) {
		name := strings.TrimSuffix(strings.Join(m[1:], ""), "\r")
		// git puts a name with unusual bytes in quotes, as in "b/caf\303\251.py".
		if plain, err := strconv.Unquote(name); err == nil {
			name = plain
		}
		if m[4] == "" {
			name = name[len("a/"):]
		}
		if !slices.Contains(paths, name) {
			paths = append(paths, name)
		}
	}
	return paths
}

// git returns a command that runs a script as root, without the system's and the user's settings of git.
func git(script string, args ...string) sandbox.Cmd {
	return asRoot(bash(`set -e -o pipefail
export GIT_CONFIG_NOSYSTEM=1 HOME=/nonexistent GIT_CONFIG_GLOBAL=/dev/null
export GIT_CONFIG_COUNT=1 GIT_CONFIG_KEY_0=safe.directory GIT_CONFIG_VALUE_0='*'
export GIT_{AUTHOR,COMMITTER}_{NAME=focus,EMAIL=focus@localhost,DATE=2000-01-01T00:00:00Z}
`+script, setUpTimeout, args...))
}

// applyPatch tries git apply, and then patch with fuzz, as swebench/harness/run_evaluation.py does.
func applyPatch(ctx context.Context, box *sandbox.Box, what, patch, flags string) error {
	const file = "/.focus/patch"
	if !strings.HasSuffix(patch, "\n") {
		patch += "\n"
	}
	if err := box.Put(ctx, file, 0o600, []byte(patch)); err != nil {
		return err
	}
	_, err := mustRun(ctx, box, "applying "+what, git(`git apply $2 "$1" || patch $2 --force --fuzz=5 --no-backup-if-mismatch -p1 -i "$1"; rm "$1"`, file, flags))
	return err
}

// checkOut goes to the commit of the task, and applies the bug if the row has one.
//
// A published image is one commit further, with the subject "SWE-bench" (swebench/harness/test_spec/python.py).
// That commit has the changes with which the repository installs, so it stays.
func (r *repository) checkOut(ctx context.Context, box *sandbox.Box) error {
	_, err := mustRun(ctx, box, "the checkout in "+r.dir, git(`head=$(git rev-parse HEAD)
if base=$(git rev-parse -q --verify "$1^{commit}") && [ "$base" != "$head" ] && [ "$(git log -1 --format='%P %s')" != "$base SWE-bench" ]; then
	git checkout -qf "$base"
fi`, cmp.Or(r.commit, "HEAD")))
	if err != nil || r.bug == "" {
		return err
	}
	return applyPatch(ctx, box, "the patch with the bug", r.bug, "")
}

func (r *repository) applyFix(ctx context.Context, box *sandbox.Box) error {
	if r.bug != "" {
		return applyPatch(ctx, box, "the patch in reverse", r.bug, "-R")
	}
	return applyPatch(ctx, box, "the patch", r.fix, "")
}

// activate is shell code that enters the conda environment of SWE-bench's published images.
const activate = `for conda in /opt/miniconda3 /opt/conda; do
	if [ -d $conda/envs/testbed ]; then source $conda/bin/activate; conda activate testbed; break; fi
done; unset conda
`

// hiddenTests returns the files that the model must not see. SWE-smith removes the files with the tests that its bug
// breaks (swesmith/harness/gather.py). In the other data sets, such tests only come with the test patch.
func (r *repository) hiddenTests() (files []string) {
	if r.bug == "" {
		return nil
	}
	for _, name := range r.failToPass {
		file := pytestFile(name)
		if r.isListedTest(file) && !slices.Contains(files, file) {
			files = append(files, file)
		}
	}
	return files
}

// forgetHistory replaces the git history of the repository with a single commit, because later commits can hold the
// fix.
func (r *repository) forgetHistory(ctx context.Context, box *sandbox.Box) error {
	_, err := mustRun(ctx, box, "making a repository of one commit", git(`rm -f -- "$@"
git add -A
commit=$(git commit-tree -m Start "$(git write-tree)")
new=/.focus/git
git init -q --template= $new
echo "$commit" | git pack-objects -q --revs --window=0 $new/.git/objects/pack/pack >/dev/null
for kept in index info/exclude modules; do
	if [ -e .git/$kept ]; then mkdir -p $new/.git/info; mv .git/$kept $new/.git/$kept; fi
done
rm -rf .git
mv $new/.git .git
rmdir $new
git update-ref HEAD "$commit"
chown -R "$(stat -c %u:%g .)" .git`, r.hiddenTests()...))
	if err != nil {
		return err
	}
	_, err = box.Shell(ctx, activate, setUpTimeout, 0)
	return err
}
