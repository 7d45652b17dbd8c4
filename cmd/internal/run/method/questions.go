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

	contexts "focus/context"
	"focus/internal/giventext"
	"focus/internal/pairing"
	"focus/rollout"
)

const (
	// maxQuestions ends a call that asks in an endless loop. Its time limit does not, because that starts again with each answer.
	maxQuestions = 1024
	// maxInnerQuestions is the same for those that tools ask. The model decides about these, so it
	// reads that there is no room, and its rollout keeps its reward.
	maxInnerQuestions = 1024
	// maxTogether questions of one call are sampled at the same time.
	maxTogether = 64
)

// questions answers the calls of `ask` in one call of a manager, or in one search.
//
// The result is always that of one request after the other, in the order of the needs. Requests are sent together
// only where that makes no difference.
type questions struct {
	*visit
	*contexts.Asked
	// name is what the user has called, such as c.ask.
	name string
	// affords is set in a search, whose questions belong to no rollout. It reports whether so many more requests
	// and ids fit its budget.
	affords func(requests, tokens int) bool
	progress
}

// progress is what a call keeps between two rounds of questions.
type progress struct {
	// paused has the threads that wait for Python, by their numbers.
	paused map[int]thread
	// taken counts the turns, and inner the questions that tools have asked.
	taken, inner int
}

// answerAll returns an answer for each need.
func (qs *questions) answerAll(ctx context.Context, needs []need) ([]any, error) {
	threads := make([]*thread, len(needs))
	for i, n := range needs {
		threads[i] = &thread{line: n.line + ": " + qs.name, messages: n.messages}
		if err := qs.open(threads[i], n.what); err != nil {
			return nil, qs.badValueAt(threads[i].line, err)
		}
	}
	answers := make([]any, 0, len(needs))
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

// open fills the thread of a need.
func (qs *questions) open(th *thread, need json.RawMessage) error {
	if err := json.Unmarshal(need, &th.question); err != nil {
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
	case th.acts() && qs.c.OpenIDs != nil:
		return errors.New("the tools of the task cannot run inside a reply: ask with them only if c.open_ids is empty")
	}
	if th.Begin != "" && !qs.c.Agent.Abilities().ExactTokens {
		return giventext.ErrNoTokenIDs
	}
	th.messages = asked.messages
	th.asked = len(asked.messages)
	if th.Model == "" {
		th.MaxTokens = cmp.Or(th.MaxTokens, qs.c.QuestionTokens())
	}
	if th.AllTools || len(th.TaskTools)+len(th.OwnTools) > 0 {
		err = th.chooseTools(qs.c.Agent.Env().Abilities().Tools)
	}
	th.apart = th.tools != nil || len(th.Within) > 0 || qs.input.Tool != nil || qs.affords != nil
	return err
}

// conversationOf returns the messages that a new thread asks.
func (qs *questions) conversationOf(th *thread) (*conversation, error) {
	if th.messages == nil {
		return qs.resolve(th.Messages)
	}
	messages, err := pairing.Mended(th.messages, nil) // a search in Go has given them
	return &conversation{messages: messages}, err
}

// countTogether returns how many of the first threads can be sampled at the same time. That is at least one.
func (qs *questions) countTogether(threads []*thread) int {
	n, tokens := 0, 0
	for ; n < len(threads) && threads[n].Model == "" && !threads[n].acts(); n++ {
		tokens += threads[n].MaxTokens
	}
	if n < 2 || qs.input.Rehearsal || qs.inner+n > maxInnerQuestions || !qs.fits(n, tokens) {
		return 1
	}
	return n
}

// fits reports whether the budget has room for requests with so many ids in all.
func (qs *questions) fits(requests, tokens int) bool {
	if qs.affords != nil {
		return qs.affords(len(qs.Turns)+requests, sampledIDs(qs.Turns)+tokens)
	}
	derived, err := qs.c.Agent.Derive(qs.c.Agent.Env(), contexts.Derivation{MaxTokens: tokens})
	budget, ok := derived.(interface{ Room(spent int) int })
	return err == nil && ok && budget.Room(qs.c.Rollout.Generated()+qs.Spent+sampledIDs(qs.Turns)) >= tokens
}

// sampleTogether returns the next turn of each thread, or nil where it must be asked for in order.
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
	_ = all.Wait() // each has its own error
	// A question that has found no room takes no seed, so the later ones have taken the wrong ones.
	if at := slices.IndexFunc(ready, func(s *sampled) bool { return s.turn == nil }); at >= 0 {
		clear(ready[at+1:])
	}
	return ready
}

// play takes a thread to its end, or to calls that Python must run. ready is its next turn or nil, and round has all
// threads for which the code waits.
func (qs *questions) play(ctx context.Context, th *thread, ready *sampled, round []*thread) (answer, error) {
	if len(th.turns) == 0 {
		if a, isAnswered, err := qs.begin(ctx, th, round); isAnswered {
			return a, err
		}
	}
	delete(qs.paused, th.number)
	for {
		if ready == nil && qs.affords != nil && !qs.fits(1, th.MaxTokens) {
			return answer{}, errBudgetSpent
		}
		if ready == nil {
			ready = new(qs.sample(ctx, th, 0))
		}
		a, err := qs.take(ctx, th, *ready)
		if err != nil || a.Paused == 0 {
			return a, err
		}
		// A thread that does not act takes one turn in a round, since the others may have been sampled already.
		if a.Calls != nil || !th.acts() {
			qs.paused[th.number] = *th
			return a, nil
		}
		ready = nil
	}
}

// begin counts a new question, and answers it if the policy is not asked now.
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
	case qs.affords == nil && qs.questions-qs.inner > maxQuestions, qs.inner > maxNeeds:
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

// isEnvTaken reports whether a paused question acts on the environment, and th is not asked by its tools. One
// that the code has given up is in no need of the round.
func (qs *questions) isEnvTaken(th *thread, round []*thread) bool {
	for number, other := range qs.paused {
		isAlive := func(t *thread) bool { return t.number == number || slices.Contains(t.Within, number) }
		if other.acts() && !slices.Contains(th.Within, number) && slices.ContainsFunc(round, isAlive) {
			return true
		}
	}
	return false
}
