package gateway

import (
	"bytes"
	"cmp"
	"errors"
	"maps"
	"net/http"
	"slices"
	"strings"

	"focus/agent"
	"focus/cmd/internal/run/gateway/wire"
	"focus/cmd/internal/run/tally"
	"focus/internal/blame"
	"focus/internal/chatapi"
	"focus/rollout"
)

// A name of the untrained policy is served like another server, by a session of its own. So its turns share no
// history, seed, limit or fold with the trained ones, and a branch replays their answers as those of any other model.

// newUntrainedModel returns the policy without the limits of a rollout. The limit of one reply stays.
func newUntrainedModel(c agent.Config, r Rules) (*Model, error) {
	c.MaxSteps = MaxUntrained
	c.MaxRolloutTokens = 0
	c.MaxResponseTokens = 0
	r.Models = nil
	return NewModel(c, r)
}

// untrainedSession returns the session of a name.
func (s *Session) untrainedSession(name string) *Session {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.others.untrained[name] == nil {
		x := s.expansion
		x.Branch += " " + name // seeds come from the branch
		x.Step = nil
		s.others.untrained[name] = s.gateway.Open(s.others.ctx, s.model.untrained, x)
	}
	return s.others.untrained[name]
}

// askUntrained returns the answer of the untrained policy. The log has its replies, as it has all of the policy.
func (s *Session) askUntrained(call *otherCall, request chatapi.RawRequest) (chatapi.RawAnswer, error) {
	own := s.untrainedSession(call.Model)
	r, err := http.NewRequestWithContext(s.others.ctx, http.MethodPost, request.Route, bytes.NewReader(request.Body))
	if err != nil {
		return chatapi.RawAnswer{}, err
	}
	r.Header = request.Header
	w := &answerBuffer{header: http.Header{}, status: http.StatusOK}
	own.serve(w, r, wire.RouteOf(r))
	answer := chatapi.RawAnswer{Status: w.status, Stream: w.header.Get("Content-Type") == "text/event-stream", Body: w.Bytes()}

	own.mu.Lock()
	err = own.err
	unserved, refusal := own.unserved, own.lastRefusal
	limit := own.limit
	own.mu.Unlock()
	switch {
	case err != nil:
		return answer, err
	case limit == rollout.StopPictureToken:
		// The program goes without this answer, and the trained policy is not the cause.
		return answer, blame.Mark(blame.Refused, errors.New("the policy has sampled a token that only a picture may have"))
	case unserved != nil:
		// A refusal by focus costs the reward under any name.
		s.mu.Lock()
		defer s.mu.Unlock()
		s.unserved = cmp.Or(s.unserved, unserved)
	case refusal != nil && refusal.Cause != string(rollout.StopContextFull):
		// The chat template refuses an earlier reply of this name. The trained policy has not written that.
		return answer, blame.Mark(blame.Refused, errors.New(refusal.Detail))
	case len(bytes.TrimSpace(answer.Body)) == 0:
		return answer, errors.New("the policy gave no reply")
	}
	return answer, nil
}

// answerBuffer is a response that stays in memory.
type answerBuffer struct {
	bytes.Buffer
	header http.Header
	status int
}

func (b *answerBuffer) Header() http.Header    { return b.header }
func (b *answerBuffer) WriteHeader(status int) { b.status = status }
func (b *answerBuffer) Flush()                 {}

// withUntrainedTurns ends the sessions of the untrained policy, and adds their turns to a finished rollout. They stand
// behind all others, and so behind each branch point.
func (s *Session) withUntrainedTurns(state rollout.State) rollout.State {
	for _, name := range slices.Sorted(maps.Keys(s.others.untrained)) {
		own, _ := s.others.untrained[name].Finish(rollout.StopAnswered, nil) // askUntrained has reported each failure
		turns := slices.Collect(own.Turns())
		for _, t := range turns {
			t.Agent = name
			t.Conversation.Round += state.Len() // its session has a clock of its own
			t.Conversation.Unused = string(rollout.UnusedUntrained)
			t.Conversation.Unfinished = false
			// The reply is no action of the policy in the task.
			t.Tag = rollout.TagTask
			t.Transition = nil
			t.Accepted = false
			tally.GroupTokens.Of(string(rollout.UnusedUntrained)).Add(s.counts, len(t.Sampled()))
			if s.record != nil {
				s.record.Turns = append(s.record.Turns, TurnRecord{})
			}
		}
		for key, n := range own.Counts {
			if tally.GroupRefused.Has(key) || tally.GroupIgnored.Has(key) {
				s.counts[key] = max(s.counts[key], n)
			}
		}
		tally.CountRows.Add(s.counts, len(rollout.Regions(slices.Values(turns))))
		if s.expansion.Step != nil {
			s.expansion.Step(turns)
		}
		state = state.WithTurn(turns...)
	}
	return state
}

// markShown notes the replies that a request for another model shows. A draft that a judge has read had an effect,
// also if the program then asks for another one. The caller holds s.mu.
func (s *Session) markShown(body []byte) {
	var texts []string
	for _, t := range s.turns {
		reply := strings.TrimSpace(t.reply.Text)
		if t.used || t.shownToOther || reply == "" {
			continue
		}
		if texts == nil {
			texts = wire.Texts(body)
		}
		t.shownToOther = slices.ContainsFunc(texts, func(text string) bool {
			return strings.TrimSpace(text) == reply || len(reply) >= shortestQuote && strings.Contains(text, reply)
		})
	}
}
