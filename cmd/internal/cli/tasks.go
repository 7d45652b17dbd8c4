package cli

import (
	"bufio"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"focus/cmd/internal/job"
	"focus/dataset/taskfile"
	"focus/internal/task/codetask"
	"focus/internal/turn/content"
	"focus/rollout"
)

func tasksCommand(r *job.Registry) *cobra.Command {
	var set []string
	var count int
	var asJSON, asRows, check bool
	var checks job.RowChecks
	c := &cobra.Command{
		Use:   "tasks JOB.yaml",
		Short: "Show how the rows of a dataset become tasks, and check them",
		Long: `Tasks prints which columns of the dataset have the prompt, the tools and the ground truth,
and then the first tasks, with the number of their tests if they are code tasks. If a column is
wrong, name the right one with tasks.columns. If the environment makes the tasks, their first
messages are printed. The command uses no policy.

With --check, it reads every row and asks the environment and the rewards whether they can use it.
Of code and terminal tasks, the reference solution must get 1 and doing nothing 0. Bad rows are
counted by cause. The exit code is 2 if the job does not skip them. With --jsonl too, it prints
the rows that pass.

With --check --hacks, it also tries known reward hacks and an empty solution against code and
terminal tasks. A row is bad if one of them gets a reward.

With --jsonl, it prints every task of the job as a row that tasks.path reads. A job with this
file has the same problems.`,
		Example: "  focus tasks job.yaml --count 1\n  focus tasks job.yaml --check\n  focus tasks job.yaml --jsonl > tasks.jsonl\n  focus tasks job.yaml --set tasks.columns.truth=solution",
		Args:    exactly(1, "one job file, for example: focus tasks quickstart/job.yaml"),
		RunE: func(c *cobra.Command, args []string) (err error) {
			if count < 1 {
				return refused(fmt.Errorf("--count: %d is less than 1", count))
			}
			if checks.Hacks && !check {
				return refused(errors.New("--hacks needs --check"))
			}
			plan, err := job.Load(r, args[0], set)
			if err != nil {
				return refused(err)
			}
			show := func(view tasksReport) (err error) {
				if asJSON {
					err = printJSON(c.OutOrStdout(), view)
				} else {
					err = view.write(c.OutOrStdout())
				}
				if err != nil {
					return &exit{ExitBroke, err}
				}
				return nil
			}
			plan.Notice = c.ErrOrStderr()
			ShowWarnings(c.ErrOrStderr(), plan.Warnings)
			defer func() {
				if fatal := plan.Warnings.Err(); fatal != nil && err == nil {
					err = refused(fatal)
				}
			}()
			switch {
			case check && asRows:
				return checkTaskRows(c, plan, checks, unmasked(c.OutOrStdout()), func(r tasksReport) error { return r.write(c.ErrOrStderr()) })
			case check:
				return checkTaskRows(c, plan, checks, nil, show)
			case asRows && c.Flags().Changed("count"):
				return printRows(c, plan, count)
			case asRows:
				return printRows(c, plan, 0)
			}
			view, err := previewOf(c, plan, count)
			if err != nil {
				return refused(err)
			}
			return show(view)
		},
	}
	c.Flags().StringArrayVar(&set, "set", nil, "override a key of the job file, `a.b=value`; can be repeated")
	if err := c.RegisterFlagCompletionFunc("set", completeSet(r)); err != nil {
		panic(err) // the flag is made above
	}
	c.Flags().IntVar(&count, "count", 3, "the `number` of tasks to show")
	c.Flags().BoolVar(&asJSON, "json", false, "print as JSON")
	c.Flags().BoolVar(&asRows, "jsonl", false, "print every task as a row for tasks.path")
	c.Flags().BoolVar(&check, "check", false, "check every row, and name the bad ones")
	c.Flags().BoolVar(&checks.Hacks, "hacks", false, "with --check, also name the tasks in which a known reward hack gets a reward")
	notTogether(c, "json", "jsonl")
	notTogether(c, "check", "count")
	return c
}

// previewOf returns the first tasks of the job, or of each source of a mixture.
func previewOf(c *cobra.Command, plan *job.Plan, count int) (all tasksView, err error) {
	for _, source := range plan.Sources() {
		table, err := source.Preview(c.Context(), count)
		if err != nil {
			return all, err
		}
		view := viewOf(table)
		if len(table.From) > 0 && source.HasCodeTasks(c.Context()) {
			view.addTests(table.Tasks)
		}
		if view.Source = source.Source; view.Source == "" {
			return view, nil
		}
		all.Sources = append(all.Sources, view)
	}
	return all, nil
}

// printRows prints one line for each task, or for the first ones of each source if count is not 0.
func printRows(c *cobra.Command, plan *job.Plan, count int) error {
	b := bufio.NewWriter(unmasked(c.OutOrStdout()))
	var err, broke error
	for _, source := range plan.Sources() {
		source.Config.Tasks.Count = cmp.Or(count, source.Config.Tasks.Count)
		if err = source.Rows(c.Context(), func(row []byte) error {
			_, broke = b.Write(append(row, '\n'))
			return broke
		}); err != nil {
			break
		}
	}
	broke = cmp.Or(broke, b.Flush())
	if err != nil && broke == nil {
		return refused(err)
	}
	if broke != nil {
		return &exit{ExitBroke, broke}
	}
	return nil
}

