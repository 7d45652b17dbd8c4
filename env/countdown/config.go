package countdown

import (
	"errors"
	"fmt"

	"focus/env"
	"focus/internal/config/defaults"
)

// Config sets the difficulty.
type Config struct {
	// MinNumbers is the minimum count of numbers in a task. Default (0) 3. At least 2,
	// at most 6.
	MinNumbers int `yaml:"min_numbers" default:"3"`
	// MaxNumbers is the maximum count of numbers in a task. Default (0) 4. At least 2,
	// at most 6.
	MaxNumbers int `yaml:"max_numbers" default:"4"`
	// MaxNumber is the largest number that a task may use. The smallest is 1. Default
	// (0) 12.
	MaxNumber int `yaml:"max_number" default:"12"`
	// MaxTarget is the largest target of a task. Default (0) 99.
	MaxTarget int `yaml:"max_target" default:"99"`
	// Split says which tasks are run. train: those that the embedded model was trained
	// on. heldout: the others. Default: both.
	Split env.Split `yaml:"split"`
}

func (c Config) withDefaults() Config {
	filled := defaults.Fill(c)
	if c.MaxNumbers == 0 {
		filled.MaxNumbers = max(filled.MaxNumbers, c.MinNumbers)
	}
	return filled
}

// Validate reports every problem at once.
func (c Config) Validate() error {
	c = c.withDefaults()
	var errs []error
	add := func(bad bool, format string, args ...any) {
		if bad {
			errs = append(errs, fmt.Errorf(format, args...))
		}
	}
	add(c.MinNumbers < 2, "min_numbers: %d is less than 2", c.MinNumbers)
	add(c.MaxNumbers > 6, "max_numbers: %d is more than 6", c.MaxNumbers)
	add(c.MinNumbers > c.MaxNumbers, "min_numbers: %d is more than max_numbers %d", c.MinNumbers, c.MaxNumbers)
	add(c.MaxNumber < 6 || c.MaxNumber > 1000, "max_number: %d is outside 6 to 1000", c.MaxNumber)
	add(c.MaxTarget < c.MaxNumber || c.MaxTarget > 1e6, "max_target: %d is outside max_number to 1000000", c.MaxTarget)
	return errors.Join(append(errs, c.Split.Validate())...)
}
