package view

import (
	"cmp"
	"fmt"
	"html/template"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"focus/dataset"
	"focus/internal/batch/tally"
	"focus/internal/text/figures"
	"focus/rollout"
)

// pageRows is the most rows of a table, and maxMarks the most rollouts that a row of tasks shows.
const (
	pageRows = 100
	maxMarks = 32
)

// runPage is the page of a run.
type runPage struct {
	page
	Summary dataset.Summary
	// Live says that the numbers come from metrics.jsonl, because the files do not have everything yet.
	Live   bool
	Alarms []alarm
	// ByStep are the curves of a training run, and Curves those over time.
	ByStep, Curves []curve
	Bars           []bar
	// MetricCurves have what the rewards and the environment report, by step. MoreMetricCurves counts those left out.
	MetricCurves     []curve
	MoreMetricCurves int
	// HeldOut leads the page of a training run. MoreHeldOut counts the sets that are left out.
	HeldOut     []heldOut
	MoreHeldOut int
	// Leading and Further divide HeldOut and ByStep.
	Leading, Further charts
	// Find is the query, and Wrong says what is wrong with it. Anchor is where the rollouts open.
	Find, Wrong, Anchor string
	// Refused says that the query is wrong, so the page has no table. Why says why a query selects no rollout.
	Refused bool
	Why     string
	// After is the cursor of this page.
	After    string
	Show     string
	Sort     string
	Tasks    []group
	Rollouts []place
	Mistakes mistakeTable
	// Total counts what the tables would have without pages. Next is the cursor of the next page.
	Total int
	Next  string
	// Searched is set if the query needs the rows of the rollouts: the table comes while the page loads. Broken says
	// what has ended such a search.
	Searched bool
	Broken   string
	// query selects the rollouts of the table.
	query dataset.Query
}

// Anchors of a rollout page: the first turn that the query is about, and the first token that the rollout beside it
// does not have.
const (
	foundAnchor = "#found"
	diffAnchor  = "#diff"
)

const (
	showTasks    = "tasks"
	showRollouts = "rollouts"
	showMistakes = "mistakes"
)

func (s *Server) runPage(w http.ResponseWriter, a *asked, _ string) {
	form := a.URL.Query()
	p := &runPage{page: s.page(a, cmp.Or(a.Name, a.R)), Find: strings.TrimSpace(form.Get("q")), Show: form.Get("show"), Sort: form.Get("sort")}
	p.After = form.Get("after")
	q, err := a.queryOf(p.Find)
	if err != nil {
		p.Wrong, p.Refused = err.Error(), true
	}
	p.Searched, p.Anchor = needsRows(q), anchorOf(q)
	if !slices.Contains([]string{showTasks, showRollouts, showMistakes}, p.Show) {
		p.Show = showTasks
		if p.Searched {
			p.Show = showRollouts
		}
	}
	p.Summary = a.facts().sum
	// The newest shards are read first, so the histogram of a part would show only the end of a training run.
	if !a.Loading() {
		p.Bars = a.facts().bars
	}
	history, err := a.history()
	if err != nil {
		p.Wrong = err.Error()
	}
	p.Live = a.Last.Elapsed > 0 && (a.Running || !a.Ready())
	p.ByStep, p.Curves = byStep(a.Training), curves(history)
	p.MetricCurves, p.MoreMetricCurves = metricsByStep(a.Training, a.Last.Rewards)
	p.HeldOut, p.MoreHeldOut = heldOutOf(evaluationsOf(a.snapshot, a.R))
	p.showRestarts()
	p.divideCharts()
	p.Alarms = a.counted().alarms(history, time.Now())
	switch {
	case form.Has("fresh"):
		s.render(w, "update", p)
	case p.Refused:
		s.render(w, "run", p)
	case p.Searched:
		s.searchPage(w, a, p, q)
	default:
		p.fillTable(a, q)
		s.render(w, "run", p)
	}
}

// fillTable adds the rows of the tab that is shown.
func (p *runPage) fillTable(a *asked, q dataset.Query) {
	p.query = q
	switch p.Show {
	case showRollouts:
		p.Rollouts, p.Total, p.Next = cut(a.selected(q, p.Sort), p.After, place.id)
	case showMistakes:
		p.Mistakes = a.mistakes(p.Find, q)
		p.Total = len(p.Mistakes.Lines)
	default:
		all := slices.AppendSeq(make([]group, 0, p.Summary.Tasks), groupsOf(a.Parts, q))
		a.sortTasks(all, p.Sort)
		p.Tasks, p.Total, p.Next = cut(all, p.After, func(t group) string { return string(t.Tree) })
	}
	if p.Total == 0 && p.Find != "" && len(a.selected(q, "")) == 0 {
		p.Why = a.whyNothing(q)
	}
}

