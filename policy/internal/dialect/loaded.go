package dialect

import (
	"context"
	"errors"

	"focus/internal/fault/blame"
	"focus/policy"
)

// Loaded is what a server says about the origin of its weights. A field is empty if the server does not report it.
type Loaded struct {
	// Root is the field `root` of /v1/models. SGLang puts the served name there, and has the folder of the weights in
	// ModelPath.
	Root, ModelPath string
	// Started is the time at which the server's process began.
	Started string
}

// Loaded asks a server again for each field that is set in before. An error means that the server has not answered.
func (id Identity) Loaded(ctx context.Context, c *Conn, before Loaded) (now Loaded, err error) {
	if before.Root != "" {
		now.Root, err = Root(ctx, c, id.Model)
		if unanswered(err) {
			return now, err
		}
	}
	if before.ModelPath != "" {
		now.ModelPath, err = sglangModelPath(ctx, c)
		if unanswered(err) {
			return now, err
		}
	}
	if before.Started != "" {
		now.Started, _ = Started(ctx, c) // ignore an error, because a restart alone makes no score wrong
	}
	return now, nil
}

// unanswered reports whether err means that the server gave no answer, as in an outage. A missing route or model counts
// as an answer.
func unanswered(err error) bool {
	e, ok := errors.AsType[*policy.Error](err)
	return ok && e.Kind != policy.KindBadReply && blame.Of(e) != blame.Refused
}

// sglangModelPath returns the folder from which SGLang has loaded its weights.
func sglangModelPath(ctx context.Context, c *Conn) (string, error) {
	var got struct {
		Path string `json:"model_path"`
	}
	err := c.Call(ctx, "/model_info", nil, &got)
	return got.Path, err
}
