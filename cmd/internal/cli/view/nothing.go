package view

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"focus/dataset"
	"focus/rollout"
)

// whyNothing says which part of a query leaves no rollout: one term, the terms together, or what is asked of the rows.
func (s *snapshot) whyNothing(q dataset.Query) string {
	if s.Indexed() == 0 {
		return ""
	}
	terms := slices.DeleteFunc(slices.Clone(q.Terms), func(term string) bool { return term == "is:lost" })
	if n := s.countOf(terms...); n > 0 {
		return whyNoneOf(n, terms, q)
	}
	kind := "rollout"
	if q.RolledBack {
		if s.countOf("is:rolled-back")+s.countOf("is:rolled-back", "is:probe") == 0 {
			return "No rollout was rolled back."
		}
		kind = "rolled-back rollout"
	}
	// Each term is tried among the probes if the query is about them.
	among := slices.DeleteFunc(slices.Clone(terms), func(term string) bool { return term != "is:probe" })
	for _, term := range slices.Concat(among, terms) {
		switch {
		case s.countOf(slices.Concat(among, []string{term})...) > 0:
		case strings.HasPrefix(term, "id:") && !q.RolledBack && s.forQuery("is:rolled-back").countOf("is:rolled-back", term) > 0:
			return fmt.Sprintf("The rollout with %s was rolled back. Add is:rolled-back to find it.", term)
		case strings.HasPrefix(term, "stop:"):
			return fmt.Sprintf("No %s ended with %s; %s.", kind, term, s.stopsInWords())
		default:
			return fmt.Sprintf("No %s has %s.", kind, term)
		}
	}
	return fmt.Sprintf("Each of %s finds rollouts, but no rollout has them all.", strings.Join(terms, " and "))
}

// whyNoneOf says what the n rollouts lack that the terms select.
func whyNoneOf(n int, terms []string, q dataset.Query) string {
	var wanted []string
	if q.Lost {
		wanted = append(wanted, "a fold that has perhaps lost a fact")
	}
	for _, phrase := range q.Phrases {
		wanted = append(wanted, "the text “"+phrase+"”")
	}
	why := "Of " + plural(n, "rollout")
	if len(terms) > 0 {
		why += " with " + strings.Join(terms, " ")
	}
	why += ", none has " + strings.Join(wanted, " and ") + "."
	if len(q.Phrases) == 1 && strings.Contains(q.Phrases[0], " ") {
		why += " To find several texts in different places, put each in quotes."
	}
	return why
}

// countOf counts the rollouts that some terms of a valid query select.
func (s *snapshot) countOf(terms ...string) int {
	q, _ := dataset.ParseTrainingQuery(strings.Join(terms, " "), s.Training.Uses)
	return len(s.selected(q, ""))
}

// checkStops refuses a term that names no stop reason of this release, and none of the run.
func (s *snapshot) checkStops(q dataset.Query) error {
	for _, term := range q.Terms {
		if !strings.HasPrefix(term, "stop:") {
			continue
		}
		valid := slices.Sorted(maps.Keys(rollout.StopReasons()))
		one, _ := dataset.ParseQuery(term) // it is a part of a valid query
		matches := func(r rollout.StopReason) bool { return one.Match(nil, &dataset.Entry{Stop: r}) }
		if !slices.ContainsFunc(slices.AppendSeq(valid, maps.Keys(s.facts().sum.Stops)), matches) {
			return fmt.Errorf("%s: there is no such stop reason; %s; all reasons: %s", term, s.stopsInWords(), strings.Trim(fmt.Sprint(valid), "[]"))
		}
	}
	return nil
}

// stopCount is a stop reason and the number of its rollouts.
type stopCount struct {
	Reason   rollout.StopReason
	Rollouts int
}

// Name is the reason as the page of a rollout shows it.
func (c stopCount) Name() string { return cmp.Or(string(c.Reason), "not finished") }

// Query finds the rollouts.
func (c stopCount) Query() string { return "stop:" + dataset.Quoted(string(c.Reason)) }

// StopCounts returns the stop reasons of the indexed rollouts, the most frequent first.
func (s *snapshot) StopCounts() (all []stopCount) {
	for reason, n := range s.facts().sum.Stops {
		all = append(all, stopCount{reason, n})
	}
	slices.SortFunc(all, func(a, b stopCount) int { return cmp.Or(b.Rollouts-a.Rollouts, cmp.Compare(a.Reason, b.Reason)) })
	return all
}

func (s *snapshot) stopsInWords() string {
	var all []string
	for _, c := range s.StopCounts() {
		all = append(all, c.Name()+" "+count(c.Rollouts))
	}
	return "the reasons in this run: " + cmp.Or(strings.Join(all, ", "), "none yet")
}
