package secret

import (
	"cmp"
	"context"
	"io"
	"maps"
	"os"
	"slices"
)

type ownKey struct{}

// Withhold moves variables from the environment of this process into a context. The programs that it
// starts then do not inherit them: they print their environment, and run what the model writes.
func Withhold(ctx context.Context, names ...string) context.Context {
	values := map[string]string{}
	for _, name := range names {
		values[name] = os.Getenv(name)
		_ = os.Unsetenv(name) // the name is valid
	}
	return context.WithValue(ctx, ownKey{}, values)
}

// Getenv returns a variable, also one that [Withhold] has moved.
func Getenv(ctx context.Context, name string) string {
	values, _ := ctx.Value(ownKey{}).(map[string]string)
	return cmp.Or(values[name], os.Getenv(name))
}

// Log is [Set.Log] for the set of a context and the values that [Withhold] has moved. These are not in
// the set, because focus prints some of them on purpose.
func Log(ctx context.Context, w io.WriteCloser) io.WriteCloser {
	values, _ := ctx.Value(ownKey{}).(map[string]string)
	own := &Set{}
	own.add(slices.Collect(maps.Values(values)))
	return own.Log(Of(ctx).Log(w))
}
