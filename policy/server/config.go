package server

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"focus/internal/fault/notice"
	"focus/policy/internal/dialect"
	"focus/policy/render"
	"focus/rollout"
)

// Config says where the servers are and how to use them. Start from [Defaults],
// because 0 really means 0 here.
type Config struct {
	// URL is the server's address, such as http://127.0.0.1:8000. A /v1 at the
	// end is ignored. A user and password in it are sent as basic authentication.
	URL string `yaml:"url" resume:"free"`
	// URLs are the addresses of several replicas of one model, in place of URL.
	URLs []string `yaml:"urls" resume:"free"`
	// URLsFile is a file with one address in each line, in place of URL. It is read every
	// second, so replicas can join and leave a running job.
	URLsFile string `yaml:"urls_file" resume:"free"`
	// Dialect is the API of the servers: vllm, vllm-generate, sglang or llama. Default: each server is asked.
	Dialect string `yaml:"dialect" resume:"free"`
	// Model is the name under which the server has the model or a LoRA adapter. Default: the
	// server's only model.
	Model string `yaml:"model"`
	// Tokenizer is the served model: its folder with tokenizer.json, or its name on Hugging
	// Face, such as Qwen/Qwen3-0.6B or Qwen/Qwen3-0.6B@REVISION. Default: the one that the server names.
	Tokenizer string `yaml:"tokenizer"`
	// Folder is the folder of Tokenizer. Default: it is found, or downloaded.
	Folder string `yaml:"-"`
	// Notice gets a line about each long download, and each warning that comes after the start. Default: nobody does.
	Notice io.Writer `yaml:"-"`
	// Warnings is the channel of a job, which then gets the warnings in place of Notice. It is nil outside a job.
	Warnings *notice.Channel `yaml:"-"`
	// Transport carries the requests, for example to servers in the same process. Default: the network.
	Transport http.RoundTripper `yaml:"-"`
	// Render says how messages become token ids: template, tokens, history.
	Render render.Options `yaml:",inline"`
	// APIKeyEnv is the environment variable that has the server's key. Default:
	// no key is sent.
	APIKeyEnv string `yaml:"api_key_env" resume:"free"`
	// AdminKeyEnv is the environment variable that has the key for loading weights, which is
	// SGLang's --admin-api-key. Default: that of APIKeyEnv.
	AdminKeyEnv string `yaml:"admin_key_env" resume:"free"`
	// TrustWeights leaves out the checksums and the comparison of logprobs at an update of the weights. A
	// server that quantises them can fail that comparison. Default false.
	TrustWeights bool `yaml:"trust_weights" resume:"free"`
	// TrustSamples lets a job go on although the server returns tokens that its own logprobs rule out. Set it if the
	// server forces tokens on purpose. `focus doctor JOB` then reports a wrong sampler, and does not fail. Default
	// false.
	TrustSamples bool `yaml:"trust_samples,omitempty" resume:"free"`
	// OmitSeeds leaves the seeds out of requests, so that a GPU can use its faster sampler. `focus doctor JOB`
	// measures the gain. `--resume` and `--reuse` still work. Default false.
	OmitSeeds bool `yaml:"omit_seeds,omitempty" resume:"free"`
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
	// MaxWindow lowers the context length to this number of tokens if it is larger. Unlike
	// `window`, it may be more than the server allows. Default 0: no limit.
	MaxWindow int `yaml:"max_window,omitempty"`
	// EchoFirst is how many requests at the start make the server return its
	// prompt, which is then compared with the one that was sent. Default 32.
	EchoFirst int `yaml:"echo_first" resume:"free"`
	// EchoEvery makes every Nth later request return its prompt too. Default 64; 0
	// means never. Reading the returned prompt is a large part of a client's
	// cost.
	EchoEvery int `yaml:"echo_every" resume:"free"`
	// Connections is the most requests that are open at the same time, on all servers together.
	// Default 0: as many as the servers' load and the limit of open files allow.
	Connections int `yaml:"connections" resume:"free"`
	// CacheTokens is the size of each replica's KV cache in tokens, or of each data-parallel rank's. focus keeps
	// the running conversations within it, whatever the server tells. With `off`, no conversation waits for
	// room. Default 0: focus finds the size.
	CacheTokens CacheTokens `yaml:"cache_tokens,omitempty" resume:"free"`
	// GenerateTimeout is how long an attempt may take for each 4,096 tokens that it may
	// sample. After that it is sent again with twice the time. Default 10m; 0 is no limit.
	GenerateTimeout time.Duration `yaml:"generate_timeout" resume:"free"`
	// Retries is how often a failed request is sent again. Default 8; 0 means
	// never. With several servers, each time includes a second attempt on another one.
	Retries int `yaml:"retries" resume:"free"`
	// Backoff is the wait before the first retry. It doubles with each retry, and
	// the real wait is a random time between half and all of it. Default 250ms; 0
	// does not wait.
	Backoff time.Duration `yaml:"backoff" resume:"free"`
	// BackoffMax limits the backoff, and also the wait that a server asks for
	// with Retry-After. Default 15s.
	BackoffMax time.Duration `yaml:"backoff_max" resume:"free"`
}

