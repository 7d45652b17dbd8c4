package cli

import (
	"fmt"
	"slices"
	"strings"

	"focus/cmd/internal/job"
)

// oneSource returns the overrides of an evaluation that plays only the named source of a mixture. Those of
// `tasks` become the source's own. Without a name, it refuses `tasks` if a source would not take them.
func oneSource(r *job.Registry, file string, trained, set []string, name string) ([]string, error) {
	plan, err := job.Load(r, file, trained)
	if err != nil {
		return nil, err
	}
	var names []string
	for _, m := range plan.Config.Mix {
		names = append(names, m.Name)
	}
	ofTasks := func(s string) bool { return strings.HasPrefix(s, "tasks=") || strings.HasPrefix(s, "tasks.path=") }
	ownData := slices.ContainsFunc(plan.Config.Mix, func(m job.Mixed) bool { return m.Tasks.Keys.Path != nil })
	at := slices.Index(names, name)
	switch {
	case name == "" && ownData && slices.ContainsFunc(set, ofTasks):
		return nil, fmt.Errorf("the job has a mixture, so say whose tasks these are, as in evaluate(tasks, source=%q). Its sources: %s", names[0], strings.Join(names, ", "))
	case name == "":
		return set, nil
	case names == nil:
		return nil, fmt.Errorf("source: the job has no mixture: leave out %q", name)
	case at < 0:
		return nil, fmt.Errorf("source: the job has none with the name %q. Its sources: %s", name, strings.Join(names, ", "))
	}
	var out []string
	for _, s := range set {
		if strings.HasPrefix(s, "tasks=") || strings.HasPrefix(s, "tasks.") {
			s = fmt.Sprintf("mix.%d.%s", at, s)
		}
		out = append(out, s)
	}
	for i := range slices.Backward(names) {
		if i != at {
			out = append(out, fmt.Sprintf("mix.%d=null", i))
		}
	}
	return out, nil
}
