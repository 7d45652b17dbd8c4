package evaluate

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"text/tabwriter"

	"focus/internal/batch/tally"
	"focus/internal/fault/notice"
	"focus/internal/text/figures"
)

// Report has the results of several models on the same tasks.
type Report struct {
	// Played describes the tasks.
	Played string `json:"played"`
	// Above is the reward above which a rollout has solved its task.
	Above   float64  `json:"solved_above"`
	Results []Result `json:"results"`
	// Run is the folder with the rollouts of an evaluation within a training.
	Run string `json:"run,omitempty"`
	// Notices are the warnings, and Warnings their texts.
	Notices  []notice.Warning `json:"notices,omitempty"`
	Warnings []string         `json:"warnings,omitempty"`
}

// SetWarnings fills both lists, sorted by text.
func (r *Report) SetWarnings(all []notice.Warning) {
	r.Notices = notice.WithoutSubjects(all)
	slices.SortFunc(r.Notices, func(a, b notice.Warning) int { return cmp.Compare(a.Text, b.Text) })
	r.Warnings = notice.Texts(r.Notices)
}

// Compare compares all results with the first one, and warns if they do not have the same problems.
func (r *Report) Compare(warnings *notice.Channel) {
	for i := range r.Results {
		one := &r.Results[i]
		one.Unequal = 0
		if one.Difference = nil; i == 0 {
			continue
		}
		first := &r.Results[0]
		one.compare(first)
		if one.Unequal > 0 {
			warnings.WarnEach(notice.EvalBiased, fmt.Sprintf("%d of the %d tasks of %s have the same id as a task of %s, and another prompt, ground truth or column. They are not compared",
				one.Unequal, len(one.Tasks), one.Model, first.Model))
		}
		switch d := one.Difference; {
		case d == nil:
			warnings.WarnEach(notice.EvalBiased, fmt.Sprintf("%s has no problem in common with %s, so there is no difference", one.Model, first.Model))
		case d.Problems < max(one.Problems, first.Problems):
			warnings.WarnEach(notice.EvalBiased, fmt.Sprintf("%s has %d problems and %s has %d. The difference compares the %d that both have", one.Model, one.Problems, first.Model, first.Problems, d.Problems))
		}
	}
}

// WriteText writes the report as tables.
func (r Report) WriteText(w io.Writer) error {
	fmt.Fprintf(w, "%s. Solved: reward above %g. ± is the standard error over problems.\n\n", r.Played, r.Above)
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	head := []string{"model", "solved", "problems", "rollouts"}
	compared := false
	var ks []int
	for _, one := range r.Results {
		compared = compared || one.Difference != nil
		if len(one.PassAt) > len(ks) {
			ks = ks[:0]
			for _, at := range one.PassAt {
				ks = append(ks, at.K)
			}
		}
	}
	if compared {
		head = append(head, "difference to "+r.Results[0].Model)
	}
	for _, k := range ks {
		head = append(head, fmt.Sprintf("pass@%d", k))
	}
	head = append(head, "mean reward")
	flawed := slices.ContainsFunc(r.Results, func(one Result) bool { return one.Cut+one.Unscored+one.Failed > 0 })
	if flawed {
		head = append(head, "truncated reply", "not counted")
	}
	fmt.Fprintln(t, strings.Join(head, "\t"))
	for _, one := range r.Results {
		row := []string{one.Model, one.Success.String(), fmt.Sprint(one.Problems), fmt.Sprint(one.Scored)}
		if compared {
			row = append(row, one.Difference.String())
		}
		for i := range ks {
			cell := ""
			if i < len(one.PassAt) {
				cell = one.PassAt[i].String()
			}
			row = append(row, cell)
		}
		reward := ""
		if one.MeanReward != nil {
			reward = figures.Mean(*one.MeanReward)
		}
		if row = append(row, reward); flawed {
			row = append(row, fmt.Sprint(one.Cut), fmt.Sprint(one.Unscored+one.Failed))
		}
		fmt.Fprintln(t, strings.Join(row, "\t"))
	}
	r.levels(t, "source", func(one Result) []Level { return one.Sources })
	r.levels(t, "difficulty", func(one Result) []Level { return one.Levels })
	r.metrics(t)
	r.answers(t)
	r.solvedTasks(t)
	return t.Flush()
}

