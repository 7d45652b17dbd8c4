package replies

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"fmt"
	"os"

	"focus/internal/turn/content"
	"focus/internal/turn/repetition"
	"focus/rollout"
)

// searchedLimits is the number up to which every limit is tried. It is the highest default that a release has had. A
// request below it can have any limit, such as the rest of a budget.
const searchedLimits = 4096

// underOtherLimit is what another run has logged for a request that differs only in its limit of tokens.
type underOtherLimit struct {
	name name
	// reply has at most as many ids as the present request allows.
	reply rollout.Completion
	full  *Full
	// needsRest says that the other limit has cut the reply, and that the present request leaves room for more.
	needsRest bool
}

// findUnderOtherLimit looks for the answer that another run has got to this request under another limit of tokens.
//
// The key of an entry is a hash that covers the limit, so the limits are tried one by one. Which of them are tried must
// not depend on the replies: if only finished replies were found and cut ones drawn anew, short ones would be favoured.
func (l *Log) findUnderOtherLimit(task uint64, prompt rollout.Tokens, sp rollout.SamplingParams) (underOtherLimit, bool) {
	unused := l.unusedAnswers(task)
	if len(unused) == 0 {
		return underOtherLimit{}, false
	}
	for limits := range l.limitsToTry {
		for form := range formsOf(sp) {
			request, at := describeRequest(prompt, form)
			for _, limit := range limits {
				binary.LittleEndian.PutUint64(request[at:], uint64(limit))
				if key := short(request); unused[key] {
					return l.fit(name{task, key}, limit, prompt, sp)
				}
			}
		}
	}
	return underOtherLimit{}, false
}

// limitsToTry yields lists of limits, the likely ones first.
func (l *Log) limitsToTry(yield func([]int) bool) {
	// A request has one of these two if nobody has chosen a limit.
	if !yield([]int{l.header.Window, rollout.AssumedWindow}) || !yield(l.OtherLimits) {
		return
	}
	all := make([]int, searchedLimits)
	for i := range all {
		all[i] = searchedLimits - i
	}
	yield(all)
}

// unusedAnswers returns the requests of a task that only another run has asked. It is empty without [Log].OtherLimits.
func (l *Log) unusedAnswers(task uint64) map[uint64]bool {
	if len(l.OtherLimits) == 0 {
		return nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	unused := map[uint64]bool{}
	for request, p := range l.index[task] {
		if p.origin == another && p.answers() {
			unused[request] = true
		}
	}
	return unused
}

// fit turns the entry of a request with another limit into the answer to sp. It returns false if that cannot be done.
func (l *Log) fit(n name, limit int, prompt rollout.Tokens, sp rollout.SamplingParams) (underOtherLimit, bool) {
	k, payload, ok := l.peek(n)
	if !ok {
		return underOtherLimit{}, false
	}
	c, full, ok := decodeAnswer(k, payload)
	found := underOtherLimit{name: n, reply: c, full: full}
	switch {
	case !ok:
		return found, false
	case full != nil:
		return found, sp.MaxTokens >= limit // a server may have refused the prompt and the limit together
	case !c.Exact:
		// A chat API counts other tokens than these ids, and cannot continue a reply.
		return found, sp.MaxTokens >= limit && c.Finish != rollout.FinishLength
	case len(c.Tokens) > sp.MaxTokens:
		found.reply = content.FirstOfReply(c, prompt.Len(), sp.MaxTokens)
		return found, true
	}
	sampled := len(c.Tokens)
	hasRoom := sampled < sp.MaxTokens && (l.header.Window == 0 || prompt.Len()+sampled < l.header.Window)
	// A shorter reply has ended for another reason, such as a loop, which the present request would meet too.
	wasCut := c.Finish == rollout.FinishLength && sampled >= limit
	found.needsRest = wasCut && hasRoom && !repetition.InLast(c.Tokens, sampled, sp.MaxRepeated)
	return found, true
}

// adopt counts an entry of another run as reused. The caller has logged it again under the present request.
func (l *Log) adopt(n name) {
	l.replayed.Add(1)
	l.reused.Add(1)
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.index[n.task], n.request)
}

// withRest returns an [Ask] that samples only the rest of a reply which a lower limit has cut, and answers with all of it.
func (ask Ask) withRest(begun rollout.Completion) Ask {
	return func(_ []rollout.TokenID, sp rollout.SamplingParams) (rollout.Completion, *Full, error) {
		rest, full, err := ask(begun.Tokens, content.RestOfReply(sp, &begun))
		if full != nil {
			return begun, nil, nil // the window ends where the other limit did
		}
		if err != nil {
			return rest, nil, err
		}
		return content.JoinReply(begun, rest), nil, nil
	}
}

// HasCutReply reports whether the log in dir has a reply that has reached a limit.
func HasCutReply(dir string) (bool, error) {
	paths, _, err := logsIn(dir)
	if err != nil {
		return false, err
	}
	for _, path := range paths {
		f, err := os.Open(path)
		if err != nil {
			return false, fmt.Errorf("open the log of replies: %w", err)
		}
		found := hasCutReply(bufio.NewReader(f))
		if err := f.Close(); found || err != nil {
			return found, err
		}
	}
	return false, nil
}

func hasCutReply(file *bufio.Reader) bool {
	var room bytes.Buffer
	for {
		k, _, payload, ok := parseFrame(readFrame(file, &room))
		if !ok {
			return false
		}
		if k != kindReply {
			continue
		}
		if c, ok := decodeReply(payload); ok && c.Finish == rollout.FinishLength {
			return true
		}
	}
}
