package notice

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"focus/internal/fault/suggest"
)

// Action says what becomes of the warnings of a code.
type Action string

// The actions. The default is Error for a code whose entry has [Entry.Stops], and Show for the others.
const (
	Show   Action = "show"
	Ignore Action = "ignore"
	Error  Action = "error"
)

// Rules are the section `warnings` of a job: actions by the names of codes.
type Rules map[string]Action

// retired has the codes that cannot occur any more. A job file that was stored with a run may name them.
var retired = []string{"value-converted", "columns-repeat"}

// Validate reports each unknown code and action.
func (r Rules) Validate() error {
	var errs []error
	for _, name := range slices.Sorted(maps.Keys(r)) {
		if _, known := Find(name); !known && !slices.Contains(retired, name) {
			errs = append(errs, fmt.Errorf("warnings.%s: no warning has this code (`focus help warnings` lists all)%s", name, suggest.Nearest(name, Names())))
		}
		if action := r[name]; action != Show && action != Ignore && action != Error {
			errs = append(errs, fmt.Errorf("warnings.%s: %q must be ignore, error or show", name, action))
		}
	}
	return errors.Join(errs...)
}

// Of returns the action for a code.
func (r Rules) Of(code Code) Action {
	if action, named := r[code.Name]; named {
		return action
	}
	if catalogue[code.Name].Stops {
		return Error
	}
	return Show
}

// Ignores reports whether the warnings of a code are dropped.
func (r Rules) Ignores(code Code) bool {
	// A job that accepts constant rewards also accepts those of its environment.
	if code == EnvRewardConstant && r[code.Name] == "" {
		code = RewardConstant
	}
	return r[code.Name] == Ignore
}

// FatalError is a warning that the rules make an error.
type FatalError struct{ Warning Warning }

func (e *FatalError) Error() string {
	if catalogue[e.Warning.Code.Name].Stops {
		return e.Warning.String()
	}
	return fmt.Sprintf("warnings.%s is error, and the job has given this warning: %s", e.Warning.Code, e.Warning.Headline())
}
