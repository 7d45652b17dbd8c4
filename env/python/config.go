package python

import (
	"errors"
	"fmt"
	"time"
)

// Config says how Python code runs.
type Config struct {
	// Interpreter is the program that runs your Python files, such as
	// .venv/bin/python. It needs the packages that your files import. Default: that of
	// FOCUS_PYTHON, or python3.
	Interpreter string `yaml:"interpreter"`
	// Workers is the number of Python processes. Each uses one CPU core, and imports your files. Default: the
	// number of cores, but at most one for each rollout of the job, and 1 if an import starts CUDA.
	Workers int `yaml:"workers"`
	// Limit is the time limit of one call of your code, such as 30s. After it, the model reads that its tool was too
	// slow. Default: only safety limits of 5m, and of 1m of CPU time, at which a tool ends its rollout as truncated.
	Limit time.Duration `yaml:"limit"`
}

// Validate reports every problem at once.
func (c Config) Validate() error {
	var errs []error
	if c.Workers < 0 {
		errs = append(errs, fmt.Errorf("workers: %d is less than 0", c.Workers))
	}
	if c.Limit < 0 {
		errs = append(errs, fmt.Errorf("limit: %s is less than 0", c.Limit))
	}
	return errors.Join(errs...)
}

// maxThreads limits the key threads.
const maxThreads = 4096

func validThreads(n int) error {
	if n < 0 || n > maxThreads {
		return fmt.Errorf("threads: %d is not from 0 to %d", n, maxThreads)
	}
	return nil
}

// Outages changes which exceptions mean that a service is down. A type includes its subclasses.
type Outages struct {
	// Add lists more types of exceptions that mean an outage, such as myapi.Unavailable.
	Add []string `yaml:"add" json:"add,omitempty"`
	// Remove lists types that the model can cause, such as requests.ConnectionError in a tool that
	// fetches an address of the model's choice.
	Remove []string `yaml:"remove" json:"remove,omitempty"`
}
