package cmd

import (
	contexts "focus/context"
	"focus/internal/config"
	"focus/internal/job"
)

// This file keeps names of earlier releases. See docs/upgrading.md.

// Deprecated: Use [RegisterCompactor], which builds the trigger.
func TriggerOf(r *Registry, d job.Deps, s config.Section) (contexts.Trigger, error) {
	if !s.Given() {
		return nil, nil
	}
	return r.Triggers.Build(d, s)
}
