package method

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"runtime/debug"
	"slices"

	"golang.org/x/sync/errgroup"

	"focus/cmd/internal/program/programenv"
	contexts "focus/context"
	"focus/internal/turn/giventext"
	"focus/internal/turn/pairing"
	"focus/rollout"
)

const (
	// maxQuestions limits the questions in one call of a manager, in order to end an endless loop. The call's time
	// limit would not end it, because that limit starts again with each answer.
	maxQuestions = 1024
	// maxInnerQuestions limits the questions that tools ask in one call. The model decides how many there are, so a
	// further question is answered with NoRoom, and the rollout keeps its reward.
	maxInnerQuestions = 1024
	// maxTogether is the most questions of one call that are sampled at the same time.
	maxTogether = 64
)

// questions answers the calls of `ask` in one call of a manager, or in one search.
//
// The result is always the same as if the requests were sent one after the other, in the order in which the user's code
// asked. Requests are sent together only where that makes no difference.
type questions struct {
	*managerCall
	*contexts.Asked
	// name is the function that the user's code has called, such as c.ask. Error messages show it.
	name string
	// affords reports whether so many more requests and sampled tokens fit the budget of a search. It is nil in a
	// context manager.
	affords func(requests, tokens int) bool
	progress
}

// progress is the state of the questions that a manager's call or a search keeps from one round of questions to the
// next.
type progress struct {
	// paused has the threads that wait for Python to run their tools, by the number of the thread.
	paused map[int]thread
	// taken counts the sampled turns, and inner counts the questions that tools have asked.
	taken, inner int
}

// answerAll returns an answer for each request, all of which are calls of `ask`.
func (qs *questions) answerAll(ctx context.Context, requests []request) ([]any, error) {
	threads := make([]*thread, len(requests))
	for i, n := range requests {
		threads[i] = &thread{line: n.line + ": " + qs.name, messages: n.messages}
		if err := qs.open(threads[i], n.what); err != nil {
			return nil, qs.badValueAt(threads[i].line, err)
		}
	}
	answers := make([]any, 0, len(requests))
	for len(answers) < len(threads) {
		rest := threads[len(answers):]
		together := rest[:qs.countTogether(rest)]
		ready := qs.sampleTogether(ctx, together)
		for i, th := range together {
			a, err := qs.play(ctx, th, ready[i], threads)
			if errors.Is(err, contexts.ErrEnded) {
				a.Stop = rollout.StopEnvDone
			}
			qs.countEnd(th, a.Stop)
			if err != nil {
				return nil, err
			}
			answers = append(answers, a)
		}
	}
	return answers, nil
}

// open decodes a request into a thread. The request either begins a new question, or continues a paused one with the
// results of its tools.
func (qs *questions) open(th *thread, what json.RawMessage) error {
	if err := json.Unmarshal(what, &th.question); err != nil {
		return err
	}
	if th.Paused != 0 {
		results := th.Results
		*th = qs.paused[th.Paused]
		for i, text := range results {
			th.add(rollout.ToolResult(th.last().Reply.ToolCalls[i], text))
		}
		return nil
	}
	asked, err := qs.conversationOf(th)
	switch {
	case err != nil:
		return err
	case asked.openIDs != nil:
		return errors.New("a message has `ids`, which only the result of compact can have: use begin=c.open_text")
	case th.Model != "" && qs.models[th.Model] == nil:
		return fmt.Errorf("the job has no model %q: add it to the key `models` of this manager, as in models: {NAME: {url: …}}", th.Model)
	case th.acts() && qs.affords != nil:
		return errors.New("a search has no environment in which the tools of the task could run: use t.expand, or your own functions")
	case (th.AllTools || len(th.TaskTools) > 0) && programenv.Is(qs.c.Agent.Env()):
		return programenv.ErrActs
	case th.acts() && qs.c.OpenIDs != nil:
		return errors.New("the tools of the task cannot run inside a reply: ask with them only if c.open_ids is empty")
	}
	if th.Begin != "" && !qs.c.Agent.Abilities().ExactTokens {
		return giventext.ErrNoTokenIDs
	}
	th.messages = asked.messages
	th.asked = len(asked.messages)
	if th.AllTools || len(th.TaskTools)+len(th.OwnTools) > 0 {
		ofTask := qs.c.TaskTools()
		err = th.checkTools(qs.c.Agent.Env().Abilities(), ofTask)
		th.chooseTools(ofTask)
	}
	th.apart = th.tools != nil || len(th.Within) > 0 || qs.input.Tool != nil || qs.affords != nil
	return err
}

// conversationOf returns the messages with which a new question begins.
func (qs *questions) conversationOf(th *thread) (*conversation, error) {
	if th.messages == nil {
		return qs.resolve(th.Messages)
	}
	messages, err := pairing.Mended(th.messages, nil) // a search in Go passes the messages themselves
	return &conversation{messages: messages}, err
}

// countTogether returns how many threads at the start of the list can be sampled at the same time. The result is at
// least 1.
func (qs *questions) countTogether(threads []*thread) int {
	n, tokens := 0, 0
	for ; n < len(threads) && threads[n].Model == "" && !threads[n].acts(); n++ {
		tokens += qs.reservedTokens(threads[n])
	}
	if n < 2 || qs.input.Rehearsal || qs.inner+n > maxInnerQuestions || !qs.fits(n, tokens) {
		return 1
	}
	return n
}