// cut returns the rows of a page: those after the one with the id after.
func cut[T any](all []T, after string, id func(T) string) (rows []T, total int, next string) {
	from := 0
	if after != "" {
		from = slices.IndexFunc(all, func(t T) bool { return id(t) == after }) + 1
	}
	rows = all[from:]
	if len(rows) > pageRows {
		rows = rows[:pageRows]
		next = id(rows[pageRows-1])
	}
	return rows, len(all), next
}

// With returns the address of this page with other values; an empty value removes the key.
func (p *runPage) With(pairs ...string) string {
	v := url.Values{}
	set := func(key, value string) {
		if value != "" {
			v.Set(key, value)
		}
	}
	set("q", p.Find)
	set("sort", p.Sort)
	if p.Show != showTasks || p.Searched {
		set("show", p.Show)
	}
	for i := 0; i+1 < len(pairs); i += 2 {
		v.Del(pairs[i])
		set(pairs[i], pairs[i+1])
	}
	return "./?" + v.Encode()
}

// Context returns what a rollout page needs to find its neighbours in this list.
func (p *runPage) Context() string {
	v := url.Values{}
	if p.Find != "" {
		v.Set("q", p.Find)
	}
	if p.Sort != "" && p.Show == showRollouts {
		v.Set("sort", p.Sort)
	}
	if len(v) == 0 {
		return p.Anchor
	}
	return "?" + v.Encode() + p.Anchor
}

// SortBy returns the address that sorts by a column, or the other way round if it is sorted by it already.
func (p *runPage) SortBy(key string) string {
	if p.Sort == key {
		key = "-" + key
	}
	return p.With("sort", key, "after", "")
}

// Arrow shows the order of a column.
func (p *runPage) Arrow(key string) string {
	switch p.Sort {
	case key:
		return "ascending"
	case "-" + key:
		return "descending"
	}
	return "none"
}

// selected returns the rollouts that a query selects, in order.
func (s *snapshot) selected(q dataset.Query, order string) []place {
	out := make([]place, 0, s.Indexed())
	for _, p := range s.Parts {
		for i, e := range p.entries() {
			if q.Match(p.head, e) {
				out = append(out, place{p, i})
			}
		}
	}
	key, down := strings.CutPrefix(order, "-")
	of := map[string]func(e *dataset.Entry) float64{
		"reward": func(e *dataset.Entry) float64 {
			if !e.Scored {
				return -1e300
			}
			return e.Reward
		},
		"advantage": func(e *dataset.Entry) float64 { return float64(e.Advantage) },
		"turns":     func(e *dataset.Entry) float64 { return float64(e.Turns) },
		"tokens":    func(e *dataset.Entry) float64 { return float64(e.Tokens) },
		"seconds":   func(e *dataset.Entry) float64 { return float64(e.Micros) },
	}[key]
	if key == "step" {
		inOrder(out, down, func(a, b place) int { return s.Use(a.tree().ID).Step - s.Use(b.tree().ID).Step })
	}
	if of != nil {
		sortByNumber(out, down, of)
	}
	return out
}

// sortByNumber unpacks each rollout once, and not for each comparison.
func sortByNumber(all []place, down bool, of func(*dataset.Entry) float64) {
	type numbered struct {
		place
		number float64
	}
	sorted := make([]numbered, len(all))
	var e dataset.Entry
	for i, p := range all {
		p.part.unpack(p.at, &e)
		sorted[i] = numbered{p, of(&e)}
	}
	inOrder(sorted, down, func(a, b numbered) int { return cmp.Compare(a.number, b.number) })
	for i, n := range sorted {
		all[i] = n.place
	}
}

// sortTasks sorts by a column; without one, the lowest mean reward comes first.
func (s *snapshot) sortTasks(all []group, order string) {
	key, down := strings.CutPrefix(cmp.Or(order, "mean"), "-")
	mean := func(t group) float64 {
		if t.Mean == nil {
			return -1e300
		}
		return *t.Mean
	}
	by := map[string]func(a, b group) int{
		"mean": func(a, b group) int {
			return cmp.Or(cmp.Compare(mean(a), mean(b)), cmp.Compare(a.Task, b.Task))
		},
		"task": func(a, b group) int {
			return cmp.Or(cmp.Compare(a.Source, b.Source), cmp.Compare(a.Task, b.Task), a.Draw-b.Draw)
		},
		"step":   func(a, b group) int { return s.Use(a.Tree).Step - s.Use(b.Tree).Step },
		"turns":  func(a, b group) int { return cmp.Compare(a.MeanTurns, b.MeanTurns) },
		"tokens": func(a, b group) int { return cmp.Compare(a.SampledTokens, b.SampledTokens) },
	}[key]
	if by != nil {
		inOrder(all, down, by)
	}
}

func inOrder[T any](all []T, down bool, by func(a, b T) int) {
	if down {
		up := by
		by = func(a, b T) int { return up(b, a) }
	}
	slices.SortStableFunc(all, by)
}

