package remote

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"time"

	"focus/env"
	"focus/internal/client/service"
	"focus/internal/fault/blame"
	"focus/internal/turn/scoring"
)

// Config has the keys that all environments behind a server share.
type Config struct {
	// Sessions is the maximum number of sessions that are open at the same time. Other
	// rollouts wait until one is free. Set it if the server allows only a few. Default: no
	// limit, but 16 for a server that `command` starts.
	Sessions int `yaml:"sessions" resume:"free"`
	// APIKeyEnv is the environment variable that has the key of the server. The key is sent as a
	// bearer token. Default: no key.
	APIKeyEnv string `yaml:"api_key_env"`
	// RequestTime is the time limit of a request that is not a tool call, such as the start
	// of a session or the score at the end. Default 1m.
	RequestTime time.Duration `yaml:"request_time" resume:"free"`
	// Ignore is a regular expression for text that may differ between two sessions with the same actions,
	// such as ids and times. Default: no text.
	Ignore string `yaml:"ignore"`
	// PlayOnce says that a rollout that has ended is not run again when a killed run is resumed. Default
	// true.
	PlayOnce *bool `yaml:"play_once" default:"true"`
	// Outage is a regular expression for more errors that mean that a service is down. Such a rollout gets
	// no reward. Default: only the usual connection errors.
	Outage string `yaml:"outage"`
	// NotOutage is a regular expression for errors that the model caused, although they look like an
	// outage or a missing package. Set it if the model chooses addresses. Default: none.
	NotOutage string `yaml:"not_outage"`
	// Exceptions says what becomes of an exception whose cause the server does not tell. With `fail` the rollout is run
	// again and then has no reward. With `show` the model reads it as its own mistake. Default fail. If the request for
	// a reply without a tool call reaches its time limit, the rollout is scored only with `show`.
	Exceptions string `yaml:"exceptions" default:"fail"`
	// OnError says what a rollout gets if the request for a reply reaches its time limit, or if the server gives rewards
	// only to some rollouts of a task: 0 with `zero`, and no reward with `skip`. Default: the job stops.
	OnError string `yaml:"on_error"`
	// IgnoreMedia shows the model a short note in place of each image that the server returns. Default false: a model
	// that takes images sees them, and one that reads only text gets the note, with a warning.
	IgnoreMedia bool `yaml:"ignore_media"`
	// Limits of the tool calls.
	Limits env.Limits `yaml:"limits"`
	// Run is the id of the run. Servers are told, so that one can see whose sessions they have.
	Run string `yaml:"-"`
}

// Validate reports every problem at once.
func (c Config) Validate() error {
	err := blame.CheckPatterns(c.Outage, c.NotOutage)
	errs := []error{c.Limits.Validate(), err, scoring.CheckOnError(c.OnError)}
	if c.Exceptions != "" && c.Exceptions != "fail" && c.Exceptions != "show" {
		errs = append(errs, fmt.Errorf("exceptions: %q is neither fail nor show", c.Exceptions))
	}
	if c.Sessions < 0 {
		errs = append(errs, fmt.Errorf("sessions: %d is negative", c.Sessions))
	}
	if c.RequestTime < 0 {
		errs = append(errs, fmt.Errorf("request_time: %s is negative", c.RequestTime))
	}
	if _, err := regexp.Compile(c.Ignore); err != nil {
		errs = append(errs, fmt.Errorf("ignore: %w", err))
	}
	return errors.Join(errs...)
}

// CheckURL returns what is wrong with the address of a server to which paths are added.
func CheckURL(address, example string) error {
	if err := service.CheckURL(address, example); err != nil {
		return err
	}
	if base, _, found := strings.Cut(address, "?"); found {
		return fmt.Errorf("url: remove what begins with the question mark, write %q", base)
	}
	return nil
}

// Limit returns RequestTime or its default.
func (c Config) Limit() time.Duration { return cmp.Or(c.RequestTime, time.Minute) }