// reservedTokens returns how many tokens a budget must have left for the next reply of a thread.
func (qs *questions) reservedTokens(th *thread) int {
	if th.Model != "" {
		return th.MaxTokens
	}
	return cmp.Or(th.MaxTokens, qs.c.QuestionTokens())
}

// fits reports whether the budget has room for so many more requests, which sample up to so many tokens in all.
func (qs *questions) fits(requests, tokens int) bool {
	if qs.affords != nil {
		return qs.affords(len(qs.Turns)+requests, sampledIDs(qs.Turns)+tokens)
	}
	derived, err := qs.c.Agent.Derive(qs.c.Agent.Env(), contexts.Derivation{MaxTokens: tokens})
	budget, ok := derived.(interface{ Room(spent int) int })
	return err == nil && ok && budget.Room(qs.c.Rollout.Generated()+qs.Spent+sampledIDs(qs.Turns)) >= tokens
}

// sampleTogether samples the next turn of several threads at the same time. An entry of the result is nil if the caller
// must sample that turn itself, in order.
func (qs *questions) sampleTogether(ctx context.Context, threads []*thread) []*sampled {
	ready := make([]*sampled, len(threads))
	if len(threads) == 1 {
		return ready
	}
	var all errgroup.Group
	all.SetLimit(maxTogether)
	for i, th := range threads {
		all.Go(func() error {
			defer func() {
				if r := recover(); r != nil {
					ready[i] = &sampled{err: fmt.Errorf("%s: panic: %v\n%s", th.line, r, debug.Stack())}
				}
			}()
			ready[i] = new(qs.sample(ctx, th, i))
			return nil
		})
	}
	_ = all.Wait() // each entry of ready has its own error
	// A question that got no reply uses up no seed, so the later ones were sampled with the wrong seeds and must be
	// sampled again.
	if at := slices.IndexFunc(ready, func(s *sampled) bool { return s.turn == nil }); at >= 0 {
		clear(ready[at+1:])
	}
	return ready
}

// play continues a thread until it ends or has tool calls that Python must run. ready is its next turn if that is
// sampled already, and round has all threads for which the user's code waits.
func (qs *questions) play(ctx context.Context, th *thread, ready *sampled, round []*thread) (answer, error) {
	if len(th.turns) == 0 {
		if a, isAnswered, err := qs.begin(ctx, th, round); isAnswered {
			return a, err
		}
	}
	delete(qs.paused, th.number)
	for {
		if ready == nil && qs.affords != nil && !qs.fits(1, qs.reservedTokens(th)) {
			return answer{}, errBudgetSpent
		}
		if ready == nil {
			if th.acts() {
				th.chooseTools(qs.c.TaskTools()) // an action can have changed them
			}
			ready = new(qs.sample(ctx, th, 0))
		}
		a, err := qs.take(ctx, th, *ready)
		if err != nil || a.Paused == 0 {
			return a, err
		}
		// A thread that does not use the environment takes only one turn per round, because the turns of the other
		// threads may have been sampled already.
		if a.Calls != nil || !th.acts() {
			qs.paused[th.number] = *th
			return a, nil
		}
		ready = nil
	}
}

// begin counts a new question. It answers the question at once if the policy is not sampled for it now: if it must
// wait, exceeds a limit, is part of the check at the start, or goes to another model.
func (qs *questions) begin(ctx context.Context, th *thread, round []*thread) (a answer, isAnswered bool, err error) {
	if th.acts() && qs.isEnvTaken(th, round) {
		return answer{Wait: true}, true, nil
	}
	qs.questions++
	isInner := len(th.Within) > 0 || qs.input.Tool != nil
	if isInner {
		qs.inner++
	}
	switch {
	case qs.affords == nil && qs.questions-qs.inner > maxQuestions, qs.inner > maxRequests:
		err = qs.badValueAt(th.line, fmt.Errorf("one call may ask at most %d times: give its loop an end", maxQuestions))
	case isInner && qs.inner > maxInnerQuestions:
		a.NoRoom = fmt.Sprintf("the tools have asked %d times, which is the limit", maxInnerQuestions)
		a.Stop = StopMaxQuestions
	case qs.input.Rehearsal:
		a, err = qs.makeUpAnswer(th)
		a.Stop = rollout.StopAnswered
	case th.Model != "":
		a, err = qs.askOther(ctx, th)
		a.Stop = stopOfOtherModel(a)
	default:
		return a, false, nil
	}
	return a, true, err
}

// isEnvTaken reports whether th must wait because a paused question is using the environment. A question that the
// paused one's tools have asked need not wait. A paused question with no thread in round was abandoned, and does not
// count.
func (qs *questions) isEnvTaken(th *thread, round []*thread) bool {
	for number, other := range qs.paused {
		isAlive := func(t *thread) bool { return t.number == number || slices.Contains(t.Within, number) }
		if other.acts() && !slices.Contains(th.Within, number) && slices.ContainsFunc(round, isAlive) {
			return true
		}
	}
	return false
}
