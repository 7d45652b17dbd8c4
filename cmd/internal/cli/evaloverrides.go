package cli

import (
	"bytes"
	"errors"
	"slices"
	"strings"

	"focus/cmd/internal/job"
	"focus/internal/config"
	"focus/internal/fault/notice"
)

// checkOverrides refuses another policy for an evaluation within a training, and warns of keys that it does not use.
func (e *evaluation) checkOverrides(r *job.Registry, file string, o evalOptions) error {
	trained, err := job.Load(r, file, o.trained)
	if err != nil {
		return err
	}
	running, asked := trained.Config.Policy, e.plan.Config.Policy
	runningKeys, errRunning := r.Policies.JSON(running)
	askedKeys, errAsked := r.Policies.JSON(asked)
	if err := errors.Join(errRunning, errAsked); err != nil {
		return err
	}
	if !config.SameKind(&r.Policies, running, asked) || !bytes.Equal(runningKeys, askedKeys) {
		return errors.New("set: policy cannot change, because evaluate uses the policy of the running job. " +
			"Load another checkpoint with update_weights, or start another Job")
	}
	for _, assignment := range o.set {
		key, _, _ := strings.Cut(assignment, "=")
		section, _, _ := strings.Cut(key, ".")
		if slices.Contains([]string{"search", "credit", "value", "teacher"}, section) && !strings.Contains(assignment, "solved_above") {
			e.warnf(notice.KeyUnused, "set: %s has no effect, because evaluate generates independent rollouts and trains nothing. `rollouts` sets their number", key)
		}
	}
	return nil
}
