package notes

import (
	"errors"
	"fmt"

	"focus/env"
	"focus/internal/config/defaults"
)

// Config sets the difficulty. Size selects the defaults; any other field that is
// not 0 replaces its default.
type Config struct {
	// Size is the size of a task: short or long. The conversation of a long task does not fit into a context length of
	// 2,048 tokens. Default short.
	Size string `yaml:"size" default:"short"`
	// MinHops is the minimum number of notes that the model must read to find an answer.
	// The question Milo.food needs 1, and Milo.boss.food needs 2. Default 1; with size
	// long: 3.
	MinHops int `yaml:"min_hops"`
	// MaxHops is the maximum number of notes that the model must read to find an answer.
	// Default 1; with size long: 4.
	MaxHops int `yaml:"max_hops"`
	// People is the number of notes: there is one about each person. Default 8; with
	// size long: 24. At most 60.
	People int `yaml:"people"`
	// Facts is the number of lines in a note that a question can ask for. Half of them
	// name another person. Default 4; with size long: 8. At least 2, at most 12.
	Facts int `yaml:"facts"`
	// Filler is the number of lines in a note that no question asks for. Default 0; with
	// size long: 100.
	Filler int `yaml:"filler"`
	// Split says which tasks are run. train: those that the embedded model was trained
	// on. heldout: the others. Default: both.
	Split env.Split `yaml:"split"`
	// Limits of the tool calls.
	Limits env.Limits `yaml:"limits"`
}

func (c Config) withDefaults() Config {
	c = defaults.Fill(c)
	d := Config{MinHops: 1, MaxHops: 1, People: 8, Facts: 4}
	if c.Size == "long" {
		d = Config{MinHops: 3, MaxHops: 4, People: 24, Facts: 8, Filler: 100}
	}
	d.MaxHops = max(d.MaxHops, c.MinHops)
	if c.MaxHops > 0 {
		d.MinHops = min(d.MinHops, c.MaxHops)
	}
	for _, f := range []struct {
		field *int
		value int
	}{{&c.MinHops, d.MinHops}, {&c.MaxHops, d.MaxHops}, {&c.People, d.People}, {&c.Facts, d.Facts}, {&c.Filler, d.Filler}} {
		if *f.field == 0 {
			*f.field = f.value
		}
	}
	return c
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
	add(c.Size != "short" && c.Size != "long", "size: %q is not known; use short or long", c.Size)
	add(c.MinHops < 1, "min_hops: %d is less than 1", c.MinHops)
	add(c.MinHops > c.MaxHops, "min_hops: %d is more than max_hops %d", c.MinHops, c.MaxHops)
	add(c.People < 2 || c.People > len(names), "people: %d is outside 2 to %d", c.People, len(names))
	add(c.MaxHops > c.People, "max_hops: %d is more than people %d", c.MaxHops, c.People)
	add(c.Facts < 2 || c.Facts > 12, "facts: %d is outside 2 to 12", c.Facts)
	add(c.Filler < 0 || c.Filler > 10000, "filler: %d is outside 0 to 10000", c.Filler)
	return errors.Join(append(errs, c.Split.Validate(), c.Limits.Validate())...)
}
