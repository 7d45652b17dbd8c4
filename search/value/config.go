package value

import (
	"errors"
	"fmt"
	"time"

	"focus/internal/client/service"
)

// Config says where the server is and how to use it. Start from [Defaults].
type Config struct {
	// URL is the address that requests are sent to, such as
	// http://127.0.0.1:9000/values. Required.
	URL string `yaml:"url"`
	// APIKeyEnv is the environment variable that holds the server's key. The key
	// is sent as a bearer token. Default: no key.
	APIKeyEnv string `yaml:"api_key_env"`
	// Batch is the maximum number of nodes in one request. Default 32.
	Batch int `yaml:"batch"`
	// Wait is how long a node waits for others, so that one request holds several.
	// Default 10ms; 0 does not wait.
	Wait time.Duration `yaml:"wait"`
	// Timeout is the time limit of one request. Default 30s.
	Timeout time.Duration `yaml:"timeout"`
	// Connections is the maximum number of requests that are open at the same time.
	// Default 8.
	Connections int `yaml:"connections"`
}

// Defaults returns a Config that only needs a URL.
func Defaults() Config {
	return Config{Batch: 32, Wait: 10 * time.Millisecond, Timeout: 30 * time.Second, Connections: 8}
}

// At returns c with another URL.
func (c Config) At(url string) Config {
	c.URL = url
	return c
}

// Validate reports all invalid keys at once.
func (c Config) Validate() error {
	var errs []error
	wrong := func(bad bool, format string, args ...any) {
		if bad {
			errs = append(errs, fmt.Errorf(format, args...))
		}
	}
	wrong(c.Batch < 1, "batch: %d, must be at least 1", c.Batch)
	wrong(c.Connections < 1, "connections: %d, must be at least 1", c.Connections)
	wrong(c.Wait < 0, "wait: %s is less than 0", c.Wait)
	wrong(c.Timeout <= 0, "timeout: %s, must be above 0", c.Timeout)
	return errors.Join(service.CheckURL(c.URL, "http://127.0.0.1:9000/values"), errors.Join(errs...))
}
