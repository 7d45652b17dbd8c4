package python

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"focus/env/internal/timelimit"
	"focus/env/reward"
	"focus/internal/fault/blame"
	"focus/internal/fault/notice"
	"focus/internal/fault/throttle"
	"focus/internal/turn/outline"
	"focus/internal/turn/scoring"
	"focus/rollout"
)

// maxCrowded is how often a call is repeated because it was late together with others.
const maxCrowded = 8

// RewardConfig names a reward of the user.
type RewardConfig struct {
	// Path is your Python file, such as score.py, or an installed module, such as
	// trl.rewards.
	Path string `yaml:"path"`
	// Name is the function or class of the file. Default: compute_score, or the only reward
	// that the file has.
	Name string `yaml:"name"`
	// Convention says how the function is called: verl, trl, verifiers, slime, areal,
	// openrlhf, easyr1, swift or plain. Default: focus recognises it by the names of the parameters.
	Convention string `yaml:"convention"`
	// Args are passed to a class, or to a function that makes the reward.
	Args map[string]any `yaml:"args"`
	// Threads is how many calls may run at the same time in threads, at most 4096. Set it for
	// thread-safe code that waits, for example for a service. Default (0): no threads, and each worker
	// runs one call at a time unless the code is async.
	Threads int `yaml:"threads" resume:"free"`
	// Outages adds to the job's section `outages`, for this code alone. Default: nothing.
	Outages Outages `yaml:"outages"`
	// Compares says whether a function that takes a list of rollouts compares them with each other. A search in
	// Python can read its scores only with false. Default: focus assumes that it does.
	Compares *bool `yaml:"compares"`
	// OfProgram says that an agent program plays the rollouts, so the function can ask for its `output`.
	OfProgram bool `yaml:"-"`
	// OfPythonEnv says that their environment is in Python, so an Episode has its object.
	OfPythonEnv bool `yaml:"-"`
}

// Validate reports every problem at once.
func (c RewardConfig) Validate() error {
	if c.Path == "" {
		return errors.Join(errors.New("path: is missing: name your Python file, such as score.py"), validThreads(c.Threads))
	}
	return validThreads(c.Threads)
}

// scorer is a reward that all workers have loaded.
type scorer struct {
	*code
	// lane makes a call again if the host was too small for its sandboxes.
	lane throttle.Lane
	fn   string
	// checked says that the rows have what the function asks for.
	checked atomic.Bool
	// ofProgram says that an agent program plays, and outputIsColumn that the rows have a column `output` too.
	ofProgram      bool
	outputIsColumn atomic.Bool
	// ofPythonEnv is [RewardConfig].OfPythonEnv.
	ofPythonEnv bool
	// These say that the rows have a column `pictures`, `notes` or `turn_agents`.
	picturesIsColumn, notesIsColumn, turnAgentsIsColumn atomic.Bool
	// firstVersion is the version of the weights at the first score.
	firstVersion atomic.Pointer[rollout.PolicyVersion]
	// turn has one element for each call of [scorer.each] that is under way. It is nil if there is no limit.
	turn chan struct{}
	loadedReward
}

// loadedReward is the answer to the `load` of a reward.
type loadedReward struct {
	Convention, Name, Parameters string
	Batch, Sessions, Async       bool
	// IDs says that the function reads token ids.
	IDs bool
	// ReadsAgents says that it asks for the messages of each agent.
	ReadsAgents bool `json:"reads_agents"`
	// ReadsPictures says that it has a parameter `pictures`.
	ReadsPictures bool `json:"reads_pictures"`
	// ReadsRow says that it can read columns that are not among its parameters.
	ReadsRow bool `json:"reads_row"`
	// Columns are the parameters that only a column of the row can fill. Truths are those that
	// also take the correct answer of the task.
	Columns, Truths []string
	// Names are all parameters, and Answer is the only one that is named like a correct answer.
	Names  []string
	Answer string
	// Reply is the parameter that gets the reply, in the convention plain.
	Reply string
	// Rendered says that the function gets text with special tokens, and Trainer that it reads TRL's trainer_state.
	Rendered, Trainer bool
	// UnknownState lists the fields of trainer_state that it reads, and that nobody has given.
	UnknownState string `json:"unknown_state"`
	// Parts are those of an episode that it can read, and Input is the kind of text that it scores.
	Parts []string
	Input string
	// Gets says that for people.
	Gets string
	// OpenForm says that it can get a text or messages, and that nothing declares which.
	OpenForm bool `json:"open_form"`
	// Guesses are warnings about what its code leaves undeclared.
	Guesses []string
}

