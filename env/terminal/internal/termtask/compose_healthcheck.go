package termtask

import (
	"cmp"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"
)

// composeHealthcheck is the key `healthcheck` of a service in a compose file.
type composeHealthcheck struct {
	Test              healthTest
	Interval, Timeout time.Duration
	StartPeriod       time.Duration `yaml:"start_period"`
	Retries           int
	Disable           bool
}

// healthTest is the shell command of a healthcheck. A compose file gives it as one line, or as a list that begins with
// CMD, CMD-SHELL or NONE.
type healthTest string

func (h *healthTest) UnmarshalYAML(n *yaml.Node) error {
	if n.Kind == yaml.ScalarNode {
		return n.Decode((*string)(h))
	}
	var words []string
	if err := n.Decode(&words); err != nil || len(words) == 0 {
		return err
	}
	switch words[0] {
	case "CMD":
		*h = healthTest(quoteAll(words[1:]))
	case "CMD-SHELL":
		*h = healthTest(strings.Join(words[1:], " "))
	}
	return nil
}

// check converts a compose file's healthcheck. Its time limit is the start period plus the time of all attempts, with
// Docker's defaults.
func (h composeHealthcheck) check() healthcheck {
	if h.Disable {
		return healthcheck{}
	}
	attempt := cmp.Or(h.Interval, 30*time.Second) + cmp.Or(h.Timeout, 30*time.Second)
	return healthcheck{strings.ReplaceAll(string(h.Test), "$$", "$"), h.StartPeriod + time.Duration(cmp.Or(h.Retries, 3))*attempt}
}
