package agent

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	contexts "focus/context"
	"focus/internal/resume/outside"
	"focus/internal/resume/replay"
	"focus/internal/turn/content"
	"focus/policy"
	"focus/rollout"
)

// UnreproducedError says that a solved conversation cannot be replayed as it is written, for example because the
// environment answers differently.
type UnreproducedError struct {
	// Turn is the index of the reply at which the replay failed, from 0. It is -1 if the prompt is at fault.
	Turn   int
	Reason string
}

func (e *UnreproducedError) Error() string {
	if e.Turn < 0 {
		return "before turn 0: " + e.Reason
	}
	return fmt.Sprintf("turn %d: %s", e.Turn, e.Reason)
}

// prefixPlayer replays a solved conversation in the environment, to find the prefix after which rollouts start.
type prefixPlayer struct {
	*Agent
	// current is the state of the rollout after the turns that have been replayed so far.
	current rollout.State
	// start is the latest replayed state from which other rollouts can start.
	start rollout.State
	// startFixed says that the prefix is complete, so the start does not move on to later turns.
	startFixed bool
	// foldAgent is the agent that makes the folds between the given turns. foldsEnded says that one fold has failed, so no
	// more are made.
	foldAgent  *Agent
	foldsEnded bool
}

// Follow plays the conversation of [rollout.Task].Solved as if the policy had written its replies. The context manager
// acts between them, and the policy is asked only for its notes.
//
// start is the state after the prefix, for [Expansion].Start. The caller releases it. It has fewer given turns than the
// task asks for if an earlier fold fails or frees too little room. end is the finished rollout without its session. For
// a proven conversation, only the given turns are played, and end is the zero State.
//
// If the conversation cannot be replayed as it is written, the error is an [*UnreproducedError].
func (a *Agent) Follow(ctx context.Context, task rollout.Task, branch string) (start, end rollout.State, err error) {
	a, err = a.ForTask(&task)
	if err != nil {
		return start, end, err
	}
	// Given turns and their notes are a prompt, so the limits on sampled tokens do not count them.
	a = new(*a)
	a.cfg.MaxRolloutTokens = 0
	a.cfg.MaxResponseTokens = 0
	f := &prefixPlayer{Agent: a, foldAgent: a.forGivenFolds()}
	f.current, err = a.Start(ctx, task, branch)
	if err != nil {
		return start, end, err
	}
	complete := false
	defer func() {
		Release(f.current)
		if !complete {
			Release(f.start)
		}
	}()
	if err := f.playAll(ctx, task.Solved); err != nil {
		return start, end, err
	}
	complete = true
	if !task.Solved.Proven {
		end = withoutResources(f.current)
	}
	return asStart(f.start), end, nil
}

// playAll replays a solved conversation to its end. For a proven conversation it stops after the prefix.
func (f *prefixPlayer) playAll(ctx context.Context, solved *rollout.Solved) error {
	turns, err := f.turnsOf(solved.Messages)
	if err != nil {
		return err
	}
	for i := range turns {
		if err := f.play(ctx, turns, i); err != nil {
			return err
		}
		// A proven conversation has succeeded before, so the turns after the start would tell nothing new.
		if solved.Proven && f.startFixed {
			return nil
		}
	}
	if solved.Proven || f.current.Done() {
		return nil
	}
	// The conversation stops before the episode ends, for example after its last tool call. It is ended
	// as a rollout at its limit of steps is, so that it can be scored.
	return f.end(ctx, &f.current, rollout.StopMaxSteps, nil)
}

// writtenTurn is one reply of a solved conversation, with the observations that follow it.
type writtenTurn struct {
	reply        rollout.Message
	observations []rollout.Message
}

// turnsOf splits a solved conversation into its turns. If the conversation has a prompt, that prompt must equal the
// task's. System messages are not compared, because they often depend on the model.
func (f *prefixPlayer) turnsOf(messages []rollout.Message) ([]writtenTurn, error) {
	examples := 0
	for _, m := range f.current.Seed {
		if m.Role == rollout.RoleAssistant {
			examples++
		}
	}
	prompt, turns := splitConversation(messages, examples)
	unspent := f.cfg.budgetAfter(0)
	maxReplies := unspent.replies()
	switch {
	case turns == nil:
		return nil, &UnreproducedError{-1, "the conversation has no reply after the prompt"}
	case len(turns) > maxReplies:
		return nil, &UnreproducedError{maxReplies, fmt.Sprintf("the conversation has %d replies, and agent.max_steps allows %d", len(turns), maxReplies)}
	case prompt == nil:
		return turns, nil
	}
	taskPrompt := slices.DeleteFunc(slices.Clone(f.current.Seed), func(m rollout.Message) bool { return m.Role == rollout.RoleSystem })
	return turns, f.compare(-1, prompt, taskPrompt)
}

