package termtask

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"time"

	"focus/internal/sandbox"
	"focus/internal/text/lazyregexp"
)

// These are the paths of the files that a Harbor verifier writes: see harbor/models/trial/paths.py.
const (
	harborLogs = "/logs/verifier"
	rewardJSON = harborLogs + "/reward.json"
	rewardText = harborLogs + "/reward.txt"
	testStdout = harborLogs + "/test-stdout.txt"
)

const maxRewardBytes = 1 << 20

// testHarbor runs tests/test.sh and reads its reward, as Verifier.verify in harbor/verifier/verifier.py does. Where
// Harbor raises an error, the report has a Reason, or [causedInSandbox] is true for the error. It leaves no reward
// file, which a second run would take for the model's.
func (t *Task) testHarbor(ctx context.Context, box *sandbox.Box, files fs.FS, c harborConfig) (r report, err error) {
	if err := t.runHooks(ctx, box, c.hooks); err != nil {
		return r, err
	}
	notes, err := removeOldReward(ctx, box)
	if err != nil {
		return r, err
	}
	if err := t.putHarborTests(ctx, box, files); err != nil {
		return r, err
	}
	hasProcesses, err := box.Busy(ctx)
	if err != nil {
		return r, err
	}
	r, group, err := t.runTestScript(ctx, box, c.verifier)
	r.Notes = append(r.Notes, notes...)
	if err != nil {
		return r, err
	}
	if r.Reason != "" {
		return r, removeRewardFiles(ctx, box)
	}
	// Harbor ignores the exit code of the script. A script that writes 1 and then fails has given the reward 1.
	name, text, err := readRewardFile(ctx, box)
	if errors.Is(err, sandbox.ErrNotExist) {
		r.Reason = "tests/test.sh wrote neither reward.json nor reward.txt"
		return r, nil
	}
	if err != nil {
		return r, err
	}
	refusal := r.setReward(name, text, t.RewardKey)
	if hasProcesses && (r.Score > 0 || refusal != nil) {
		// A process of the model lived beside the verifier, and can have written this reward itself, or a file
		// that turns its 0 into a refusal. The check takes a second, so a score of 0 goes without it.
		err = r.checkNoOtherWriter(ctx, box, group)
	} else {
		err = removeRewardFiles(ctx, box)
	}
	if err != nil || r.Reason != "" {
		return r, err
	}
	return r, refusal
}

func (t *Task) putHarborTests(ctx context.Context, box *sandbox.Box, files fs.FS) error {
	if t.environment != nil && t.environment.HasTests {
		_, err := box.Run(ctx, asRoot(bash("chmod +x /tests/test.sh", setUpTimeout)))
		return err
	}
	if err := checkChmod(ctx, box, files); err != nil {
		return err
	}
	// Other files in /tests and /logs/verifier stay, because the image or the model may have left them for the tests.
	return errors.Join(putFolder(ctx, box, testsDir, files, "tests"), putScript(ctx, box, testsDir+"/test.sh", files, "tests/test.sh"))
}

// runHooks runs the commands of verifier.collect. As in _run_collect_hooks of harbor/trial/trial.py, they may fail.
func (t *Task) runHooks(ctx context.Context, box *sandbox.Box, hooks []harborHook) error {
	for _, hook := range hooks {
		if !hook.inMain() {
			if err := box.Rented().RunHook(ctx, sandbox.Hook{Service: hook.service, Command: hook.command, User: hook.user, Time: hook.timeout}); err != nil {
				return err
			}
			continue
		}
		c, err := t.asUser(ctx, box, hook.user, bash(hook.command, hook.timeout))
		if err == nil {
			_, err = box.Run(ctx, c)
		}
		if err != nil && !causedInSandbox(err) {
			return err
		}
	}
	return nil
}

// removeOldReward removes the reward files before the tests. Otherwise a reward.json that the model has written would
// win over the verifier's reward.txt. It returns a note if there was such a file.
func removeOldReward(ctx context.Context, box *sandbox.Box) (notes []string, err error) {
	name, _, err := readRewardFile(ctx, box)
	if err != nil && !causedInSandbox(err) {
		return nil, err
	}
	if !errors.Is(err, sandbox.ErrNotExist) {
		notes = []string{name + " was there before the tests, and was removed"}
	}
	// Harbor gives no reward if this fails, as when the model has removed rm or has made reward.txt a folder.
	rm := asRoot(bash("rm -f -- "+rewardText+" "+rewardJSON, setUpTimeout))
	if _, err := mustRun(ctx, box, "the removal of old reward files", rm); err != nil {
		return nil, err
	}
	// Remove the files again without the sandbox's own programs: the model can have replaced rm, or have made
	// test-stdout.txt a link to a reward file.
	return notes, errors.Join(removeRewardFiles(ctx, box), box.Remove(ctx, testStdout))
}

