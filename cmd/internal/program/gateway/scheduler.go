package gateway

import (
	"sync"
	"time"

	"focus/agent"
	"focus/cmd/internal/program/gateway/wire"
	"focus/internal/host/pausetime"
	"focus/rollout"
)

// scheduler decides what each request for the trained policy gets: the reply to an earlier request, the parent's reply,
// a new generation, or a refusal. It runs the generations, and is safe for concurrent use.
//
// Matching a request, checking the budget and choosing the seed are one step under mu. Adding a reply to the forest
// and charging it to the budget are another. So two parallel requests cannot get one seed, or spend the same tokens.
type scheduler struct {
	model     *Model
	expansion *agent.Expansion
	life      *lifecycle
	counts    *counter
	waiting   *waitTime
	sampler   sampler
	// workspace is nil unless the rollout may have branches.
	workspace   *workspaceRecorder
	generations sync.WaitGroup
	openedTime  time.Time
	// holdsReplies says that an earlier play of the rollout has raced its requests; see [scheduler.holdReply].
	holdsReplies bool

	// mu guards the fields below, and the fields of turns and nodes that change.
	mu           sync.Mutex
	forest       *forest
	budget       budget
	reservations reservations
	replayer     *replayer
	// clock orders the requests and replies of all models. It goes up by one at each request and each reply.
	clock int
	// held has the turns whose replies wait for the end of the running generations.
	held []*turn
	// refusedPrompts becomes [Record.Refused]. It is nil unless the rollout may have branches.
	refusedPrompts map[string]*wire.Error
	// views has all views by their keys, and folded has each request that has asked for one. missedCounts says for
	// the view of each count of tokens whether the program has given that count up.
	views        map[string]*view
	folded       []*turn
	missedCounts map[string]bool
	// viewTimes has the time on the clock at which each view was begun.
	viewTimes map[*view]int
}

// newScheduler returns the scheduler of a session. workspace may be nil, and past is empty unless the rollout is a branch.
func newScheduler(m *Model, x *agent.Expansion, life *lifecycle, counts *counter, waiting *waitTime, workspace Workspace, past Past) *scheduler {
	s := &scheduler{
		model:     m,
		expansion: x,
		life:      life,
		counts:    counts,
		waiting:   waiting,
		sampler:   sampler{model: m, expansion: x},
		forest:    newForest(m, counts),
		budget:    budget{room: m.textAgent.Room, maxSteps: m.maxTurns},
		replayer:  newReplayer(life.playerCtx, m.volatile, past),
	}
	s.openedTime = time.Now()
	if m.folder != nil {
		s.views = map[string]*view{}
		s.missedCounts = map[string]bool{}
		s.viewTimes = map[*view]int{}
		s.inheritViews(past)
		s.budget.oneAtATime = m.limitsTokens
	}
	if workspace != nil {
		s.workspace = newWorkspaceRecorder(life.ctx, workspace, x.Keep)
		s.refusedPrompts = map[string]*wire.Error{}
	}
	return s
}

// pausedTime returns the total of the policy's pauses, or nil.
func (s *scheduler) pausedTime() func() time.Duration {
	return pausetime.Of(s.expansion.Replies, s.model.abilities.Control().PausedTime())
}

// placeOtherRequest implements [timeline]. It is one step under the lock, so a request for another model comes either
// before the branch point and is replayed, or after it and is sent.
func (s *scheduler) placeOtherRequest(request *OtherRecord, body []byte) (answeredAt int, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.clock++
	request.Asked = s.clock
	s.forest.markShown(body)
	if !s.replayer.isReplaying() {
		return 0, nil
	}
	request.Answer, err = s.replayer.answerOther(request)
	if err != nil {
		s.life.fail(err)
		return 0, errSessionOver
	}
	s.clock++
	return s.clock, nil
}

// placeOtherAnswer implements [timeline].
func (s *scheduler) placeOtherAnswer() (answeredAt int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.clock++
	return s.clock
}

// refuse records why a request gets no turn, and returns the error for the program. It takes the lock, because an
// admission forgets the last refusal, and at a branch point also its count. A refusal must not fall between the two.
func (s *scheduler) refuse(err error) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.life.refuse(err)
}

// close ends the session for the trained policy, which cancels the running generations. It takes the lock, so that
// the end comes before or after the admission of a request, and never in the middle of it.
func (s *scheduler) close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.life.close()
	s.replayer.stopTiming()
}

// drain waits for the generations of a closed scheduler, and gives up its reservations. No request may be open.
func (s *scheduler) drain() {
	s.generations.Wait()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.reservations.releaseAll()
}

// results returns the turns of a drained scheduler in the order of their requests, and the refusals for [Record.Refused].
func (s *scheduler) results() (turns []*turn, refusedPrompts map[string]*wire.Error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.forest.turns, s.refusedPrompts
}

// checkBranchPointReached returns a [*Mismatch] if the program of a branch has ended before the branch point.
// Such a branch has sampled nothing, so its reward would say nothing about the policy.
func (s *scheduler) checkBranchPointReached(stop rollout.StopReason) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.replayer.isBranch() || s.workspace != nil && s.workspace.matchedParent.Load() {
		return nil
	}
	return s.replayer.endedEarly(stop, len(s.forest.turns))
}