// CacheTokens is the size of a KV cache in tokens, or [CacheOff].
type CacheTokens int

// CacheOff lets no conversation wait for room in a cache. A job writes it as off.
const CacheOff CacheTokens = -1

// IsOff reports whether n is [CacheOff].
func (n CacheTokens) IsOff() bool { return n == CacheOff }

// minCacheTokens is less than any server has. A smaller number is probably meant as gigabytes or as blocks.
const minCacheTokens = 256

// Defaults returns a Config that only lacks an address.
func Defaults() Config {
	return Config{
		CacheSalt: true, EchoFirst: 32, EchoEvery: 64,
		GenerateTimeout: 10 * time.Minute, Retries: 8, Backoff: 250 * time.Millisecond, BackoffMax: 15 * time.Second,
	}
}

// Validate reports every problem at once, with its key.
func (c Config) Validate() error {
	errs := c.addressErrors()
	if c.Dialect != "" && dialect.Named(c.Dialect) == nil {
		errs = append(errs, fmt.Errorf("dialect: %q is not known; use vllm, vllm-generate, sglang or llama, or leave it out", c.Dialect))
	}
	if c.LogprobMode != "" && c.LogprobMode != rollout.LogprobsRaw && c.LogprobMode != rollout.LogprobsProcessed {
		errs = append(errs, fmt.Errorf("logprob_mode: %q is not known; use raw or processed, like the server's --logprobs-mode", c.LogprobMode))
	}
	for _, k := range []struct {
		key string
		n   int64
	}{
		{"window", int64(c.Window)}, {"max_window", int64(c.MaxWindow)}, {"echo_first", int64(c.EchoFirst)}, {"echo_every", int64(c.EchoEvery)},
		{"connections", int64(c.Connections)}, {"retries", int64(c.Retries)}, {"generate_timeout", int64(c.GenerateTimeout)},
		{"backoff", int64(c.Backoff)}, {"backoff_max", int64(c.BackoffMax)},
	} {
		if k.n < 0 {
			errs = append(errs, fmt.Errorf("%s: must not be negative", k.key))
		}
	}
	if n := c.CacheTokens; n != 0 && !n.IsOff() && n < minCacheTokens {
		errs = append(errs, fmt.Errorf("cache_tokens: %d is too small for a cache; give its size in tokens, such as 400000, or off", n))
	}
	if c.BackoffMax < c.Backoff {
		errs = append(errs, fmt.Errorf("backoff_max: %s is below backoff, %s", c.BackoffMax, c.Backoff))
	}
	return errors.Join(errors.Join(errs...), c.Render.Validate())
}

// addressErrors returns the problems of url, urls and urls_file.
func (c Config) addressErrors() (errs []error) {
	switch given := min(len(c.URL), 1) + min(len(c.URLs), 1) + min(len(c.URLsFile), 1); {
	case given == 0:
		errs = append(errs, errors.New("url: missing; give the server's address, such as http://127.0.0.1:8000"))
	case given > 1:
		errs = append(errs, errors.New("url: give only one of url, urls and urls_file"))
	}
	if c.URL != "" {
		if _, err := dialect.ParseURL(c.URL); err != nil {
			errs = append(errs, fmt.Errorf("url: %w", err))
		}
	}
	for _, address := range c.URLs {
		if _, err := dialect.ParseURL(address); err != nil {
			errs = append(errs, fmt.Errorf("urls: %w", err))
		}
	}
	return errs
}
