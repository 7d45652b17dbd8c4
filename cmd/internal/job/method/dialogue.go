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
	"focus/internal/fault/blame"
	"focus/internal/resume/replies"
	"focus/rollout"
)

// errDiverged says that a user's function was run again from its start, and made other requests than the first time.
// The work for its earlier requests must be thrown away, and a new dialogue must begin. This does not count as a retry.
var errDiverged = blame.Mark(blame.Neighbour, errors.New("a method in Python had to run again, and has decided otherwise"))

// step is the Python worker's report when a user's function stops running: the function either waits for answers to the
// requests in Needs, or has returned Result.
type step struct {
	Needs  []json.RawMessage `json:"needs,omitempty"`
	Result json.RawMessage   `json:"result,omitempty"`
	// Lines has the line of the user's code that made each request, and Line the line that returned the result.
	Lines []string `json:"lines,omitempty"`
	Line  string   `json:"line,omitempty"`
	// Report has further information from the Python adapter. Unlike the requests, it may differ when the function runs
	// again.
	Report json.RawMessage `json:"report,omitempty"`
	// TooDeep counts the calls of `ask` since the last step that the worker refused because they were nested too deep.
	TooDeep int `json:"too_deep,omitempty"`
	// After is the hash of the answers that the function got just before this step.
	After string `json:"after,omitempty"`
	// Unknown says that the worker no longer has the suspended call or the earlier input to which the message refers.
	Unknown bool `json:"unknown,omitempty"`
}

// dialogue is one call of a user's Python function, during which the function can make requests to focus. Call next and
// answer alternately, call keep if the result is usable, and always call close. One goroutine uses it at a time.
type dialogue struct {
	*function
	// task decides which Python worker runs the call. It may be nil if the function never makes a request.
	task *rollout.Task
	// origin is the Origin of the task whose row is in the input. It is used if task is nil.
	origin string
	seed   int64
	// input is sent to the Python adapter. It may refer to data of earlier calls. If the worker has lost that data,
	// wholeInput returns an input that is complete by itself.
	input      any
	wholeInput func() any
	// log stores the steps of the call under key, and may be nil. key must come from [replies.Answers.DecisionKey].
	log *replies.Answers
	key replies.Key

	// steps has the steps of the call so far, and answers has the list of answers to the requests of each step.
	steps   []step
	answers []json.RawMessage
	// after is the hash of the latest answers. afterInRelease is their hash without logprobs, which the logs of older
	// releases have.
	after, afterInRelease string
	// logged has the steps that the log stored for this call. It becomes nil once the call leaves the logged path.
	logged []step
	// session identifies the suspended call in its Python worker. It is empty while no worker holds the call.
	session string
}

// next returns the function's next step, from the log or from Python. After an error other than [errDiverged], next can
// be called again.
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

// answer records the answers that the function gets next. list has one answer for each request of the last step.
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

// run gets the next step from Python. If no worker holds the call, run starts the function again and replays the
// earlier answers.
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
		return s, errDiverged // the worker has died again during the replay
	}
	return s, err
}

// sameJSON reports whether two JSON texts are equal, apart from the blanks and escapes that the log changes.
func sameJSON(a, b json.RawMessage) bool {
	x, _ := json.Marshal(a) // both texts were read as JSON, so this cannot fail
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

// workerStep is the Python worker's answer to the frames `begin` and `resume`. The log stores only its step.
type workerStep struct {
	step
	// Verify says that the user's object is too large for the worker to check for changes after each call.
	Verify bool `json:"verify"`
}

func (d *dialogue) send(ctx context.Context, op string, input json.RawMessage) (step, error) {
	var got workerStep
	err := d.code.Call(ctx, python.MethodCall{Op: op, Session: d.session, Task: d.task, Origin: d.origin, Seed: d.seed, Input: input}, &got)
	if err == nil && got.Needs == nil {
		d.session = ""
	}
	if got.Verify {
		d.hasLargeData.Store(true)
	}
	return got.step, err
}

// keep writes the steps of the call to the log, unless they all came from the log.
func (d *dialogue) keep() {
	if d.logged == nil {
		d.log.Put(d.key, d.steps)
	}
}

// close cancels the user's function in its worker, if the function still waits for answers.
func (d *dialogue) close() {
	if d.session != "" {
		d.code.Post(python.MethodCall{Op: "drop", Session: d.session, Task: d.task})
		d.session = ""
	}
}
