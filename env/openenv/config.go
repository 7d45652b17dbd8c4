package openenv

import (
	"errors"

	"focus/env/remote"
)

// Config says which server to use, and how replies become actions.
type Config struct {
	// URL is the address of the server, such as http://127.0.0.1:8000. Required.
	URL string `yaml:"url"`
	// System is a system message that explains the task to the model. Default: none. The
	// first observation is the user message, after the prompt of the task if it has one.
	System string `yaml:"system"`
	// Action is the field of the server's action that gets the model's reply. Default: its
	// only text field, or its only field; a required field comes before an optional one.
	Action string `yaml:"action"`
	// Observation is the field of the server's observation that the model reads. Default:
	// its only field, or all fields as JSON.
	Observation string `yaml:"observation"`
	// Reset lists the keys of a task's row that the server gets at the start of a rollout,
	// besides the seed. Default: every key except the prompt and the answer. Servers ignore
	// what they do not know.
	Reset []string `yaml:"reset"`
	// Split is the part of the server's own tasks that is run, such as train. Default: its
	// only one, or train. It has no effect if the tasks come from a file.
	Split string `yaml:"split"`

	remote.Config `yaml:",inline"`
}

// Validate reports every problem at once.
func (c Config) Validate() error {
	return errors.Join(remote.CheckURL(c.URL, "http://127.0.0.1:8000"), c.Config.Validate())
}
