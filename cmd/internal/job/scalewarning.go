package job

import (
	"fmt"
	"maps"
	"slices"

	"github.com/tidwall/gjson"

	"focus/internal/batch/tally"
)

// magnifiedWarning returns a warning if grpo has often made a full advantage of a small difference between rewards.
// Otherwise the result is empty. It judges each source of a mixture alone, because their rewards can have other scales.
func (a *advisor) magnifiedWarning(t *tally.Tally) string {
	// Under a plug-in, grpo mirrors a setting of the trainer.
	if a.plan.isUnderPlugIn() {
		return ""
	}
	sources := t.BySource()
	for _, name := range slices.Sorted(maps.Keys(sources)) {
		m, isFrequent := sources[name].Scales.Magnified()
		if !isFrequent {
			continue
		}
		groups := "groups"
		if name != "" {
			groups += " of " + name
		}
		return fmt.Sprintf("in %d of %d %s with a gradient, the rewards differ by less than %.2g, and in others by about %.2g. "+
			"grpo gives both the same advantages, so a small penalty can outweigh a success, and a training can make a better move rarer. "+
			"For an unbiased gradient, use %s; see `focus help reference/gradients`", m.Narrow, m.Groups, groups, m.Below, m.Wide, a.plan.worded("`credit: rloo`"))
	}
	return ""
}

// isUnderPlugIn reports whether the plug-in of a trainer has started the job. Only these send step_offset.
func (p *Plan) isUnderPlugIn() bool { return gjson.Get(p.Trainer, "step_offset").Exists() }
