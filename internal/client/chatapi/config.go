package chatapi

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"strings"
	"time"

	"focus/internal/client/service"
)

// Config says where a chat API is, and how much it may be asked.
type Config struct {
	// URL is the base address of the API, such as http://127.0.0.1:8000/v1. An address without
	// a path gets /v1. Required.
	URL string `yaml:"url" resume:"free"`
	// Model is the API's name of the model. Default: the server's only model.
	Model string `yaml:"model"`
	// APIKeyEnv is the environment variable that has the key. Default: no key is sent.
	APIKeyEnv string `yaml:"api_key_env" resume:"free"`
	// ExtraBody has more fields for each request, such as {reasoning_effort: low}. With null, a
	// field that the API refuses is left out, such as {seed: null}.
	ExtraBody map[string]any `yaml:"extra_body"`
	// RequestsPerMinute spreads the requests evenly over time. Default 0: no limit.
	RequestsPerMinute int `yaml:"requests_per_minute" resume:"free"`
	// TokensPerMinute limits the rate of tokens. A request counts with its prompt and the most
	// tokens of its reply. A reply without a limit counts with its real length. Default 0: no limit.
	TokensPerMinute int `yaml:"tokens_per_minute" resume:"free"`
	// Connections is how many requests can be open at the same time. Default 32.
	Connections int `yaml:"connections" resume:"free"`
	// Timeout is the time limit of one attempt. Default 10m, which doubles if a reply without a limit of tokens
	// needs longer.
	Timeout time.Duration `yaml:"timeout" resume:"free"`
	// Retries is how often a failed request is sent again. Default 5. A negative number means never.
	Retries int `yaml:"retries" resume:"free"`
}

// Validate reports every problem at once.
func (c Config) Validate() error {
	errs := []error{service.CheckURL(c.URL, "http://127.0.0.1:8000/v1")}
	notNegative := func(key string, n int64) {
		if n < 0 {
			errs = append(errs, fmt.Errorf("%s: must not be negative", key))
		}
	}
	notNegative("requests_per_minute", int64(c.RequestsPerMinute))
	notNegative("tokens_per_minute", int64(c.TokensPerMinute))
	notNegative("connections", int64(c.Connections))
	notNegative("timeout", int64(c.Timeout))
	for _, key := range []string{"model", "messages", "tools", "stream", "n", "temperature", "top_p", "max_tokens"} {
		if c.ExtraBody[key] != nil {
			errs = append(errs, fmt.Errorf("extra_body: focus sets %s from other keys of the job; remove it here", key))
		}
	}
	if _, err := json.Marshal(c.ExtraBody); err != nil {
		errs = append(errs, fmt.Errorf("extra_body: %w", err))
	}
	return errors.Join(errs...)
}

// base returns the address that routes are added to.
func base(u *url.URL) string {
	path := strings.TrimSuffix(strings.TrimRight(u.EscapedPath(), "/"), "/chat/completions")
	if strings.Trim(u.Path, "/") == "" {
		path = "/v1"
	}
	return (&url.URL{Scheme: u.Scheme, Host: u.Host}).String() + path
}

func (c Config) withDefaults() Config {
	c.Connections = cmp.Or(c.Connections, 32)
	c.Timeout = cmp.Or(c.Timeout, 10*time.Minute)
	c.Retries = cmp.Or(c.Retries, 5)
	return c
}
