package secret

import "focus/rollout"

// HideInMetrics returns the usable metrics in a new map, with [Set.Hide] applied to their names, or nil.
func (s *Set) HideInMetrics(m rollout.Metrics) (hidden rollout.Metrics) {
	for name, value := range m.Usable() {
		if hidden == nil {
			hidden = make(rollout.Metrics, len(m))
		}
		hidden[s.Hide(name)] = value
	}
	return hidden
}
