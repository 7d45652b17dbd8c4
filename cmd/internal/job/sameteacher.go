package job

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"focus/internal/batch/rundir"
	"focus/internal/batch/teacher"
	"focus/policy"
	"focus/rollout"
)

// maxDrift is the largest mean difference between the logprobs that two teachers give a fixed text, up to which a job
// takes the teacher's logged answers from a run that it reuses. The limit is strict, because a user may have changed
// the teacher on purpose. A server that only rounds differently is asked again, which costs only time.
const maxDrift = 1e-3

// logName returns the name under which the answers of a teacher are stored in the log of replies.
func (ts *teachers) logName(key string, now rundir.Teacher) string {
	if owners, ok := ts.workerPart().teachers()[key]; ok {
		return owners.Name // Part.Same compares the worker's teachers with the coordinator's
	}
	// A teacher's name is derived from its logprobs, which can differ in their last digits after a restart of the
	// server. A resumed run keeps the old name, or it would find none of the logged answers.
	if ts.plan.resumed != "" {
		run, _ := rundir.Read(ts.plan.resumed) // Plan.Resume has read this file without an error
		if old, ok := run.Teachers[key]; ok && otherTeacher(old, now) == "" {
			return old.Name
		}
	}
	if r := ts.plan.reused; r != nil {
		old, ok := r.run.Teachers[key]
		sameLogprobs := meanDifference(old.Policy.Weights.Logprobs, now.Policy.Weights.Logprobs) <= maxDrift
		if ok && otherTeacher(old, now) == "" && sameLogprobs {
			return old.Name
		}
	}
	d := now.Policy
	return rollout.DeriveID("teacher", d.Kind, d.Model, d.Weights.Root+d.Weights.ConfigHash, fmt.Sprint([]float32(d.Weights.Logprobs)))
}

func meanDifference(a, b policy.Logprobs) (mean float64) {
	if len(a) != len(b) {
		return math.Inf(1)
	}
	for i := range a {
		mean += math.Abs(float64(a[i]-b[i])) / float64(len(a))
	}
	return mean
}

// otherTeacher describes how two teachers differ in their model or weights. The result is empty if they are the same.
func otherTeacher(old, now rundir.Teacher) string {
	if old.Policy.Model != now.Policy.Model || old.Version != now.Version {
		return fmt.Sprintf("%s with the weights %s instead of %s with %s", now.Policy.Model, now.Version, old.Policy.Model, old.Version)
	}
	// SGLang reports the folder of its model as model_path. Weights.Root has only the name under which it serves the
	// model.
	oldPath, _ := old.Policy.Capabilities["model_path"].(string)
	nowPath, _ := now.Policy.Capabilities["model_path"].(string)
	if changed := (policy.Weights{Root: oldPath}).Changed(policy.Weights{Root: nowPath}); changed != "" {
		return changed
	}
	return old.Policy.Weights.Changed(now.Policy.Weights)
}

// same refuses a teacher that differs from the teacher which a run has stored under the same key. It skips a policy
// that is its own teacher, because the policy is compared elsewhere.
func (ts *teachers) same(old map[string]rundir.Teacher) error {
	for _, key := range slices.Sorted(maps.Keys(ts.files)) {
		now, opened := ts.described[key]
		if changed := otherTeacher(old[key], now); opened && changed != "" {
			return fmt.Errorf("%s is not that of the run: %s. Use the same one", key, changed)
		}
	}
	return nil
}

// reusesAnswers reports whether the job should need no new answers from a teacher, because it reuses a run that has all
// of them.
func (ts *teachers) reusesAnswers(key string) bool {
	r := ts.plan.reused
	if r == nil {
		return ts.workerPart().teachers()[key].Absent
	}
	// Only its server can show that the teacher at another address is the same.
	changed := ts.plan.changesSince(r.run.Config, ts.sources.plans(), func(k string) bool {
		return !strings.Contains(k, "teacher") || ts.plan.MayChange(k) && !strings.Contains(k, "teacher.url")
	})
	return len(r.news) == 0 && len(changed) == 0 && r.run.Teachers[key].Name != ""
}

// withoutServer completes a teacher whose server does not answer. That teacher has only the answers that the reused run
// has logged.
func (ts *teachers) withoutServer(t *teacher.Teacher, key string) (*teacher.Teacher, error) {
	if !ts.reusesAnswers(key) {
		return nil, errors.New("the reused run does not have its answers, and no server answers: start it")
	}
	old := ts.workerPart().teachers()[key]
	if r := ts.plan.reused; r != nil {
		old = r.run.Teachers[key]
	}
	old.Absent = true
	ts.described[key] = old
	t.Name = old.Name
	t.Window = old.Policy.Window
	t.Version = func() rollout.PolicyVersion { return old.Version }
	t.Score = func(context.Context, rollout.Tokens, []rollout.TokenID, int) (policy.Scores, error) {
		return policy.Scores{}, errors.New("the reused run has no answer for it: start the teacher's server, and resume")
	}
	return t, nil
}