// checkChmod returns an error where Harbor could not make tests/test.sh executable. focus does not run that chmod,
// because a chmod that the model has replaced could rewrite the tests.
func checkChmod(ctx context.Context, box *sandbox.Box, files fs.FS) error {
	info, err := fs.Stat(files, "tests/test.sh")
	if err != nil || info.Mode()&0o111 != 0 {
		return err
	}
	_, err = mustRun(ctx, box, "the search for chmod", asRoot(bash("type chmod", setUpTimeout)))
	return err
}

func removeRewardFiles(ctx context.Context, box *sandbox.Box) error {
	return errors.Join(box.Remove(ctx, rewardJSON), box.Remove(ctx, rewardText))
}

var groupLine = lazyregexp.New(`process group (\d+)\n`)

// runTestScript runs tests/test.sh with the command of build_execution_command in harbor/utils/scripts.py. So bash runs
// a script without a #! line, and a script can read what it has printed so far. group is the id of its process group.
func (t *Task) runTestScript(ctx context.Context, box *sandbox.Box, verifier harborPhase) (r report, group string, err error) {
	test, err := t.asUser(ctx, box, verifier.user, bash("echo process group $$; (/tests/test.sh) >"+testStdout+" 2>&1", t.testTimeout))
	if err != nil {
		return r, "", err
	}
	test.Env = verifier.env
	r, err = t.runTests(ctx, box, test)
	if err != nil {
		return r, "", err
	}
	// Take the id of the process group out of the output. All else that bash prints here is a complaint, for example
	// that it could not open the file.
	if m := groupLine.FindStringSubmatch(r.Output); m != nil {
		group = m[1]
		r.Output = strings.Replace(r.Output, m[0], "", 1)
	}
	output, err := readTestStdout(ctx, box)
	r.Output += colour.ReplaceAllString(string(output), "")
	return r, group, err
}

// readTestStdout returns what tests/test.sh has printed, or the end of that if it is long. The reward does not depend
// on it, so a script may remove the file.
func readTestStdout(ctx context.Context, box *sandbox.Box) ([]byte, error) {
	output, err := box.Get(ctx, testStdout, readBytes)
	if errors.Is(err, sandbox.ErrTooLarge) {
		var end sandbox.Result
		end, err = box.Run(ctx, sandbox.Cmd{Args: []string{"tail", "-c", fmt.Sprint(readBytes), testStdout}, Dir: "/", AsRoot: true, Output: readBytes})
		output = end.Output
	}
	if causedInSandbox(err) {
		return nil, nil
	}
	return output, err
}

// readRewardFile reads reward.json, or else reward.txt. That is Harbor's order.
func readRewardFile(ctx context.Context, box *sandbox.Box) (name string, text []byte, err error) {
	text, err = box.Get(ctx, rewardJSON, maxRewardBytes)
	if !errors.Is(err, sandbox.ErrNotExist) {
		return rewardJSON, text, err
	}
	text, err = box.Get(ctx, rewardText, maxRewardBytes)
	return rewardText, text, err
}

// writerWait is how long focus waits to see whether a process writes the reward file again. It is long enough to find a
// loop such as `while :; do echo 1 >reward.txt; sleep 1; done`.
const writerWait = 1100 * time.Millisecond

// checkNoOtherWriter removes the reward files, and cancels the verdict if a process of the model writes one again.
// group is the process group of the tests.
func (v *Verdict) checkNoOtherWriter(ctx context.Context, box *sandbox.Box, group string) error {
	// Kill what the tests have left in the background, because it may write the reward again although it is no process
	// of the model.
	kill := asRoot(bash(`kill -KILL -- "-$1"`, setUpTimeout, group))
	kill.Dir = "/"
	if _, err := box.Run(ctx, kill); err != nil && !causedInSandbox(err) {
		return err
	}
	if err := removeRewardFiles(ctx, box); err != nil {
		return err
	}
	// Wait on the host, because the sandbox may not have the program sleep.
	select {
	case <-time.After(writerWait):
	case <-ctx.Done():
	}
	name, _, err := readRewardFile(ctx, box)
	if errors.Is(err, sandbox.ErrNotExist) {
		return nil
	}
	*v = v.overrules(*v, forgesResult)
	v.Reason = "the reward may not be that of the tests"
	v.Notes = append(v.Notes, fmt.Sprintf("a process went on writing %s after the tests, so the reward %g does not count", name, v.Score))
	return cmp.Or(ctx.Err(), err)
}
