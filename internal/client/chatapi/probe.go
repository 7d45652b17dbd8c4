package chatapi

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"time"

	"github.com/tidwall/gjson"

	"focus/rollout"
)

// Probe finds the model, and asks it for a few tokens: only that shows whether key and name are right.
func (c *Client) Probe(ctx context.Context, sp rollout.SamplingParams) error {
	list, status, err := c.models(ctx)
	// Not every API lists its models, and not every key may read the list.
	if err != nil && (status == 0 || c.Model == "" && status != http.StatusNotFound) {
		return fmt.Errorf("url: %s: %w", c.Name, err)
	}
	if n := len(list.Array()); c.Model == "" && n != 1 {
		return fmt.Errorf("model: missing; %s lists %d models %.200s", c.Name, n, list.Get("#.id").Raw)
	}
	for _, m := range list.Array() {
		c.Model = cmp.Or(c.Model, m.Get("id").Str)
		if m.Get("id").Str == c.Model {
			c.Window = int(cmp.Or(m.Get("max_model_len").Int(), m.Get("context_length").Int()))
		}
	}
	sp.MaxTokens = 16
	probe := Request{Messages: []rollout.Message{rollout.User("Say OK.")}, Sampling: sp}
	if _, err := c.Ask(ctx, probe); err != nil {
		return fmt.Errorf("url: %s: %w", c.Name, err)
	}
	c.probe = &probe
	return nil
}

// BaseModels returns the names of the listed models that are no adapters.
func (c *Client) BaseModels(ctx context.Context) (names []string, err error) {
	list, _, err := c.models(ctx)
	for _, m := range list.Array() {
		if m.Get("parent").Str == "" {
			names = append(names, m.Get("id").Str)
		}
	}
	return names, err
}

// models returns the list as JSON, because the type of go-openai lacks the window of a model.
func (c *Client) models(ctx context.Context) (list gjson.Result, status int, err error) {
	ctx, cancel := context.WithTimeout(ctx, min(c.config.Timeout, 20*time.Second))
	defer cancel()
	x := c.send(ctx, http.MethodGet, "/models", nil)
	body := gjson.ParseBytes(x.Text)
	list = body.Get("data")
	if !list.IsArray() && (!x.ok() || !body.IsObject()) {
		return list, x.Status, x.failure()
	}
	return list, x.Status, nil
}
