package job

import "slices"

// OutagePatterns is for a kind that gets errors only as text. It returns the patterns of the kind's keys outage and
// not_outage, extended by the job's section `outages`.
func OutagePatterns(d Deps, outage, notOutage string) (string, string) {
	if d.live == nil {
		return outage, notOutage // the job file is only checked
	}
	d.live.readsErrorTexts = true
	return d.live.Plan.Config.Outages.Patterns(outage, notOutage)
}

// checkOutages refuses a misspelt error type in the section `outages`, with which outages would become rewards. A
// server or an agent program can have error types that no Python worker knows, so a job with one of them is not
// checked.
func (l *Live) checkOutages() error {
	if l.readsErrorTexts || slices.ContainsFunc(l.Sources, func(s *Source) bool { return s.Plan.hasProgram() }) {
		return nil
	}
	return l.python.CheckOutages()
}
