package job

import (
	"cmp"
	"fmt"

	"focus/internal/batch/wiring"
	"focus/internal/fault/notice"
)

// chooseCredit gives the section credit a kind, if it has none. It reports whether that kind is [wiring.DefaultCredit] because
// the search names none either.
func (p *Plan) chooseCredit() (isDefault bool) {
	written, paired := p.Config.Credit, p.pairedCredit()
	p.Config.Credit = written.Or("credit", cmp.Or(paired, wiring.DefaultCredit))
	return paired == "" && written.Kind != p.Config.Credit.Kind
}

// pairedCredit returns the name of the advantage estimator that was published with the job's search strategy, or "".
// It ignores errors in the strategy, which [Plan.checkSections] reports.
func (p *Plan) pairedCredit() string {
	s, err := build(p, &p.registry.Strategies, Deps{Seed: p.Config.Seed}, p.Config.Search)
	if err != nil || !p.registry.Estimators.Has(s.Credit) {
		return ""
	}
	return s.Credit
}

// warnOfUnusedDeviation names each key of the standard deviation that the job sets for [wiring.DefaultCredit], which has none.
func (p *Plan) warnOfUnusedDeviation() {
	for _, key := range []string{"ddof", "eps"} {
		if p.Config.Credit.Text(key) != "" {
			p.Warnings.WarnEach(notice.KeyUnused, fmt.Sprintf("credit.%s has no effect, because the default, %s, divides by no standard deviation. "+
				"Remove the key, or add `kind: grpo`", key, wiring.DefaultCredit))
		}
	}
}
