package method

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"focus/env/python"
	"focus/internal/blame"
	"focus/internal/replies"
	"focus/rollout"
)

// errDiverged says that a function was run again, and has asked for something else than before. What was done for its
// earlier needs must be thrown away, and a new dialogue must begin. That uses no retry.
var errDiverged = blame.Mark(blame.Neighbour, errors.New("a method in Python had to run again, and has decided otherwise"))

// step is what a function does next: it waits for Needs, or has ended with Result.
type step struct {
	Needs  []json.RawMessage `json:"needs,omitempty"`
	Result json.RawMessage   `json:"result,omitempty"`
	// Lines has the user's line of each need, and Line that of the result.
	Lines []string `json:"lines,omitempty"`
	Line  string   `json:"line,omitempty"`
	// Report is what the adapter says besides. Unlike the needs, it may differ when the function runs again.
	Report json.RawMessage `json:"report,omitempty"`
	// TooDeep counts the questions since the last step that were nested too deep, and so have become no need.
	TooDeep int `json:"too_deep,omitempty"`
	// After is the digest of the answers that have led to this step.
	After string `json:"after,omitempty"`
	// Unknown says that the worker lacks what the frame builds on.
	Unknown bool `json:"unknown,omitempty"`
}

// dialogue is one call of a function. Call next and answer in turns, keep if the result is usable, and always close.
// One goroutine uses it at a time.
type dialogue struct {
	*function
	// task chooses the worker. It may be nil if the function never has a need.
	task *rollout.Task
	// origin is that of the task whose row is in the input, if task is nil.
	origin string
	seed   int64
	// input is what the adapter gets. If it builds on earlier calls, wholeInput returns one that does not.
	input      any
	wholeInput func() any
	// log may be nil. key must come from [replies.Answers.DecisionKey].
	log *replies.Answers
	key replies.Key

	// steps are those so far, and answers has a list for the needs of each.
	steps   []step
	answers []json.RawMessage
	// after is the digest of the last answers. afterInRelease is the one without their logprobs, as older logs have it.
	after, afterInRelease string
	// logged has the steps of an earlier life, for as long as this one has gone the same way.
	logged []step
	// session names the function while a worker holds it.
	session string
}

// next returns the next step. After an error other than [errDiverged] it can be called again.
func (d *dialogue) next(ctx context.Context) (step, error) {
	n := len(d.steps)
	if n == 0 && !d.log.Get(d.key, &d.logged) {
		d.logged = nil
	}
	if n < len(d.logged) && (d.logged[n].After == d.after || d.logged[n].After == d.afterInRelease) {
		d.steps = append(d.steps, d.logged[n])
		return d.logged[n], nil
	}
	d.logged = nil
	s, err := d.run(ctx)
	if err != nil {
		d.close()
		return s, err
	}
	s.After = d.after
	d.steps = append(d.steps, s)
	return s, nil
}

// answer takes a list with one answer for each need of the last step.
func (d *dialogue) answer(list any) error {
	text, err := json.Marshal(list)
	d.answers = append(d.answers, text)
	if bare, differs := withoutStops(list); differs {
		text, err = json.Marshal(bare)
	}
	d.after = digestOf(text)
	d.afterInRelease = d.after
	if bare, differs := withoutLogprobs(list); differs && err == nil {
		text, err = json.Marshal(bare)
		d.afterInRelease = digestOf(text)
	}
	return err
}

// run gets the next step from Python.
func (d *dialogue) run(ctx context.Context) (step, error) {
	if d.session != "" {
		s, err := d.send(ctx, "resume", d.answers[len(d.answers)-1])
		if err != nil || !s.Unknown {
			return s, err
		}
	}
	s, err := d.begin(ctx, d.input)
	if err == nil && s.Unknown {
		s, err = d.begin(ctx, d.wholeInput())
	}
	// The earlier steps came from the log, or from a worker that has ended.
	for i := 0; i < len(d.steps) && err == nil; i++ {
		if !slices.EqualFunc(s.Needs, d.steps[i].Needs, sameJSON) {
			d.log.Drop(d.key)
			return s, errDiverged
		}
		s, err = d.send(ctx, "resume", d.answers[i])
	}
	if err == nil && s.Unknown {
		return s, errDiverged // the worker has ended once more
	}
	return s, err
}

// sameJSON ignores the blanks and escapes that the log changes.
func sameJSON(a, b json.RawMessage) bool {
	x, _ := json.Marshal(a) // both were read as JSON
	y, _ := json.Marshal(b)
	return bytes.Equal(x, y)
}

func (d *dialogue) begin(ctx context.Context, input any) (step, error) {
	text, err := json.Marshal(input)
	if err != nil {
		return step{}, fmt.Errorf("write the input of %s: %w", d.path, err)
	}
	d.session = strconv.FormatInt(d.job.sessions.Add(1), 10)
	return d.send(ctx, "begin", text)
}

func (d *dialogue) send(ctx context.Context, op string, input json.RawMessage) (step, error) {
	var got struct {
		step
		// Verify says that the worker does not look at all data of the method's object after each call.
		Verify bool `json:"verify"`
	}
	err := d.code.Call(ctx, python.MethodCall{Op: op, Session: d.session, Task: d.task, Origin: d.origin, Seed: d.seed, Input: input}, &got)
	if err == nil && got.Needs == nil {
		d.session = ""
	}
	if got.Verify {
		d.hasLargeData.Store(true)
	}
	return got.step, err
}

// keep logs the steps so far.
func (d *dialogue) keep() {
	if d.logged == nil {
		d.log.Put(d.key, d.steps)
	}
}

// close cancels the function if it still waits.
func (d *dialogue) close() {
	if d.session != "" {
		d.code.Post(python.MethodCall{Op: "drop", Session: d.session, Task: d.task})
		d.session = ""
	}
}
