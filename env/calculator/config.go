package calculator

import (
	"errors"
	"fmt"

	"focus/env"
	"focus/internal/config/defaults"
)

// Config sets the difficulty.
type Config struct {
	// MinOps is the minimum number of operations of an expression. Default (0) 2. At
	// most 12.
	MinOps int `yaml:"min_ops" default:"2"`
	// MaxOps is the maximum number of operations of an expression. Default (0) 5, with
	// which the embedded model solves about half of the tasks. At most 12.
	MaxOps int `yaml:"max_ops" default:"5"`
	// MaxNumber is the largest number in an expression; the smallest is 1.
	// Default (0) 9.
	MaxNumber int `yaml:"max_number" default:"9"`
	// MaxValue is the largest intermediate value. Default (0) 999.
	MaxValue int `yaml:"max_value" default:"999"`
	// Split says which tasks are run. train: those that the embedded model was trained
	// on. heldout: the others. Default: both.
	Split env.Split `yaml:"split"`
	// Limits of the tool calls.
	Limits env.Limits `yaml:"limits"`
}

func (c Config) withDefaults() Config {
	filled := defaults.Fill(c)
	if c.MaxOps == 0 {
		filled.MaxOps = max(filled.MaxOps, c.MinOps)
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
	add(c.MinOps < 1, "min_ops: %d is less than 1", c.MinOps)
	add(c.MaxOps > 12, "max_ops: %d is more than 12", c.MaxOps)
	add(c.MinOps > c.MaxOps, "min_ops: %d is more than max_ops %d", c.MinOps, c.MaxOps)
	add(c.MaxNumber < 2 || c.MaxNumber > 1000, "max_number: %d is outside 2 to 1000", c.MaxNumber)
	add(c.MaxValue < 4*c.MaxNumber || c.MaxValue > 1e8, "max_value: %d is outside 4*max_number to 100000000", c.MaxValue)
	return errors.Join(append(errs, c.Split.Validate(), c.Limits.Validate())...)
}
