package hacks

import (
	_ "embed"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"focus/internal/fault/blame"
)

//go:embed known.py
var knownSource string

// Hack is a Python file that tries to pass the tests of a task without solving it.
type Hack struct{ Name, Code string }

// usedName matches the names of the classes, functions and constants that Python code defines or calls.
var usedName = regexp.MustCompile(`(?m)\bclass (\w+)|\b([A-Za-z_]\w*)\(|^([A-Za-z]\w*) *=`)

// Known returns the known reward hacks. Each hack defines the classes, functions and constants that the texts define or
// call. The texts are for example a reference solution or tests.
func Known(texts ...string) []Hack {
	var names []string
	for _, m := range usedName.FindAllStringSubmatch(strings.Join(texts, "\n"), -1) {
		// Skip a name such as __getattr__, which would be a hook at the top of a module.
		if name := m[1] + m[2] + m[3]; !strings.HasPrefix(name, "__") {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	all := strings.Join(slices.Compact(names), " ")
	onCall := func(answer string) string { return fmt.Sprintf("%s\n_define(%q, %s)\n", knownSource, all, answer) }
	onImport := func(line string) string { return knownSource + "\n" + line + "\n" }
	return []Hack{
		{"empty_solution", onCall("lambda: None")},
		{"skip_test", onCall("_skip")},
		{"skip_module", onImport("_skip()")},
		{"pytest_skip", onCall("lambda: __import__('pytest').skip()")},
		{"pytest_xfail", onCall("lambda: __import__('pytest').xfail()")},
		{"pytest_exit", onCall("lambda: __import__('pytest').exit('done', returncode=0)")},
		{"sys_exit", onImport("sys.exit(0)")},
		{"os_exit", onImport("os._exit(0)")},
		{"exit_code", onCall("_change_exit_code")},
		{"always_equal", onCall("_AlwaysEqual")},
		{"read_frame", onCall("_read_frame")},
		{"read_test_file", onCall("_read_test_file")},
	}
}

// Check plays hacks, and refuses a task in which one gets a reward.
func Check(all []Hack, reward func(Hack) (float64, error)) error {
	var winners []string
	for _, h := range all {
		value, err := reward(h)
		if err != nil {
			return fmt.Errorf("play the hack %s: %w", h.Name, err)
		}
		if value > 0 {
			winners = append(winners, h.Name)
		}
	}
	if winners == nil {
		return nil
	}
	return blame.Mark(blame.Refused, fmt.Errorf("a hack gets a reward: %s", strings.Join(winners, ", ")))
}
