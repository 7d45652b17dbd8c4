package method

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"focus/internal/fault/blame"
	"focus/internal/fault/notice"
	"focus/rollout"
)

// scorer is a user's estimator or value model: a Python function that gets a list, can call `score`, and returns
// numbers.
type scorer struct {
	*function
	about scorerDefinition
}

// scorerDefinition is the Python worker's description of an estimator or a value model.
type scorerDefinition struct {
	Name  string
	Async bool
	// ComparesHints says that an estimator has declared that it compares branches with different hints.
	ComparesHints bool `json:"compares_hints"`
	// State says that an estimator has the parameter `state`.
	State bool
}

// scorerResult is what an estimator or a value model has returned. State is the JSON of an estimator's new `state`, and
// DryRunError is the text of a [dryRunError].
type scorerResult struct {
	Numbers     any
	State       string
	DryRunError string `json:"doubt"`
	// Changes has a warning for each value in `state` whose type does not survive being stored.
	Changes []string
}

// errNeedsTask says that a value model has called `score` on a batch that mixes tasks. A score must belong to one task.
var errNeedsTask = errors.New("a score needs a task")

// score calls the user's estimator or value model, or takes its result from the log.
func (s *scorer) score(ctx context.Context, asks *scores, input any, out *scorerResult) error {
	given, err := json.Marshal(input)
	if err != nil {
		return fmt.Errorf("write the input of %s: %w", s.path, err)
	}
	name := fmt.Sprint(s.job.Seed, " ", digestOf(given))
	// An estimator is sent another form of its input than the one that is hashed for the seed and the log.
	if named, ok := input.(interface{ sent() any }); ok {
		given, err = json.Marshal(named.sent())
	}
	if err != nil {
		return fmt.Errorf("write the input of %s: %w", s.path, err)
	}
	log := asks.with.Log
	d := &dialogue{function: s.function, seed: rollout.DeriveSeed(s.section, name), input: json.RawMessage(given), log: log, key: log.DecisionKey(s.version, name)}
	if task := asks.with.Task; s.about.Async {
		d.task = task
	} else if task != nil {
		d.origin = task.Origin // a function that is not async makes no requests, so any worker can run it
	}
	defer d.close()
	last, err := asks.serveToEnd(ctx, d)
	if err != nil {
		return fmt.Errorf("%s in %w", s.about.Name, err)
	}
	if err := json.Unmarshal(last.Result, out); err != nil {
		return fmt.Errorf("read the result of %s: %w", s.path, err)
	}
	if out.DryRunError != "" {
		return dryRunError(s.about.Name + " in " + out.DryRunError)
	}
	d.keep()
	return nil
}

// serveToEnd answers a function's calls of `score` until the function returns. It returns the last step, which has the
// result.
func (s *scores) serveToEnd(ctx context.Context, d *dialogue) (step, error) {
	for {
		last, err := d.next(ctx)
		switch {
		case err != nil || last.Needs == nil:
			return last, err
		case s.with.Task == nil:
			return last, errNeedsTask
		case len(d.steps) > maxRequests:
			return last, s.badValueAt(last.Lines[0], fmt.Errorf("one call has waited for scores more than %d times: give its loop an end", maxRequests))
		}
		answers, err := s.answer(ctx, last.requestsWith(scoreOp, 0))
		if err == nil {
			err = d.answer(answers)
		}
		if err != nil {
			return last, err
		}
	}
}

// afterRehearsal handles the error of a check at the start. It returns the error if real input would cause it too.
// Otherwise it only warns, and cost tells the user what such an error would mean in the run.
func (f *function) afterRehearsal(err error, input, cost string) error {
	if err == nil {
		return nil
	}
	if _, isDryRunError := errors.AsType[dryRunError](err); !isDryRunError && (!f.job.ReusesDecisions || blame.Of(err) != blame.Outage) {
		return fmt.Errorf("in the check at the start, with %s: %w", input, err)
	}
	f.job.warnings().WarnAbout(notice.RehearsalFailed, f.section+" "+f.path, fmt.Sprintf("the %s has failed on %s, with %.300q. %s", f.section, input, err, cost))
	return nil
}

// sampledText returns what the policy has written in some turns, without special tokens.
func (j *Job) sampledText(turns ...*rollout.Turn) string {
	var ids []rollout.TokenID
	for _, t := range turns {
		ids = append(ids, t.Sampled()...)
	}
	return j.textOf(ids)
}

func (j *Job) textOf(ids []rollout.TokenID) string {
	if j.Python.Text != nil {
		return j.Python.Text(ids)
	}
	text, _ := j.Python.Decode(ids)
	return text
}
