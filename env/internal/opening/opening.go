// Package opening makes the first conversation of an environment that describes the task in its first observation.
package opening

import (
	"slices"

	"focus/env"
	"focus/rollout"
)

// Of is remote.Opening for an observation that can have pictures.
func Of(limits env.Limits, prompt []rollout.Message, observation rollout.Message) []rollout.Message {
	observation = limits.CutMessage(observation)
	out := slices.Clone(prompt)
	last := len(out) - 1
	switch {
	case observation.Content == "" && len(observation.Pictures) == 0:
	case last >= 0 && out[last].Role == rollout.RoleUser:
		out[last].Content += "\n\n"
		out[last] = out[last].WithContentOf(observation)
	default:
		out = append(out, rollout.User("").WithContentOf(observation))
	}
	return out
}