// Reward loads a reward in all workers. It starts them if they do not run yet.
func (h *Host) Reward(ctx context.Context, c RewardConfig) (reward.Reward, error) {
	if err := c.Validate(); err != nil {
		return reward.Reward{}, err
	}
	s := &scorer{code: h.code("reward", c.Path, c.Threads, c.Outages), fn: h.name("reward"), ofProgram: c.OfProgram, ofPythonEnv: c.OfPythonEnv}
	f := frame{Fn: s.fn, Kind: "reward", Name: c.Name, Convention: c.Convention, Args: c.Args, Trainer: h.Trainer}
	if err := s.load(ctx, f, &s.loadedReward); err != nil {
		return reward.Reward{}, err
	}
	s.async = s.Async
	s.warnOfUnusedLimit()
	if s.Convention == partEpisode && s.checkReader() != nil {
		s.Sessions = false // it may only print `episode.env`, so the worker decides
	}
	if !s.Async && c.Threads == 0 && !s.Sessions {
		s.turn = make(chan struct{}, 2*ahead*s.host.cfg.Workers)
	}
	s.warnOfTrainerState()
	if s.Sessions {
		if err := s.checkReader(); err != nil {
			return reward.Reward{}, err
		}
		s.host.sessions.expect()
	}
	s.warnOfGuesses(notice.RewardGuess, s.Guesses)
	r := reward.Reward{Name: s.Name, Score: s.score, Check: s.check, Called: s.called(), NoText: h.SetNoText && s.readsNoText()}
	r.Compares = s.Batch && (c.Compares == nil || *c.Compares)
	r.ComparesAssumed = r.Compares && c.Compares == nil && !s.reads(partEpisode)
	r.ReadsColumn = s.readsColumn
	r.OfScript = s.isOfScript()
	r.TakesEpisode = s.reads(partEpisode)
	r.ReadsEnv = s.Sessions || s.ofProgram && slices.Contains(s.Names, outputName)
	r.ReadsReply = s.Reply != "" && !slices.Contains(s.Names, outputName) && !s.ReadsAgents
	r.NoTokens = h.SetNoText && !s.IDs && !s.Rendered
	if s.Input != "" {
		r.Input = s.input
	}
	if s.OpenForm && !s.Sessions { // the sessions are closed once they have their scores
		r.OtherForm = s.otherForm
	}
	return r, nil
}

// score passes all samples in one call to a function that compares them. Other functions
// get one call for each sample, spread over the workers.
func (s *scorer) score(ctx context.Context, samples []reward.Sample) []reward.Score {
	var out []reward.Score
	if s.Batch || len(samples) == 1 {
		out = s.group(ctx, samples)
	} else {
		out = s.each(ctx, samples)
	}
	s.report(ctx, out)
	// After an outage the job asks again, so the sessions must stay.
	if !slices.ContainsFunc(out, func(one reward.Score) bool { return one.Failure != nil && blame.Of(one.Failure) == blame.Outage }) {
		s.releaseSessions(samples)
	}
	return out
}

// report warns once the function has raised several types of errors. The job prints only the first error.
func (s *scorer) report(ctx context.Context, scores []reward.Score) {
	for _, one := range scores {
		if one.Failure == nil || one.Failure.Class != rollout.FailureTask {
			continue
		}
		e, ok := errors.AsType[*Error](one.Failure)
		if !ok || !s.broken.Add(e.exception, e.brief(ctx)) {
			continue
		}
		if all := s.broken.Texts(); len(all) > 1 {
			for _, first := range all {
				s.warn(notice.RewardErrors, first, "it breaks with errors of several types. If one means that a service is down, name it in outages.add. The first error of this type: %s", first)
			}
		}
	}
}

// each makes one call for each sample. A call holds a stack and two copies of the reply, so it is made
// only when a worker can soon take it.
func (s *scorer) each(ctx context.Context, samples []reward.Sample) []reward.Score {
	out := make([]reward.Score, len(samples))
	var all sync.WaitGroup
	for i := range samples {
		done := s.awaitTurn(ctx)
		all.Go(func() {
			defer done()
			out[i] = s.group(ctx, samples[i:i+1])[0]
		})
	}
	all.Wait()
	return out
}

// awaitTurn waits until a call may be made, or until ctx ends.
func (s *scorer) awaitTurn(ctx context.Context) (done func()) {
	if s.turn != nil {
		select {
		case s.turn <- struct{}{}:
			return func() { <-s.turn }
		case <-ctx.Done():
		}
	}
	return func() {}
}

