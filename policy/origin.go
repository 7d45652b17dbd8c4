package policy

import "context"

// Origin says which rollout a request belongs to. A server may get it as request
// id and session, and a log as fields. It never changes what a model samples.
type Origin struct {
	// Request names the request, such as "<rollout>-<turn>". The policy adds a
	// part that is unique for each attempt.
	Request string
	// Session is the same for all requests with a common prefix, so that a router
	// can send them to the server that has the prefix in its cache. A task has the same
	// session in every epoch.
	Session string
	// Key is the key of the task, under which the log keeps the reply. Default: Session.
	Key string
	// Branch names the branch of the search, and Place the request within it. A scripted policy picks its reply by them.
	Branch, Place string
	// TurnsBefore is set in the requests of a fold, whose places count from 0. It counts the rollout's turns before them.
	TurnsBefore int
	// Limit is the time limit of the request, if that stands still in the pauses of [Backend.PausedTime].
	Limit interface {
		Serving(send func() error) error
	} `json:"-"`
}

// Serving calls send, during which the time limit of the request runs also in a pause. A policy whose backend has
// PausedTime sends each request this way. Otherwise a request that hangs would hold up a pause for ever.
func (o Origin) Serving(send func() error) error {
	if o.Limit == nil {
		return send()
	}
	return o.Limit.Serving(send)
}

type originKey struct{}

// WithOrigin sets the origin of all requests that use ctx.
func WithOrigin(ctx context.Context, o Origin) context.Context {
	return context.WithValue(ctx, originKey{}, o)
}

// OriginOf returns the origin of ctx, or the zero Origin when it has none.
func OriginOf(ctx context.Context) Origin {
	o, _ := ctx.Value(originKey{}).(Origin)
	return o
}
