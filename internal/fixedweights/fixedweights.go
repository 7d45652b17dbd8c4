// Package fixedweights lets a job tell a policy that it is a teacher, whose weights must not change unseen.
package fixedweights

import "context"

type key struct{}

// With returns a context under which a policy returns scores only from servers that have just shown their weights
// to be those of the start. warn gets what the user should know about these servers, also more than once.
func With(ctx context.Context, warn func(string)) context.Context {
	return context.WithValue(ctx, key{}, warn)
}

// Of returns the function that [With] was given, or nil.
func Of(ctx context.Context) (warn func(string)) {
	warn, _ = ctx.Value(key{}).(func(string))
	return warn
}