// ask makes one call of the user's function. If the call fails as a whole, each score has the error too.
func (s *scorer) ask(ctx context.Context, samples []reward.Sample, limit time.Duration) ([]reward.Score, error) {
	out := make([]reward.Score, len(samples))
	if len(samples) == 0 {
		return out, nil
	}
	var scores []score
	err := s.lane.Do(ctx, func(ctx context.Context) (err error) {
		scores, err = s.send(ctx, samples, limit)
		for try := 0; (errors.Is(err, timelimit.ErrCrowded) || isLost(err)) && try < maxCrowded; try++ {
			scores, err = s.send(ctx, samples, limit)
		}
		if blame.IsShortage(err) && (s.Sessions || s.host.sessions.keptFor(s, samples) != nil) {
			// The sandbox that has ended can be that of the session, so the whole group must be played again.
			return blame.Mark(blame.Outage, err)
		}
		return err
	})
	if err == nil && len(scores) != len(samples) {
		err = fmt.Errorf("%s: the Python worker returned %d scores for %d rollouts", s.path, len(scores), len(samples))
	}
	if blame.Of(err) == blame.Neighbour && !blame.IsShortage(err) {
		// The call has had its free tries. If the job asked again, the sessions of the other rollouts would be gone.
		err = blame.Mark(blame.Infrastructure, err)
	}
	if err != nil {
		for i := range out {
			out[i].Failure = failure(err)
		}
		return out, err
	}
	for i, got := range scores {
		out[i] = reward.Score{Value: got.Score, Agents: got.Agents, Extra: got.Extra}
		// A function that adds first_turn counts in its completion, between whose replies other agents may have spoken.
		if slices.Contains(s.Names, "first_turn") && !s.reads(partTurnAgents) {
			out[i].Extra = scoring.RenumberMistake(got.Extra, samples[i].FirstTurn, samples[i].Turns)
		}
		if got.Err != nil {
			e := got.Err.read()
			e.kind = kindNumber
			out[i].Failure = failure(s.marked(located(s.path, e), nil))
		}
	}
	return out, nil
}

// scoreAnswer is the answer to the frame `score`.
type scoreAnswer struct {
	Scores   []score
	Guesses  []string
	NeedsEnv bool `json:"needs_env"`
}

type score struct {
	Score  *float64
	Agents rollout.AgentScores
	Extra  json.RawMessage
	Err    *workerError
}

// frameOf returns the frame that scores samples.
func (s *scorer) frameOf(samples []reward.Sample) (frame, error) {
	f := frame{Op: "score", Fn: s.fn, Samples: make([]sample, len(samples))}
	if s.Batch { // no other function gets trainer_state
		f.Step = s.step()
	}
	outlines := outline.Writer{Text: s.host.job.Text}
	for i, one := range samples {
		f.Samples[i] = sample{
			Single: one.Single, MultiTurn: one.MultiTurn, Tools: hasTools(one),
			Row: columns(one.Task), Truth: truth(one.Task), Seed: one.Seed, Output: s.outputOf(one), Agents: s.agentsOf(one),
			Truncated: one.Truncated, FirstTurn: one.FirstTurn, TruthColumn: one.Task.Original.TruthColumn,
			Origin: s.host.origin(one.Task.Origin), Absent: absentColumns(one.Task), Empty: one.Task.Original.Empty, Cells: one.Task.Original.Cells,
		}
		s.addParts(&f.Samples[i], one)
		if err := s.addEpisode(&f.Samples[i], &samples[i], &outlines); err != nil {
			return frame{}, err
		}
		s.prepareRow(&f.Samples[i], one.Task)
		if err := s.addPictures(&f, &f.Samples[i], one); err != nil {
			return frame{}, err
		}
	}
	return f, nil
}

func (s *scorer) send(ctx context.Context, samples []reward.Sample, limit time.Duration) ([]score, error) {
	f, err := s.frameOf(samples)
	if err != nil {
		return nil, err
	}
	read, err := s.sessionsOf(samples)
	if err != nil {
		return nil, err
	}
	for _, one := range read {
		f.Sessions = append(f.Sessions, one.name)
	}
	c, err := s.call(f, limit, rowOf(samples[0].Task))
	if err != nil {
		return nil, err
	}
	c.home = s.host.rankOf(samples[0].Task)
	c.model = func() blame.Model { return modelOf(samples) }
	c.repeat = func() (all []frame) {
		s.host.sessions.reviving.Lock()
		defer s.host.sessions.reviving.Unlock()
		for _, one := range read {
			all = append(all, one.frames()...)
		}
		return append(all, f)
	}
	if len(read) > 0 {
		c.home = read[0].home
		if c.life, err = s.host.revive(ctx, read); err != nil {
			return nil, err
		}
	}
	var a scoreAnswer
	err = s.do(ctx, c, timelimit.Call{Tool: f.Op, Input: c.body}, &a)
	s.warnOfGuesses(notice.RewardGuess, a.Guesses)
	if a.NeedsEnv {
		s.host.sessions.expectLate(s)
		s.warnOfGuesses(notice.RewardGuess, []string{s.Name + " reads the environment without naming `episode.env`, so its first groups lack the object. " +
			"Their tools run again, unless its weight is 0. Write `episode.env` in its code"})
		return nil, fmt.Errorf("%s: %w", s.path, scoring.ErrNeedsEnv)
	}
	return a.Scores, err
}

// rowOf names a task in errors.
func rowOf(t rollout.Task) string { return cmp.Or(t.Origin, "task "+string(t.ID)) }

// failure returns what a rollout without a score gets. The first line of its detail names
// the line of the user's code.
func failure(err error) *rollout.Failure {
	f := rollout.InfrastructureFailure(err, "reward")
	f.Err = err
	if e, ok := errors.AsType[*Error](err); ok && slices.Contains([]string{kindRaised, kindLimit, kindCrashed, kindNumber}, e.kind) {
		f.Class = rollout.FailureTask // the text of the model can be the cause
	}
	return f
}
