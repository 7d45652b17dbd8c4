package job

import "slices"

// OutagePatterns adds the section `outages` to the keys outage and not_outage of a kind that gets errors as text.
func OutagePatterns(d Deps, outage, notOutage string) (string, string) {
	if d.live == nil {
		return outage, notOutage // the job file is only checked
	}
	d.live.readsErrorTexts = true
	return d.live.Plan.Config.Outages.Patterns(outage, notOutage)
}

// checkOutages refuses a misspelt type in the section `outages`, with which outages would become rewards. A
// server or a program can have types that no Python worker knows, so nothing is proven in a job with one.
func (l *Live) checkOutages() error {
	if l.readsErrorTexts || slices.ContainsFunc(l.Sources, func(s *Source) bool { return s.Plan.hasProgram() }) {
		return nil
	}
	return l.python.CheckOutages()
}
