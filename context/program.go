package contexts

import (
	"errors"
	"fmt"
)

// CheckForProgram returns an error if m can do more than compact. An agent program sends its own prompts, takes whole replies
// and runs its own tools, so a manager can do nothing else for it.
func CheckForProgram(m Manager) error {
	var errs []error
	for _, member := range Members(m) {
		errs = append(errs, checkOnlyCompacts(new(AbilitiesOf(member.Manager))))
	}
	return errors.Join(errs...)
}

func checkOnlyCompacts(can *Abilities) error {
	switch {
	case can.Segmentation != nil:
		return errors.New("a program gets each reply whole, so segments and continuation cannot be used with it: remove them")
	case len(can.Schemas) > 0:
		return fmt.Errorf("a program runs all tool calls itself, so a manager cannot offer the tool %s: use one without tools, such as summarize", can.Schemas[0].Name)
	case can.Plan != nil:
		return errors.New("background_tokens: cannot be used with a program, whose next request is not known: remove it")
	case can.ReadsCounters:
		return errors.New("trigger: a program has no environment whose counters state_counter could read: use prompt_tokens or turns")
	}
	return nil
}