// splitConversation splits messages into the prompt, without system messages, and the turns. examples is the number of
// replies that belong to the prompt, as in a few-shot prompt.
func splitConversation(messages []rollout.Message, examples int) (prompt []rollout.Message, turns []writtenTurn) {
	for _, m := range messages {
		isReply := m.Role == rollout.RoleAssistant
		switch {
		case m.Role == rollout.RoleSystem && turns == nil:
		case isReply && (examples == 0 || prompt == nil):
			// This reply begins a turn. A conversation that begins with a reply has no prompt, and so no few-shot
			// examples either.
			turns = append(turns, writtenTurn{reply: m})
		case turns != nil:
			last := &turns[len(turns)-1]
			last.observations = append(last.observations, m)
		case isReply:
			prompt = append(prompt, m)
			examples--
		default:
			prompt = append(prompt, m)
		}
	}
	return prompt, turns
}

// stepAt prepares the step in which the policy would write turn i of a solved conversation.
func (f *prefixPlayer) stepAt(turns []writtenTurn, i int) (*step, error) {
	st := f.newStep(&f.current, byBudget)
	last := i == len(turns)-1
	if st.steps.left() < 1 && (!last || !st.finalAnswer) {
		return nil, &UnreproducedError{i, fmt.Sprintf("the conversation has %d replies, and folds have taken %d of the %d turns: raise agent.max_steps, or set no_step in context", len(turns), st.steps.used-i, st.steps.limit)}
	}
	// A solved conversation may come from a job with fewer steps. If it has the request for a final answer, its last
	// reply is played as the final answer.
	if last && i > 0 && f.asksForAnswer(turns[i-1].observations) {
		st.wanted = finalAnswer
	}
	err := st.prepare()
	if err != nil && !errors.Is(err, policy.ErrNoPictures) {
		return nil, &UnreproducedError{i, err.Error()}
	}
	return st, err
}

// play replays turn i of a solved conversation. It first makes the state before that turn the start of rollouts, if the
// prefix may be that long. It skips the turn if the prefix is complete and the conversation is proven.
func (f *prefixPlayer) play(ctx context.Context, turns []writtenTurn, i int) error {
	solved := f.current.Task.Solved
	st, err := f.stepAt(turns, i)
	if err != nil {
		return err
	}
	// The last reply is never given, because the policy would have nothing left to write. A fold that is due at the end
	// of the prefix comes after the start, so each rollout writes those notes itself, and they are trained.
	earlier := f.start
	if err := f.moveStart(ctx, i == len(turns)-1 || i >= solved.Turns); err != nil {
		return err
	}
	hasRoom := !st.isTight(st.window)
	// A fold that is due at the end of the prefix is made too, although no rollout reads its notes. Only that fold
	// shows whether rollouts can write notes there at all.
	deadEnd, err := f.compactBefore(ctx, turns, i, st)
	if err != nil {
		return err
	}
	if deadEnd {
		f.startBefore(i, earlier)
	}
	if f.startFixed && solved.Proven && hasRoom && contexts.Compacts(f.cfg.Context) {
		return nil
	}
	taken, err := st.writeTurn(turns[i].reply)
	if err != nil {
		return &UnreproducedError{i, err.Error()}
	}

	switch n := taken.Turn.Context.Len(); {
	case f.can.Window == 0 || n <= f.can.Window:
	case !contexts.Manages(f.cfg.Context):
		return &UnreproducedError{i, fmt.Sprintf("the conversation has %d tokens here, and the model's window is %d", n, f.can.Window)}
	default:
		// The given turn does not fit the context length, but a rollout may still find room, for example with context
		// tools. So the prefix ends at the last state whose turn did fit.
		f.startBefore(i, earlier)
	}
	if f.startFixed && solved.Proven {
		return nil
	}

	if err := st.playGiven(ctx, taken); err != nil {
		return err
	}
	if f.current.Last() != taken.Turn {
		return &UnreproducedError{i, cannotBeGiven}
	}
	// The prefix cannot grow past a change of the session that no replay repeats, because rollouts may have to replay
	// the given turns.
	f.startFixed = f.startFixed || sessionChanged(&f.current)
	return f.checkObservations(turns, i, taken.Action)
}

// playGiven takes the last steps of [step.takeTurn] for a reply that was not sampled.
func (st *step) playGiven(ctx context.Context, reply *Taken) error {
	effects, err := st.act(ctx, reply)
	if err != nil {
		return err
	}
	if err := st.record(reply, effects); err != nil {
		return err
	}
	return st.endIfStopped(ctx, effects)
}

// checkObservations returns an error unless the environment has answered turn i with the observations that the solved
// conversation has.
func (f *prefixPlayer) checkObservations(turns []writtenTurn, i int, action rollout.Action) error {
	s := &f.current
	last := i == len(turns)-1
	want := turns[i].observations
	got := s.Last().Transition
	if i == len(turns)-2 && f.asksForAnswer(want) {
		// The request for a final answer comes from the agent and not from the environment, so it is not compared.
		want = want[:len(want)-1]
	}
	switch {
	case !last && s.Done():
		return &UnreproducedError{i, fmt.Sprintf("the episode ends here (%s), and the conversation has %d replies", s.Reason(), len(turns))}
	case last && want == nil:
		// A conversation may end with its last reply, without what the environment said to it.
		return nil
	case last && s.Done() && got.Observations == nil:
		// The environment has ended the episode without an observation. A closing message in the conversation, such as
		// "Correct!", reaches no prompt, so it is not compared.
		return nil
	case f.changesContext(action):
		// The context manager answers a call of its own tools, so there is no observation of the
		// environment to compare.
		return nil
	}
	return f.compare(i, inCallOrder(turns[i].reply, want), got.Observations)
}