// tasksView is what `focus tasks` prints.
type tasksView struct {
	// Columns says which columns the parts of the tasks come from. It is empty if the
	// environment makes the tasks.
	Columns []partView `json:"columns,omitempty"`
	Tasks   []taskView `json:"tasks,omitempty"`
	// Sources has one view for each source of a mixture, and Source is the name in these.
	Sources []tasksView `json:"sources,omitempty"`
	Source  string      `json:"source,omitempty"`
}

type partView struct {
	Part string `json:"part"`
	// From has more than one column if the rows differ, and none if no row has the part.
	From []string `json:"from"`
}

type taskView struct {
	ID       rollout.TaskID    `json:"id"`
	Origin   string            `json:"origin,omitempty"`
	Messages []rollout.Message `json:"messages"`
	Truth    json.RawMessage   `json:"truth,omitempty"`
	Tools    []string          `json:"tools,omitempty"`
	Tests    *testsView        `json:"tests,omitempty"`
	// Others are the columns that rewards and environments can read.
	Others json.RawMessage `json:"others,omitempty"`
}

// testsView describes the tests of a code task. It has a Problem if they cannot be read.
type testsView struct {
	Column  string `json:"column,omitempty"`
	Count   int    `json:"count"`
	Problem string `json:"problem,omitempty"`
}

func (t testsView) String() string {
	return cmp.Or(t.Problem, fmt.Sprintf("%d in %s", t.Count, t.Column))
}

// addTests adds which columns have the tests of the tasks, and how many.
func (v *tasksView) addTests(tasks []rollout.Task) {
	from := map[string]bool{}
	for i, task := range tasks {
		tests, err := codetask.OfTask(task)
		if err != nil {
			v.Tasks[i].Tests = &testsView{Problem: err.Error()}
			continue
		}
		v.Tasks[i].Tests = &testsView{Column: tests.Column, Count: tests.Count()}
		from[tests.Column] = true
	}
	v.Columns = append(v.Columns, partView{"tests", slices.Sorted(maps.Keys(from))})
}

func viewOf(t *taskfile.Table) tasksView {
	var v tasksView
	for i, part := range (taskfile.Columns{}).Parts() {
		from := map[string]bool{}
		for c := range t.From {
			from[c.Parts()[i].Column] = true
		}
		delete(from, "")
		if len(t.From) > 0 {
			v.Columns = append(v.Columns, partView{part.Name, slices.Sorted(maps.Keys(from))})
		}
	}
	var pictures []string
	for c := range t.From {
		pictures = slices.AppendSeq(pictures, strings.SplitSeq(c.Pictures, ", "))
	}
	pictures = slices.DeleteFunc(pictures, func(column string) bool { return column == "" })
	if len(pictures) > 0 {
		slices.Sort(pictures)
		v.Columns = append(v.Columns, partView{"pictures", slices.Compact(pictures)})
	}
	for _, task := range t.Tasks {
		one := taskView{ID: task.ID, Origin: task.Origin, Messages: task.Messages, Truth: task.OriginalTruth(), Others: task.Meta}
		for _, tool := range task.Tools {
			one.Tools = append(one.Tools, tool.Name)
		}
		v.Tasks = append(v.Tasks, one)
	}
	return v
}

func (v tasksView) write(w io.Writer) error {
	b := bufio.NewWriter(w)
	for _, source := range v.Sources {
		fmt.Fprintf(b, "%-18s %s\n", "source", safe(source.Source))
		if err := source.write(b); err != nil {
			return err
		}
		fmt.Fprintln(b)
	}
	for _, c := range v.Columns {
		from := strings.Join(c.From, ", ")
		if from == "" {
			from = "not in these rows"
		}
		fmt.Fprintf(b, "%-18s %s\n", c.Part, shortened(from, 160))
	}
	for i, t := range v.Tasks {
		if i > 0 || len(v.Columns) > 0 {
			fmt.Fprintln(b)
		}
		fmt.Fprintln(b, strings.TrimSpace(safe(string(t.ID)+"  "+t.Origin)))
		line := func(name, text string) { fmt.Fprintf(b, "  %-16s %s\n", name, shortened(text, 160)) }
		if len(t.Messages) == 0 && len(v.Columns) > 0 {
			line("prompt", "empty, so the environment must write one; tasks.columns.prompt names another column")
		}
		for _, m := range t.Messages {
			line(string(m.Role), content.Text(m, sizeNote))
		}
		if len(t.Tools) > 0 {
			line("tools", strings.Join(t.Tools, ", "))
		}
		if t.Tests != nil {
			line("tests", t.Tests.String())
		}
		if t.Truth != nil {
			line("truth", string(t.Truth))
		}
		var others map[string]json.RawMessage
		if json.Unmarshal(t.Others, &others) == nil {
			for _, name := range slices.Sorted(maps.Keys(others)) {
				line("."+safe(name), string(others[name]))
			}
		}
	}
	return b.Flush()
}

func sizeNote(p rollout.Picture) string { return fmt.Sprintf("[image %d×%d]", p.Width, p.Height) }

// shortened returns the beginning of a text on one line.
func shortened(s string, most int) string {
	s = safe(strings.Join(strings.Fields(s), " "))
	if r := []rune(s); len(r) > most {
		return string(r[:most]) + "…"
	}
	return s
}
