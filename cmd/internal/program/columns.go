package program

import (
	"encoding/json"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"

	"focus/internal/fault/suggest"
	"focus/internal/task/taskfolder"
	"focus/rollout"
)

// surveyedRows is how many rows are read to find the columns that are printed at the start of a job.
const surveyedRows = 100

// givenRow returns the columns of a task's row that the program may see, as a JSON object.
func (p *Player) givenRow(t rollout.Task) (json.RawMessage, error) {
	row := map[string]any{}
	if len(p.config.Columns) > 0 {
		all := objectOf(taskfolder.WithoutFiles(rowOf(t)))
		for _, column := range p.config.Columns {
			copyColumn(row, all, column)
		}
	}
	switch {
	case p.terminal != nil:
		// The model can read this file, so it has only what is known to be no secret, and what the job lists.
		prompt, _, err := promptWithFiles(t, sandboxHome)
		if err != nil {
			return nil, err
		}
		maps.Copy(row, map[string]any{"id": t.ID, "prompt": prompt})
		return withMessages(row, t)
	case p.config.Columns != nil && p.config.Starts():
		return withMessages(row, t)
	case p.config.Starts():
		return taskFile(t, p.job.Hint)
	case p.config.Columns == nil:
		return rowOf(t), nil // the program may compute the reward, so it needs the truth
	}
	return json.Marshal(row)
}

// objectOf decodes a JSON object. It returns nil for any other text.
func objectOf(text []byte) map[string]any {
	object, _ := decodeJSON(text).(map[string]any)
	return object
}

// copyColumn copies a column, or a member of one such as extra_info.tools, if the row has it.
func copyColumn(to, from map[string]any, column string) {
	if value, ok := from[column]; ok {
		to[column] = value
		return
	}
	head, rest, _ := strings.Cut(column, ".")
	inner, ok := from[head].(map[string]any)
	if !ok {
		return
	}
	part, ok := to[head].(map[string]any)
	if !ok {
		part = map[string]any{}
		to[head] = part
	}
	copyColumn(part, inner, rest)
}

// addPaths adds the path of each member of an object to paths, such as extra_info.tools for a member of an inner
// object. The value says whether the member has no members itself.
func addPaths(paths map[string]bool, prefix string, object map[string]any) {
	for name, value := range object {
		inner, _ := value.(map[string]any)
		paths[prefix+name] = len(inner) == 0
		addPaths(paths, prefix+name+".", inner)
	}
}

// checkColumns returns an error if player.columns lists a column that no row has. It reads only as many rows as it
// must.
func (p *Player) checkColumns(tasks iter.Seq[rollout.Task]) error {
	if len(p.config.Columns) == 0 {
		return nil
	}
	known := map[string]bool{}
	missing := slices.Clone(p.config.Columns)
	for t := range tasks {
		addPaths(known, "", objectOf(taskfolder.WithoutFiles(rowOf(t))))
		missing = slices.DeleteFunc(missing, func(column string) bool {
			_, found := known[column]
			return found || p.alwaysGives(column)
		})
		if len(missing) == 0 {
			return nil
		}
	}
	if len(known) == 0 {
		return nil // a trainer brings the rows later
	}
	return fmt.Errorf("columns: no row has the column %q%s (focus tasks shows the columns)", missing[0], suggest.Nearest(missing[0], slices.Sorted(maps.Keys(known))))
}

// alwaysGives reports whether focus adds this column to the program's row itself, so that no row needs to have it.
func (p *Player) alwaysGives(column string) bool {
	return column == "messages" && p.config.Starts() || p.terminal != nil && (column == "id" || column == "prompt")
}

// showColumns says once which columns the program gets. The truth is removed by its usual names, so only the user
// can see that a column such as `worked_example` gives the answer away.
func (p *Player) showColumns(tasks iter.Seq[rollout.Task]) {
	if p.job.Notice == nil || p.showedColumns.Load() {
		return
	}
	const mostShown = 40
	paths := map[string]bool{}
	rows := 0
	for t := range tasks {
		row, _ := p.givenRow(t) // its rollouts report the error
		addPaths(paths, "", objectOf(row))
		rows++
		if rows == surveyedRows || p.terminal != nil && p.config.Columns == nil {
			break
		}
	}
	if rows == 0 || p.showedColumns.Swap(true) {
		return
	}
	// The members of inner objects are listed too, unless the list would get too long. Then only the columns are
	// listed.
	names := slices.DeleteFunc(slices.Sorted(maps.Keys(paths)), func(path string) bool {
		if len(paths) > mostShown {
			return strings.Contains(path, ".")
		}
		return !paths[path]
	})
	if len(names) == 0 {
		names = []string{"none"}
	}
	_, _ = fmt.Fprintf(p.job.Notice, "program gets the columns: %s (player.columns)\n", strings.Join(names, ", ")) // a job needs no reader
}
