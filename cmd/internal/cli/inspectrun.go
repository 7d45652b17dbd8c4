package cli

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/tidwall/gjson"

	"focus/dataset"
	"focus/internal/batch/rundir"
	"focus/internal/text/figures"
	"focus/rollout"
)

// listing has the flags that say which rollouts of a run are listed.
type listing struct {
	reward, task, source, stop string
	above                      float64
	failed, truncated, tasks   bool
	limit                      int
}

func (l *listing) flags(c *cobra.Command) {
	c.Flags().StringVar(&l.reward, "reward", "", "list only rollouts with this `reward`: a number, \">0.5\" or none")
	c.Flags().StringVar(&l.task, "task", "", "list only rollouts of the task with this `id`; * stands for any text")
	c.Flags().StringVar(&l.stop, "stop", "", "list only rollouts that ended for this `reason`, such as parse_failures")
	c.Flags().BoolVar(&l.failed, "failed", false, "list only rollouts that failed because of the infrastructure")
	c.Flags().StringVar(&l.source, "source", "", "list only rollouts of the source of a mixture with this `name`")
	c.Flags().BoolVar(&l.truncated, "truncated", false, "list only rollouts that a limit ended, or that have a truncated reply")
	c.Flags().Float64Var(&l.above, "above", 0, "for pass@k, "+aboveUsage)
	c.Flags().BoolVar(&l.tasks, "tasks", false, "print a table of the tasks, with pass@k")
	c.Flags().IntVar(&l.limit, "limit", 10, "list at most this many rollouts or tasks; 0 lists all")
}

func (l *listing) used() bool { return l.tasks || l.terms() != "" }

// terms returns the flags as a query.
func (l *listing) terms() string {
	var out []string
	for _, t := range [][2]string{{"reward", l.reward}, {"task", l.task}, {"source", l.source}, {"stop", l.stop}} {
		if t[1] != "" {
			out = append(out, t[0]+":"+dataset.Quoted(t[1]))
		}
	}
	if l.truncated {
		out = append(out, "is:cut")
	}
	if l.failed {
		out = append(out, "is:failed")
	}
	return strings.Join(out, " ")
}

func inspectRun(c *cobra.Command, run *dataset.Run, l listing, asJSON bool) error {
	q, err := dataset.ParseQuery(l.terms())
	if err != nil {
		return refused(err)
	}
	if l.tasks {
		return inspectTasks(c, run, q, l, asJSON)
	}
	sum, err := run.Summary(q, l.limit)
	if err != nil {
		return refused(err)
	}
	if l.stop != "" && sum.Stops[rollout.StopReason(l.stop)] == 0 {
		return refused(fmt.Errorf("--stop %s: no rollout ended for this reason; the reasons in this run: %s", l.stop, causes(sum.Stops)))
	}
	if l.used() && sum.Matching == 0 {
		return refused(fmt.Errorf("none of the %d rollouts is like this: %s", sum.Rollouts, l.terms()))
	}
	about, _ := rundir.Read(run.Dir) // the rows can be read without it
	sum.Planned, sum.Running = about.Tasks, rundir.Running(run.Dir)
	if asJSON {
		err = printJSON(c.OutOrStdout(), sum)
	} else {
		err = sum.WriteText(c.OutOrStdout())
	}
	if err != nil {
		return &exit{ExitBroke, err}
	}
	return nil
}

func inspectTasks(c *cobra.Command, run *dataset.Run, q dataset.Query, l listing, asJSON bool) error {
	if err := checkAbove(l.above); err != nil {
		return err
	}
	md, err := run.Metadata()
	if err != nil {
		return refused(err)
	}
	if !c.Flags().Changed("above") {
		l.above = md.SolvedAbove()
	}
	// In JSON, `positive` counts the rewards above 0 unless the flag is given.
	positiveAbove := l.above
	if asJSON && !c.Flags().Changed("above") {
		positiveAbove = 0
	}
	tasks, sum, err := tasksOf(run, q, positiveAbove)
	if err != nil {
		return refused(err)
	}
	if asJSON {
		err = printJSON(c.OutOrStdout(), tasks)
	} else if _, err = fmt.Fprintf(c.OutOrStdout(), "Solved: reward above %g; --above changes this.\n%s", l.above, remarksOnTasks(md, sum)); err == nil {
		err = dataset.WriteTasks(c.OutOrStdout(), tasks, l.limit)
	}
	if err != nil {
		return &exit{ExitBroke, err}
	}
	return nil
}

// tasksOf returns the tasks that q selects, and the summary of the run. It reads each shard once.
func tasksOf(run *dataset.Run, q dataset.Query, above float64) ([]dataset.TaskLine, dataset.Summary, error) {
	var tasks []dataset.TaskLine
	collect := func(p *dataset.Part) {
		for _, t := range dataset.Tasks([]*dataset.Part{p}, q) {
			t = t.Above(above)
			t.Part, t.Members = nil, nil // they would keep each rollout in memory
			tasks = append(tasks, t)
		}
	}
	parts := func(yield func(*dataset.Part, error) bool) {
		for p, err := range run.Parts() {
			if err == nil {
				collect(p)
			}
			if !yield(p, err) {
				return
			}
		}
	}
	sum, err := dataset.SummarizeParts(parts, q, 1)
	return tasks, sum, err
}

// remarksOnTasks returns the lines that say what the table of tasks does not show.
func remarksOnTasks(md dataset.Metadata, sum dataset.Summary) (text string) {
	keys := gjson.ParseBytes(md.StrategyParams)
	growsByRewards := keys.Get("pilot").Int() > 0 || keys.Get("until_spread").Int() > 0
	// The table leaves out the branches of a rewind, and its other rollouts are independent.
	if growsByRewards || !slices.Contains([]string{"", "group", "rewind"}, md.Strategy) {
		text = "A search has chosen these rollouts, so their pass@k is not the model's. focus eval measures that with independent ones.\n"
	}
	if left := figures.LeftOut(sum.LeftOut).Describe(sum.Unfinished); left != "" {
		text += "The means of this run leave out " + left + ".\n"
	}
	return text
}
