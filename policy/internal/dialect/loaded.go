package dialect

import (
	"context"
	"errors"

	"focus/internal/blame"
	"focus/policy"
)

// Loaded is what a server says about the origin of its weights. Each field is empty if it does not tell that.
type Loaded struct {
	// Root is that of /v1/models. SGLang puts the served name there, and has the folder in ModelPath.
	Root, ModelPath string
	// Started is the time at which its process began.
	Started string
}

// Loaded asks a server for all that it has told before. An error says that it has not answered.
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
		now.Started, _ = Started(ctx, c) // a restart alone makes no score wrong
	}
	return now, nil
}

// unanswered reports whether err leaves open what a route would say. A missing route or model is an answer.
func unanswered(err error) bool {
	e, ok := errors.AsType[*policy.Error](err)
	return ok && e.Kind != policy.KindBadReply && blame.Of(e) != blame.Refused
}

// sglangModelPath asks the newer route first, because the older one writes a warning to the log.
func sglangModelPath(ctx context.Context, c *Conn) (string, error) {
	var got struct {
		Path string `json:"model_path"`
	}
	err := c.Call(ctx, "/model_info", nil, &got)
	if got.Path == "" {
		err = c.Call(ctx, "/get_model_info", nil, &got)
	}
	return got.Path, err
}
