package view

import (
	"cmp"
	"maps"
	"net/url"
	"slices"
	"strings"

	"focus/dataset"
)

// mistakeTable has the mistakes of a run, or of the rollouts that a query selects. It counts turns. A turn that several
// rollouts share counts once, and the turns of value probes count too.
type mistakeTable struct {
	// Lines has the most frequent mistake first. Turns is their sum.
	Lines []mistakeLine
	Turns int
	// SampledTurns counts all turns of the run. It is 0 if the table has only a part of the run.
	SampledTurns int
	// Unstored counts those of Turns that only the job has counted, because no stored rollout has them.
	Unstored int
	// HasProbes says that a value probe has a mistake.
	HasProbes bool
}

// mistakeLine is a kind of mistake and how often it happened.
type mistakeLine struct {
	dataset.Mistake
	Turns int
	// Rollouts and Probes are those that have one of the turns.
	Rollouts, Probes mistakeHolders
}

// mistakeHolders are the rollouts, or the value probes, that have a mistake.
type mistakeHolders struct {
	Count int
	// Query finds them.
	Query string
	first place
}

// First is the address of the first turn with the mistake. It is empty if no stored rollout has the mistake.
func (m mistakeLine) First() string {
	of := m.Rollouts
	if of.Count == 0 {
		of = m.Probes
	}
	if of.Count == 0 {
		return ""
	}
	return "rollout/" + of.first.id() + "?" + url.Values{"q": {of.Query}}.Encode() + foundAnchor
}

// withJobCounts returns the summary that focus inspect prints. While a part of the run is not read, it has only what
// the rows of the other parts say.
func (s *snapshot) withJobCounts() dataset.Summary {
	// The job also counts the groups that a rollback has undone, and those of other evaluations.
	isPart := s.Restarts() > 0 || slices.ContainsFunc(s.Parts, func(p *packed) bool { return p.hidden != nil })
	if len(s.Parts) < s.Pairs || isPart {
		return s.facts().sum
	}
	return s.facts().sum.WithJobCounts(s.Manifest)
}

// mistakes returns the table for a query. find is the text of q.
func (s *snapshot) mistakes(find string, q dataset.Query) (table mistakeTable) {
	lines := map[dataset.Mistake]*mistakeLine{}
	for _, p := range s.Parts {
		selected := selectWithProbes(p, q)
		for m, at := range p.head.Mistakes {
			line := cmp.Or(lines[m], newMistakeLine(m, find))
			line.add(p, at, selected)
			if line.Turns > 0 {
				lines[m] = line
			}
		}
	}
	for line := range maps.Values(lines) {
		table.Lines = append(table.Lines, *line)
		table.Turns += line.Turns
		table.HasProbes = table.HasProbes || line.Probes.Count > 0
	}
	if find == "" {
		table.addUnstored(s.withJobCounts())
	}
	slices.SortStableFunc(table.Lines, func(a, b mistakeLine) int {
		return cmp.Or(b.Turns-a.Turns, cmp.Compare(a.String(), b.String()))
	})
	return table
}

// selectWithProbes says which rollouts of a part a query selects. A list has value probes only with `is:probe`, but
// their mistakes always count. So task:a selects the probes of that task too.
func selectWithProbes(p *packed, q dataset.Query) []bool {
	selected := make([]bool, len(p.ids))
	for i, e := range p.entries() {
		selected[i] = matchesAlsoAsProbe(q, p.head, e)
	}
	return selected
}

func matchesAlsoAsProbe(q dataset.Query, p *dataset.Part, e *dataset.Entry) bool {
	if matches := q.Match(p, e); matches || !e.Probe {
		return matches
	}
	asRollout := *e
	asRollout.Probe = false
	return q.Match(p, &asRollout)
}

func newMistakeLine(m dataset.Mistake, find string) *mistakeLine {
	// The text of a query can end inside quotes, so it comes last.
	query := strings.TrimSpace("mistake:" + dataset.Quoted(m.String()) + " " + find)
	return &mistakeLine{Mistake: m, Rollouts: mistakeHolders{Query: query}, Probes: mistakeHolders{Query: "is:probe " + query}}
}

// add counts the turns that the selected rollouts of a part have, and these rollouts.
func (m *mistakeLine) add(p *packed, at dataset.MistakeTurns, selected []bool) {
	counted := make([]bool, at.Turns)
	last := -1
	for _, holder := range at.Holders {
		turn, i := holder[0], int(holder[1])
		if !selected[i] {
			continue
		}
		if !counted[turn] {
			counted[turn] = true
			m.Turns++
		}
		if i != last {
			m.addHolder(place{p, i})
		}
		last = i
	}
}

func (m *mistakeLine) addHolder(p place) {
	of := &m.Rollouts
	if p.entry().Probe {
		of = &m.Probes
	}
	if of.Count == 0 {
		of.first = p
	}
	of.Count++
}

// addUnstored adds a line for each cause that the job has counted more often than the rows have it.
func (t *mistakeTable) addUnstored(sum dataset.Summary) {
	t.SampledTurns = sum.SampledTurns
	stored := map[string]int{}
	for _, line := range t.Lines {
		stored[line.Cause] += line.Turns
	}
	for cause, turns := range sum.Mistakes {
		if more := turns - stored[cause]; more > 0 {
			t.Lines = append(t.Lines, mistakeLine{Cause: cause, Turns: more})
			t.Unstored += more
		}
	}
	t.Turns += t.Unstored
}

// mistakeShare returns the turns with a mistake and all sampled turns, as focus inspect counts them.
func (s *snapshot) mistakeShare() (mistakes, turns int) {
	sum := s.withJobCounts()
	for _, n := range sum.Mistakes {
		mistakes += n
	}
	return mistakes, sum.SampledTurns
}