// taskMarks shows the rollouts of a task in one cell.
type taskMarks struct {
	// Links has a character for each rollout. It is not made by a template, because that takes longer than
	// the rest of the page.
	Links template.HTML
	// First is the address of the first rollout that the query selects, or else of the first that has a page.
	First string
	// More counts the rollouts that are left out.
	More int
	// Unanswered is the stop reason of the first rollout, unless the model or the environment has ended it. The last
	// reply is then not known to be an answer.
	Unanswered rollout.StopReason
}

// Marks returns the cell of a task. context is that of [runPage.Context].
func (p *runPage) Marks(t group, context string) taskMarks {
	out := taskMarks{More: max(0, len(t.Members)-maxMarks)}
	isSelected := func(at int) bool {
		return t.part.ids[at] != "" && p.query.Match(t.part.head, place{t.part, at}.entry())
	}
	if i := slices.IndexFunc(t.Members, isSelected); i >= 0 {
		out.First = "rollout/" + place{t.part, t.Members[i]}.id() + context
	}
	var b strings.Builder
	for i, at := range t.Members[:len(t.Members)-out.More] {
		e := place{t.part, at}.entry()
		if i == 0 && e.Stop != rollout.StopAnswered && e.Stop != rollout.StopEnvDone {
			out.Unanswered = e.Stop
		}
		m := mark(*e)
		if e.ID == "" {
			fmt.Fprintf(&b, `<span class="mark %s" title="%s before its first turn">%s</span>`, m.Class, template.HTMLEscapeString(m.Words), m.Mark)
			continue
		}
		to := "rollout/" + string(e.ID) + context
		out.First = cmp.Or(out.First, to)
		if !p.query.Match(t.part.head, e) {
			m.Class += " unmatched"
			m.Words += "; it does not match the query"
		}
		fmt.Fprintf(&b, `<a class="mark %s" href="%s" title="%s">%s</a>`, m.Class, template.HTMLEscapeString(to), template.HTMLEscapeString(m.Words), m.Mark)
	}
	out.Links = template.HTML(b.String())
	return out
}

// HasTruth reports whether a task of the table has a ground truth.
func (p *runPage) HasTruth() bool {
	return slices.ContainsFunc(p.Tasks, func(t group) bool { return treeOf(t).Truth != "" })
}

// Unit is what a row of the table of tasks stands for. A task that was used several times has a group for each time.
func (p *runPage) Unit() string {
	if p.Summary.Repeats > 0 {
		return "group"
	}
	return "task"
}

// LiveSuccesses returns the newest count of successes. Runs of releases up to 0.4.0 have it only in their shards.
func (p *runPage) LiveSuccesses() tally.Successes {
	if last := p.Run.Last; last.Successes.Scored == last.Scored {
		return last.Successes.Estimated()
	}
	return tally.Successes{Above: p.Summary.SolvedAbove, Scored: p.Summary.Scored, Count: p.Summary.Successes}
}

// maxLeading is the most sets of held-out tasks that stand above the table of a training.
const maxLeading = 2

// IsTraining reports whether a trainer drives the run. Its page has one line of charts above the table, and shows
// the others after a click.
func (p *runPage) IsTraining() bool {
	return p.Run.Driven || len(p.Run.Training.Steps) > 0 || len(p.HeldOut) > 0
}

// charts are some charts of a training.
type charts struct {
	P       *runPage
	HeldOut []heldOut
	List    []curve
}

// divideCharts chooses the line of charts above the table: the evaluations beside the reward, or else all of ByStep.
func (p *runPage) divideCharts() {
	sets, steps := min(maxLeading, len(p.HeldOut)), len(p.ByStep)
	if sets > 0 {
		steps = min(1, steps)
	}
	p.Leading = charts{p, p.HeldOut[:sets], p.ByStep[:steps]}
	p.Further = charts{p, p.HeldOut[sets:], p.ByStep[steps:]}
}

// Failed counts the rollouts that the infrastructure ended.
func (p *runPage) Failed() int { return p.Summary.Stops[rollout.StopFailed] }

// Crashed counts the rollouts whose agent program ended with an error.
func (p *runPage) Crashed() int {
	if p.Live {
		return p.Run.Last.Stops[rollout.StopProgramFailed]
	}
	return p.Summary.Stops[rollout.StopProgramFailed]
}

// rolloutRow is a row of the table of rollouts.
type rolloutRow struct {
	P *runPage
	R place
}

// Entry and Tree are for the table of rollouts.
func (p place) Entry() dataset.Entry     { return *p.entry() }
func (p place) Tree() *dataset.TreeEntry { return p.tree() }

// LeftOutOfMeans lists what the success and the mean reward leave out of the stored rollouts.
func (p *runPage) LeftOutOfMeans() string {
	return figures.LeftOut(p.Summary.LeftOut).Describe(p.Summary.Unfinished)
}
