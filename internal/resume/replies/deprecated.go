package replies

import "context"

// This file serves only env.Logged. Users' players call that released function without a log, and pass on only
// the context that the engine gives them. All other code takes its log as an argument.

type releasedKey struct{}

// ForLogged returns the context in which env.Logged finds the steps.
func ForLogged(ctx context.Context, s *Steps) context.Context {
	return context.WithValue(ctx, releasedKey{}, s)
}

// OfLogged returns the steps of [ForLogged], or nil.
func OfLogged(ctx context.Context) *Steps {
	s, _ := ctx.Value(releasedKey{}).(*Steps)
	return s
}