// moveStart makes the current state the start of rollouts, unless the start is already fixed. With final, it fixes the
// start there, and keeps a copy of the session if it can.
func (f *prefixPlayer) moveStart(ctx context.Context, final bool) error {
	if f.startFixed {
		return nil
	}
	f.startFixed = final
	// The session goes on to later turns of the solved conversation, so the start of rollouts must not share it.
	f.start = f.current
	f.start.Env = nil
	f.start.Workspace = nil
	if !final || f.current.Len() == 0 || !outside.Forkable(f.current.Workspace) {
		return nil
	}
	// Without a checkpoint of the session, each rollout replays the given turns.
	if kept, err := f.Checkpoint(ctx, f.current); err == nil {
		f.start = kept
	}
	return ctx.Err()
}

// startBefore shortens the prefix. If the start of rollouts has moved up to turn i, it goes back to the earlier state,
// and is fixed there.
func (f *prefixPlayer) startBefore(i int, earlier rollout.State) {
	if f.start.TurnsTaken() != i {
		return
	}
	Release(f.start)
	f.start = earlier
	f.startFixed = true
}

func (f *prefixPlayer) asksForAnswer(observations []rollout.Message) bool {
	return len(observations) > 0 && observations[len(observations)-1].Content == f.cfg.FinalInstruction
}

// changesContext reports whether an action calls a tool of the context manager.
func (f *prefixPlayer) changesContext(action rollout.Action) bool {
	calls, _ := action.(rollout.Calls)
	return slices.ContainsFunc(calls.Calls, func(c rollout.ToolCall) bool { return f.isContextTool(c.Name) })
}

func (f *prefixPlayer) compare(turn int, want, got []rollout.Message) error {
	// A solved conversation that was stored as text cannot show pictures. So the environment's pictures are not
	// compared, but the prompts still have them.
	if content.Pictures(want) == nil {
		got = content.WithoutPictures(got)
	}
	differs := f.differsFromGiven(&rollout.Transition{Observations: want}, &rollout.Transition{Observations: got})
	if differs == nil {
		return nil
	}
	return &UnreproducedError{turn, fmt.Sprintf("the environment says %q instead of %q", differs.Got, differs.Want)}
}

// inCallOrder sorts tool results into the order of their calls, as environments return them. A conversation from a chat
// API can have them in any order.
func inCallOrder(reply rollout.Message, observations []rollout.Message) []rollout.Message {
	place := func(m rollout.Message) int {
		return slices.IndexFunc(reply.ToolCalls, func(c rollout.ToolCall) bool { return c.ID != "" && c.ID == m.ToolCallID })
	}
	// Only the tool results at the beginning of the observations are sorted. A user message after them keeps its place.
	out := slices.Clone(observations)
	n := 0
	for n < len(out) && place(out[n]) >= 0 {
		n++
	}
	slices.SortStableFunc(out[:n], func(a, b rollout.Message) int { return place(a) - place(b) })
	return out
}

// differsFromGiven compares the observations of a solved conversation with the environment's, and returns nil if they
// match. Only texts and pictures count, because other programs name roles and calls in their own way.
func (a *Agent) differsFromGiven(recorded, replayed *rollout.Transition) *ReplayError {
	rule := replay.Ignoring(a.cfg.IgnoreInGiven)
	want := trimmedText(rule.StripObservations(recorded))
	got := trimmedText(rule.StripObservations(replayed))
	if want == got {
		return nil
	}
	// The key env.ignore lets further parts of an observation differ. Only the environment's hash of observations
	// applies that key.
	observing := func(text string) *rollout.Transition {
		return &rollout.Transition{Observations: []rollout.Message{rollout.User(text)}}
	}
	if hash := a.envCan.ObservationHash; hash != nil && hash(observing(want)) == hash(observing(got)) {
		return nil
	}
	return difference(want, got)
}

// trimmedText joins the texts of a turn's observations without the white space around each, which many programs trim.
func trimmedText(t *rollout.Transition) string {
	var texts []string
	for _, m := range t.Observations {
		if text := strings.TrimSpace(content.Comparable(m)); text != "" {
			texts = append(texts, text)
		}
	}
	return strings.Join(texts, "\n")
}

// fromStart returns the first state of a rollout that begins after a prefix. start comes from [Agent.Follow].
func (a *Agent) fromStart(ctx context.Context, start rollout.State, branch string) (rollout.State, error) {
	// No copy of the session was kept, so a new session plays the given turns again.
	if start.Env == nil && start.Workspace == nil {
		return a.replay(ctx, start, branch)
	}
	return a.Branch(ctx, start, branch)
}
