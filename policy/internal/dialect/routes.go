package dialect

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"
	"strconv"
	"strings"

	"focus/rollout"
)

// ErrNoRoute says that a server's route answers, but without the information that was asked for.
var ErrNoRoute = errors.New("the server does not report that")

func tokenizes(ctx context.Context, c *Conn, model, text string, ids []rollout.TokenID) (bool, error) {
	var got struct{ Tokens []rollout.TokenID }
	err := c.Call(ctx, "/tokenize", map[string]any{"model": model, "prompt": text, "add_special_tokens": false}, &got)
	if err == nil && len(got.Tokens) == 0 {
		err = ErrNoRoute
	}
	return slices.Equal(got.Tokens, ids), err
}

// weightsAt returns a function that reads the version name of a server's weights from the route at path.
func weightsAt(path string) func(context.Context, *Conn) (string, error) {
	return func(ctx context.Context, c *Conn) (string, error) {
		var got struct {
			Name *string `json:"weight_version"`
		}
		if err := c.Call(ctx, path, nil, &got); err != nil || got.Name == nil {
			return "", cmp.Or(err, ErrNoRoute)
		}
		return weightsName(*got.Name), nil
	}
}

// Started returns the time at which the process of a server began, as its metrics write it. A server
// with several processes behind one address has no such metric.
func Started(ctx context.Context, c *Conn) (string, error) {
	const name = "process_start_time_seconds"
	var text []byte
	if err := c.Call(ctx, "/metrics?name%5B%5D="+name, nil, &text); err != nil {
		return "", err
	}
	for line := range strings.Lines(string(text)) {
		if at, ok := strings.CutPrefix(line, name+" "); ok {
			return strings.TrimSpace(at), nil
		}
	}
	return "", ErrNoRoute
}

// counter returns the value in a line of Prometheus metrics, given the line without the metric's name. It returns 0 if
// the value is not a positive count.
func counter(rest string) float64 {
	word, _, _ := strings.Cut(strings.TrimSpace(rest[strings.LastIndexByte(rest, '}')+1:]), " ")
	if v, err := strconv.ParseFloat(word, 64); err == nil && v > 0 && v < math.MaxInt64 {
		return v
	}
	return 0
}

// gauge returns the value in a line of Prometheus metrics, as counter does, but 0 if it does not fit into 32 bits.
func gauge(rest string) float64 {
	if v := counter(rest); v < math.MaxInt32 {
		return v
	}
	return 0
}
