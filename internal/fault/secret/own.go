package secret

import (
	"cmp"
	"context"
	"io"
	"os"
	"sync"
)

// withheld has the values of [Withhold] by their names. Like the environment that they come from, it belongs to
// the process, so no log can be opened without it.
var withheld sync.Map

// Withhold takes variables out of the environment of this process. The programs that it
// starts then do not inherit them: they print their environment, and run what the model writes.
func Withhold(names ...string) {
	for _, name := range names {
		withheld.Store(name, Getenv(name))
		_ = os.Unsetenv(name) // the name is valid
	}
}

// Getenv returns a variable, also one that [Withhold] has taken.
func Getenv(name string) string {
	stored, _ := withheld.Load(name)
	value, _ := stored.(string)
	return cmp.Or(value, os.Getenv(name))
}

// Log is [Set.Log] for the set of a context and the values that [Withhold] has taken. These are not in
// the set, because focus prints some of them on purpose.
func Log(ctx context.Context, w io.WriteCloser) io.WriteCloser {
	own := &Set{}
	for _, value := range withheld.Range {
		own.add([]string{value.(string)})
	}
	return own.Log(Of(ctx).Log(w))
}
