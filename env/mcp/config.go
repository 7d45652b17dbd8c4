package mcp

import (
	"errors"

	"focus/env/remote"
	"focus/internal/client/service"
)

// Config says which server to use: one that focus starts, or one that runs already.
type Config struct {
	// Command starts the server, such as [python3, server.py]. The server speaks over its
	// standard input and output. Each rollout gets a process of its own, and a program in Python
	// needs about a second to start: use `url` for many rollouts. Default: none.
	Command []string `yaml:"command"`
	// URL is the address of a server that runs already, such as http://127.0.0.1:8000/mcp.
	// Default: none.
	URL string `yaml:"url"`
	// FinalTools lists the tools with which the model gives its answer, such as [submit]. A call
	// of one ends the rollout, unless the tool reports an error. Default: none; the rollout ends
	// with a reply without a call.
	FinalTools []string `yaml:"final_tools"`

	remote.Config `yaml:",inline"`
}

// Validate reports every problem at once.
func (c Config) Validate() error {
	errs := []error{c.Config.Validate()}
	switch {
	case len(c.Command) > 0 && c.URL != "":
		errs = append(errs, errors.New("url: remove it or `command`: use one of the two"))
	case len(c.Command) == 0 && c.URL == "":
		errs = append(errs, errors.New("command: is missing: write the command that starts the server, or the `url` of a server that runs already"))
	case len(c.Command) > 0 && c.APIKeyEnv != "":
		errs = append(errs, errors.New("api_key_env: remove it: a program that `command` starts reads the environment variables itself"))
	case len(c.Command) == 0:
		errs = append(errs, service.CheckURL(c.URL, "http://127.0.0.1:8000/mcp"))
	}
	return errors.Join(errs...)
}
