package job

import (
	"os"
	"path/filepath"
	"slices"
	"strconv"

	"focus/internal/batch/rundir"
	"focus/internal/resume/replies"
	"focus/internal/text/lazyregexp"
)

// otherRuns returns the folders of the runs whose replies the job may use. If two of them have a reply to a request,
// the later one wins, so the run that the user has named comes last.
func (st *runStore) otherRuns() []string {
	r := st.plan.reused
	if r == nil {
		return st.predecessors
	}
	return slices.Concat(st.predecessors, r.before, []string{r.dir})
}

// reusedBefore returns the run that a run has reused, and so on, the oldest first and as far as they are still there.
// A run copies only the replies that it has used, so these have the others of an unfinished run.
func reusedBefore(run rundir.File) (dirs []string) {
	for run.ReusedDir != "" && !slices.Contains(dirs, run.ReusedDir) {
		before, err := rundir.Read(run.ReusedDir)
		if err != nil || before.RunID != run.Reused || before.Driven {
			break
		}
		dirs = slices.Insert(dirs, 0, run.ReusedDir)
		run = before
	}
	return dirs
}

// isSameFolder reports whether two paths lead to one folder that exists.
func isSameFolder(a, b string) bool {
	first, err := os.Stat(a)
	if err != nil {
		return false
	}
	second, err := os.Stat(b)
	return err == nil && os.SameFile(first, second)
}

// limitOfTokens matches a key of a stored job that may limit a reply, such as agent.max_tokens, with its value.
var limitOfTokens = lazyregexp.New(`tokens":(\d+)`)

// otherLimits returns the limits of tokens under which the other runs may have sampled, for [replies.Log].OtherLimits.
// It is empty if only replies with the very same limit may be used.
func (st *runStore) otherLimits() (limits []int) {
	for _, dir := range st.otherRuns() {
		if st.mustDrawAnew(dir) {
			return nil
		}
		limits = append(limits, 512, 4096) // the defaults up to release 0.8.0
		run, _ := rundir.Read(dir)         // without its job, the defaults are tried
		for _, match := range limitOfTokens.FindAllSubmatch(run.Config, -1) {
			if limit, err := strconv.Atoi(string(match[1])); err == nil {
				limits = append(limits, limit)
			}
		}
	}
	slices.Sort(limits)
	return slices.Compact(limits)
}

// mustDrawAnew reports whether the run in dir has a cut reply that the policy cannot continue. To draw only that one
// anew, and to keep the shorter ones, would favour short replies.
func (st *runStore) mustDrawAnew(dir string) bool {
	if st.model.Can.ExactTokens {
		return false
	}
	hasCut, err := replies.HasCutReply(filepath.Join(dir, rundir.RepliesName))
	return hasCut || err != nil
}