// solvedTasks writes a line for each model with the tokens that its solved tasks took. An earlier result may lack them.
func (r Report) solvedTasks(w io.Writer) {
	gap := "\n"
	for _, one := range r.Results {
		if one.SolvedTasks.Tasks > 0 {
			fmt.Fprintf(w, "%s%s %s\n", gap, one.Model, one.solvedText())
			gap = ""
		}
		if len(one.LeftOut) > 0 {
			fmt.Fprintf(w, "%s%s: the means leave out %s\n", gap, one.Model, one.LeftOut.Describe(0))
			gap = ""
		}
		if one.Hinted.Scored > 0 {
			fmt.Fprintf(w, "%s: %d of %d hinted rollouts succeeded\n", one.Model, one.Hinted.Count, one.Hinted.Scored)
		}
	}
}

// solvedText judges a search that returns answers by those, because it may not have known its best rollout.
func (r Result) solvedText() string {
	if r.Returned == nil {
		return "solved " + r.SolvedTasks.Describe()
	}
	returned := tally.SolvedTasks{Tokens: r.SolvedTasks.Tokens}
	for _, t := range r.Tasks {
		if t.Returned != nil {
			returned.Tasks++
			returned.Solved += int(*t.Returned)
		}
	}
	return fmt.Sprintf("returned a right answer in %s; any rollout without a hint solved %d", returned.Describe(), r.SolvedTasks.Solved)
}

// metrics writes the numbers that the rewards and the environment have reported beside their scores.
func (r Report) metrics(w io.Writer) {
	head := "\nmetric\tmodel\tmean\n"
	for _, one := range r.Results {
		for _, name := range slices.Sorted(maps.Keys(one.Metrics)) {
			if strings.HasPrefix(name, "env/") || strings.HasPrefix(name, "rewards/") && strings.Count(name, "/") > 1 {
				fmt.Fprintf(w, "%s%s\t%s\t%.6g\n", head, name, one.Model, one.Metrics[name])
				head = ""
			}
		}
	}
}

// levels writes a row for each difficulty or source, and a column for each model.
func (r Report) levels(w io.Writer, title string, of func(Result) []Level) {
	var names []string
	cells, problems := map[string][]string{}, map[string]int{}
	for i, one := range r.Results {
		for _, l := range of(one) {
			if cells[l.Name] == nil {
				cells[l.Name], names = make([]string, len(r.Results)), append(names, l.Name)
			}
			cells[l.Name][i], problems[l.Name] = l.Success.String(), max(problems[l.Name], l.Problems)
		}
	}
	if len(names) == 0 {
		return
	}
	head := []string{title, "problems"}
	for _, one := range r.Results {
		head = append(head, one.Model)
	}
	fmt.Fprintf(w, "\n%s\n", strings.Join(head, "\t"))
	for _, name := range names {
		fmt.Fprintf(w, "%s\t%d\t%s\n", name, problems[name], strings.Join(cells[name], "\t"))
	}
}

// String writes the share in percent.
func (s *Share) String() string {
	switch {
	case s == nil:
		return "no rewards"
	case s.StdErr == nil:
		return fmt.Sprintf("%.1f %%", 100*s.Value)
	}
	return fmt.Sprintf("%.1f %% ± %.1f", 100*s.Value, 100**s.StdErr)
}

// String writes the difference in percentage points. It is empty if there is none.
func (d *Difference) String() string {
	switch {
	case d == nil:
		return ""
	case d.StdErr == nil:
		return fmt.Sprintf("%+.1f", 100*d.Value)
	}
	return fmt.Sprintf("%+.1f ± %.1f", 100*d.Value, 100**d.StdErr)
}
