package cli

import (
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"focus/internal/batch/engine"
	"focus/internal/turn/scoring"
)

// brokenAdvice says in the terms of one entrance how a job goes on after broken code has stopped it.
type brokenAdvice struct {
	// goOn returns the sentence for going on with a value of a key on_error.
	goOn func(key, value string) string
	// afterFix is the sentence for changed code. A command stands at its end, so that it can be copied.
	afterFix string
}

// addTo appends the advice to the stop for broken code. It returns any other error as it is.
func (a brokenAdvice) addTo(err error) error {
	broken, ok := errors.AsType[*engine.BrokenError](err)
	if !ok {
		return err
	}
	var lines []string
	if broken.Section != "" {
		value := scoring.OnErrorZero
		if broken.OnlySkip {
			value = scoring.OnErrorSkip
		}
		lines = append(lines, a.goOn(broken.Section+".on_error", value))
	}
	return advisedBroken{broken, append(lines, a.afterFix)}
}

// advisedBroken is the stop for broken code with its advice. Each sentence has a line of its own.
type advisedBroken struct {
	error
	lines []string
}

func (e advisedBroken) Error() string { return e.error.Error() + "\n" + strings.Join(e.lines, "\n") }
func (e advisedBroken) Unwrap() error { return e.error }

func brokenAdviceForRun(c *cobra.Command, dir string) brokenAdvice {
	return brokenAdvice{
		goOn: func(key, value string) string {
			return fmt.Sprintf("To go on with %s, run the same command with --resume --set %s", value, shellWord(key)+"="+value)
		},
		afterFix: "After you fix the code, this command uses the model's replies again: " + reuseCommand(c, dir, dir),
	}
}

func brokenAdviceForPlay(dir string) brokenAdvice {
	return brokenAdvice{
		goOn: func(key, value string) string {
			return fmt.Sprintf("To go on with %s, call play again with out=%q, set={%q: %q}", value, dir, key, value)
		},
		afterFix: fmt.Sprintf("After you fix the code, play uses the model's replies again if you pass reuse=%q and another out", dir),
	}
}

func brokenAdviceForTraining() brokenAdvice {
	return brokenAdvice{
		goOn: func(key, value string) string {
			return fmt.Sprintf("To go on with %s, start the training again with the key %s=%s", value, key, value)
		},
		afterFix: "After you fix the code, give the training a new `out`",
	}
}

func (o evalOptions) brokenAdvice() brokenAdvice {
	advice := brokenAdvice{afterFix: "After you fix the code, start the evaluation again"}
	flags := "--set"
	if o.out != "" {
		flags = "--resume --set"
		advice.afterFix += " with another --out"
	}
	advice.goOn = func(key, value string) string {
		return fmt.Sprintf("To go on with %s, run the same command with %s %s", value, flags, shellWord(key)+"="+value)
	}
	return advice
}

// AdviseJobInGo appends the advice for a job whose parts are Go values to the stop for broken code.
func AdviseJobInGo(err error, dir string) error {
	return brokenAdvice{
		goOn: func(_, value string) string {
			return fmt.Sprintf("For %s, set Job.OnError = %[1]q, or the key on_error of a part in Job.Keys", value)
		},
		afterFix: fmt.Sprintf("Choose another folder. With Job.Reuse = %q, the new run takes the replies of this one", dir),
	}.addTo(err)
}
