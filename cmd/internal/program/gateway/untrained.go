package gateway

import (
	"bytes"
	"errors"
	"maps"
	"net/http"
	"slices"
	"sync"

	"focus/agent"
	"focus/cmd/internal/program/gateway/wire"
	"focus/internal/batch/tally"
	"focus/internal/client/chatapi"
	"focus/internal/fault/blame"
	"focus/rollout"
)

// A model name that means the policy without training is served like another server, by a session of its own. So its
// turns share no history, seed, limit or fold with the trained turns, and a branch replays its answers as it replays
// the answers of any other model.

// newUntrainedModel returns the policy without the limits of a rollout. The limit of one reply stays.
func newUntrainedModel(c agent.Config, r Rules) (*Model, error) {
	c.MaxSteps = MaxUntrained
	c.MaxRolloutTokens = 0
	c.MaxResponseTokens = 0
	r.Models = nil
	return NewModel(c, r)
}

// untrainedPolicy answers the requests of a session for the names that mean the policy without training. It opens an
// inner session for each name, which has no address. It is safe for concurrent use.
type untrainedPolicy struct {
	// model is the result of [newUntrainedModel].
	model     *Model
	expansion *agent.Expansion
	life      *lifecycle

	mu sync.Mutex
	// inner has the session of each name that the program has asked for.
	inner map[string]*Session
}

func newUntrainedPolicy(m *Model, x *agent.Expansion, life *lifecycle) *untrainedPolicy {
	return &untrainedPolicy{model: m, expansion: x, life: life, inner: map[string]*Session{}}
}

// sessionOf returns the inner session of a name, and opens it at the first call.
func (u *untrainedPolicy) sessionOf(name string) *Session {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.inner[name] == nil {
		x := *u.expansion
		x.Branch += " " + name // seeds come from the branch
		x.Step = nil
		u.inner[name] = newSession(u.life.otherCtx, u.model, x, nil, Past{})
	}
	return u.inner[name]
}

// ask returns the answer of the untrained policy to a call. It logs nothing itself, because the run's log has every
// reply of the policy.
func (u *untrainedPolicy) ask(call *otherCall, request chatapi.RawRequest) (chatapi.RawAnswer, error) {
	own := u.sessionOf(call.Model)
	r, err := http.NewRequestWithContext(u.life.otherCtx, http.MethodPost, request.Route, bytes.NewReader(request.Body))
	if err != nil {
		return chatapi.RawAnswer{}, err
	}
	r.Header = request.Header
	w := &answerBuffer{header: http.Header{}, status: http.StatusOK}
	own.serve(w, r, wire.RouteOf(r))
	answer := chatapi.RawAnswer{Status: w.status, Stream: w.header.Get("Content-Type") == "text/event-stream", Body: w.Bytes()}

	causes := own.life.stopCauses()
	refusal := causes.scoredRefusal
	switch {
	case causes.err != nil:
		return answer, causes.err
	case causes.limit == rollout.StopPictureToken:
		// The program goes without this answer, and the trained policy is not the cause.
		return answer, blame.Mark(blame.Refused, errors.New("the policy has sampled a token that only a picture may have"))
	case causes.unscoredRefusal != nil:
		// A refusal by focus costs the reward under any name.
		u.life.noteUnscoredRefusal(causes.unscoredRefusal)
	case refusal != nil && refusal.Cause != string(rollout.StopContextFull):
		// The chat template refuses an earlier reply of this name. The trained policy has not written that.
		return answer, blame.Mark(blame.Refused, errors.New(refusal.Detail))
	case len(bytes.TrimSpace(answer.Body)) == 0:
		return answer, errors.New("the policy gave no reply")
	}
	return answer, nil
}

// answerBuffer is an [http.ResponseWriter] that keeps the response in memory.
type answerBuffer struct {
	bytes.Buffer
	header http.Header
	status int
}

func (b *answerBuffer) Header() http.Header    { return b.header }
func (b *answerBuffer) WriteHeader(status int) { b.status = status }
func (b *answerBuffer) Flush()                 {}

// finish ends the inner sessions, and adds their turns to a finished rollout, to its counts and to its record, which may
// be nil. These turns stand behind all others, and so behind each branch point. No call of ask may be running.
func (u *untrainedPolicy) finish(state rollout.State, counts map[string]int, record *Record) rollout.State {
	for _, name := range slices.Sorted(maps.Keys(u.inner)) {
		own, _ := u.inner[name].Finish(rollout.StopAnswered, nil) // ask has reported each failure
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
			tally.GroupTokens.Of(string(rollout.UnusedUntrained)).Add(counts, len(t.Sampled()))
			if record != nil {
				record.Turns = append(record.Turns, TurnRecord{})
			}
		}
		for key, n := range own.Counts {
			if tally.GroupRefused.Has(key) || tally.GroupIgnored.Has(key) {
				counts[key] = max(counts[key], n)
			}
		}
		tally.CountRows.Add(counts, len(rollout.Regions(slices.Values(turns))))
		if u.expansion.Step != nil {
			u.expansion.Step(turns)
		}
		state = state.WithTurn(turns...)
	}
	return state
}
