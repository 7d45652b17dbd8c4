package vllm

import (
	"cmp"
	"errors"
	"time"

	"focus/policy/render"
	"focus/policy/server"
	"focus/rollout"
)

// Config says where a server is and how to use it. Start from [Defaults],
// because 0 really means 0 here.
type Config struct {
	// URL is the server's address, such as http://127.0.0.1:8000. A /v1 at the
	// end is ignored. Required.
	URL string `yaml:"url" resume:"free"`
	// Model is the name under which the server has the model. Default: the
	// server's only model.
	Model string `yaml:"model"`
	// Tokenizer is the served model: its folder with tokenizer.json, or its name on Hugging
	// Face, such as Qwen/Qwen3-0.6B or Qwen/Qwen3-0.6B@REVISION. Required.
	Tokenizer string `yaml:"tokenizer"`
	// Folder is the folder of Tokenizer. Default: Tokenizer is one itself.
	Folder string `yaml:"-"`
	// Render says how messages become token ids: template, tokens, history.
	Render render.Options `yaml:",inline"`
	// APIKeyEnv is the environment variable that has the server's key. Default:
	// no key is sent.
	APIKeyEnv string `yaml:"api_key_env" resume:"free"`
	// TrustSamples lets a job go on although the server returns tokens that its own logprobs rule out. Set it if the
	// server forces tokens on purpose. `focus doctor JOB` then reports a wrong sampler, and does not fail. Default
	// false.
	TrustSamples bool `yaml:"trust_samples,omitempty" resume:"free"`
	// LogprobMode is the kind of the server's logprobs: raw or processed. Default: it is
	// measured. If it is set, a server with the other kind is refused.
	LogprobMode rollout.LogprobMode `yaml:"logprob_mode"`
	// Version is the name of the weights, which is recorded with each reply. Default:
	// the server's name for its weights, or the name of the model.
	Version string `yaml:"version"`
	// CacheSalt sends the version as cache salt, so that the server never uses
	// the prefix cache of old weights with new ones. Default true. It has no
	// effect until a version is known. Set it to false to share the cache with
	// other clients.
	CacheSalt bool `yaml:"cache_salt"`
	// Priority of the requests. A server with --scheduling-policy priority runs requests
	// with a lower number first. Default 0, which is not sent.
	Priority int `yaml:"priority" resume:"free"`
	// Window is the maximum number of tokens of prompt and reply together. Default 0:
	// the server's own. A smaller number limits the cost of long conversations.
	Window int `yaml:"window"`
	// EchoFirst is how many requests at the start make the server return its
	// prompt, which is then compared with the one that was sent. Default 32.
	EchoFirst int `yaml:"echo_first" resume:"free"`
	// EchoEvery makes every Nth later request return its prompt too. Default 64; 0
	// means never. Reading the returned prompt is a large part of a client's
	// cost.
	EchoEvery int `yaml:"echo_every" resume:"free"`
	// Connections is how many requests can be open at the same time. Others wait,
	// and their time limits do not run yet. Default 512, at least 1. Keep it
	// below the server's listen backlog (2,048).
	Connections int `yaml:"connections" resume:"free"`
	// GenerateTimeout is how long an attempt may take for each 4,096 tokens that it may
	// sample. After that it is sent again with twice the time. Default 10m; 0 is no limit.
	GenerateTimeout time.Duration `yaml:"generate_timeout" resume:"free"`
	// Retries is how often a failed request is sent again. Default 8; 0 means
	// never.
	Retries int `yaml:"retries" resume:"free"`
	// Backoff is the wait before the first retry. It doubles with each retry, and
	// the real wait is a random time between half and all of it. Default 250ms; 0
	// does not wait.
	Backoff time.Duration `yaml:"backoff" resume:"free"`
	// BackoffMax limits the backoff, and also the wait that a server asks for
	// with Retry-After. Default 15s.
	BackoffMax time.Duration `yaml:"backoff_max" resume:"free"`
}

// Defaults returns a Config that only lacks URL and Tokenizer.
func Defaults() Config {
	return Config{
		CacheSalt: true, EchoFirst: 32, EchoEvery: 64, Connections: 512,
		GenerateTimeout: 10 * time.Minute, Retries: 8, Backoff: 250 * time.Millisecond, BackoffMax: 15 * time.Second,
	}
}

// Validate reports every problem at once, with its key.
func (c Config) Validate() error {
	errs := []error{c.general().Validate()}
	if c.Tokenizer == "" {
		errs = append(errs, errors.New("tokenizer: missing; give the served model: its folder with tokenizer.json, or its name, such as Qwen/Qwen3-0.6B"))
	}
	if c.Connections == 0 {
		errs = append(errs, errors.New("connections: 0, must be at least 1"))
	}
	return errors.Join(errs...)
}

func (c Config) general() server.Config {
	return server.Config{
		Dialect: "vllm", URL: c.URL, Model: c.Model, Tokenizer: c.Tokenizer, Folder: cmp.Or(c.Folder, c.Tokenizer), Render: c.Render,
		APIKeyEnv: c.APIKeyEnv, LogprobMode: c.LogprobMode, Version: c.Version, CacheSalt: c.CacheSalt, Priority: c.Priority,
		Window: c.Window, EchoFirst: c.EchoFirst, EchoEvery: c.EchoEvery, Connections: c.Connections, TrustSamples: c.TrustSamples,
		GenerateTimeout: c.GenerateTimeout, Retries: c.Retries, Backoff: c.Backoff, BackoffMax: c.BackoffMax,
	}
}
