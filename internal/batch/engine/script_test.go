package engine_test

import (
	"context"
	"fmt"
	"io"
	"math"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/agent"
	"focus/dataset"
	"focus/internal/batch/adviser"
	"focus/internal/batch/engine"
	"focus/internal/batch/tally"
	"focus/internal/fault/blame"
	"focus/internal/resume/replies"
	"focus/policy/scripted"
	"focus/rollout"
	"focus/search"
	"focus/search/credit"
)

// This file lets the engine play one task whose tree a test has written down.

// move takes a rollout one step further.
type move func(rollout.State) rollout.State

// turn samples one token after an observation of one token.
func turn(edit func(*rollout.Turn)) move {
	return func(s rollout.State) rollout.State {
		prompt := rollout.NewTokens('q')
		if last := s.Last(); last != nil && last.LeavesReplyOpen() {
			prompt = last.Context
		} else if last != nil {
			prompt = last.Context.Append('o')
		}
		t := rollout.NewTurn(prompt, rollout.Completion{
			Tokens: []rollout.TokenID{'a'}, Logprobs: []float32{-1}, Finish: rollout.FinishStop, Exact: true,
		})
		t.Reply = new(rollout.Assistant("a"))
		t.Transition = &rollout.Transition{Action: rollout.Text{}}
		edit(t)
		return s.WithTurn(t)
	}
}

func answered(by rollout.Transition) move { return turn(func(t *rollout.Turn) { t.Transition = &by }) }

func step(reward float64) move { return answered(rollout.Transition{Reward: &reward}) }

func end(outcome float64) move { return answered(rollout.Transition{Done: true, Outcome: &outcome}) }

// stopped ends a rollout before its answer, with the environment's score for it.
func stopped(why rollout.StopReason, score rollout.Transition) move {
	return func(s rollout.State) rollout.State {
		s.Settled = &score
		return s.Ended(why, nil)
	}
}

var (
	reply     = answered(rollout.Transition{})
	unscored  = answered(rollout.Transition{Done: true})
	raised    = &rollout.Failure{Class: rollout.FailureTask, Cause: "raised"}
	broke     = answered(rollout.Transition{Done: true, Broke: true, Failure: raised})
	brokeZero = answered(rollout.Transition{Done: true, Broke: true, Failure: raised, Outcome: new(0.0)})
	// asGiven makes the turns so far a prefix.
	asGiven = rollout.State.AsGiven
	segment = turn(func(t *rollout.Turn) {
		t.Finish = rollout.FinishLength
		t.Transition.Action = rollout.TokenChunk{}
	})
	// badNotes is a fold with a penalty of 0.5.
	badNotes = turn(func(t *rollout.Turn) {
		t.Tag = rollout.TagFold
		t.Transition = nil
		t.Penalty = -0.5
	})
)

// edge is one expansion. The first edge of a tree ends at node 1, the second at node 2, and so on.
type edge struct {
	search.Pick
	moves []move
	// errs are those of its first attempts.
	errs []error
}

type tree []edge

func root(moves ...move) edge { return from(search.Root, moves...) }

func from(node search.NodeID, moves ...move) edge {
	return edge{From: node, Decisions: len(moves), moves: moves}
}

func apart(e edge) edge {
	e.Apart = true
	return e
}

func probe(e edge) edge {
	e.Probe = true
	return e
}

func failing(e edge, errs ...error) edge {
	e.errs = errs
	return e
}

// script is both the search and the player of a tree. It plays one edge at a time.
type script struct {
	left         tree
	playing      bool
	readsRewards bool
	can          engine.Abilities
}

func (*script) Name() string                         { return "script" }
func (s *script) Open(*search.View) search.Selector  { return s }
func (*script) Bounds(rollout.State, int) (int, int) { return 1, 1 }
func (s *script) Abilities() engine.Abilities        { return s.can }

func (s *script) Traits() search.Traits {
	return search.Traits{Inner: true, OutcomeAdaptive: s.readsRewards}
}

func (s *script) Next() (search.Pick, bool) {
	if s.playing || len(s.left) == 0 {
		return search.Pick{}, false
	}
	s.playing = true
	return s.left[0].Pick, true
}

func (s *script) Applied(search.Expansion, []*search.Node) {
	s.playing = false
	s.left = s.left[1:]
}

func (s *script) Play(_ context.Context, x agent.Expansion) (_ []agent.Checkpoint, err error) {
	state := rollout.NewState(x.Task, []rollout.Message{rollout.User("q")}, nil, nil)
	if x.From != nil {
		state = *x.From
	} else if x.Start != nil {
		state = *x.Start
	}
	state.Branch = x.Branch
	e := &s.left[0]
	moves := e.moves
	// An attempt fails in its last move.
	if len(e.errs) > 0 {
		err = e.errs[0]
		e.errs = e.errs[1:]
		moves = moves[:len(moves)-1]
	}
	for _, next := range moves {
		state = next(state)
	}
	return []agent.Checkpoint{{State: state, Branchable: err == nil && !state.Done()}}, err
}

// job has the settings that a case can change. It is also the feed and the sink of its one task.
type job struct {
	config  engine.Config
	adviser adviser.Adviser
	source  engine.Source
	credit  credit.Estimator
	script  script
	task    rollout.Task

	fed  bool
	rows dataset.Rows
	// failure and count are those of the group that was written.
	failure *rollout.Failure
	count   tally.Tally
	// handedBack is what the feed has heard, and err what the run has returned.
	handedBack, err error
}

func (j *job) Next(context.Context) (rollout.Task, error) {
	if j.fed {
		return rollout.Task{}, io.EOF
	}
	j.fed = true
	return j.task, nil
}

func (j *job) Done(_ rollout.TaskID, err error) { j.handedBack = err }
func (*job) Flush() error                       { return nil }

func (j *job) Write(g engine.Group) error {
	j.rows = g.Rows
	j.failure = g.Failure
	j.count = adviser.ReportOf(g.Report).Count
	return nil
}

type (
	setting  func(*job)
	settings []setting
)

// play runs a job with one retry and the credit drgrpo, whose advantage is the return minus the mean of the group.
func play(t *testing.T, edges tree, with ...setting) *job {
	t.Helper()
	j := &job{task: rollout.Task{ID: "t"}, script: script{left: slices.Clone(edges)}}
	j.source.Player = &j.script
	j.adviser.Count = tally.TotalsFrom(tally.Tally{})
	j.credit = credit.Estimator{Method: credit.Chain{Base: credit.BaseDrGRPO}, Options: credit.DefaultOptions()}
	j.config = engine.Config{
		Sources:  map[string]*engine.Source{"": &j.source},
		Strategy: search.Strategy{Name: "script", Passes: []search.Pass{{Allocator: &j.script}}},
		Policy:   scripted.New(scripted.Say("unused")), Observer: &j.adviser,
		Concurrency: 1, Retries: 1, OutageWait: &blame.OutageWait{Limit: time.Minute},
		Worker: true, // or a failure in the only group would stop the job
	}
	synctest.Test(t, func(t *testing.T) {
		for _, set := range with {
			set(j)
		}
		if j.config.Estimator.Credit == nil {
			j.config.Estimator.Credit = engine.CreditOf(j.credit.Estimate)
		}
		j.config.Estimator.DropBy = j.credit.Options.DropBy
		log, err := replies.Open(t.TempDir(), replies.Header{})
		require.NoError(t, err)
		j.config.Log = log
		j.err = engine.Run(t.Context(), j.config, j, j)
		require.NoError(t, log.Close())
	})
	return j
}

// drawRow writes the reward of a row, and then why it is not valid, or the advantage of each turn. A weight other
// than 1 follows a star. A turn with the loss mask 0 is an underscore.
func drawRow(s *dataset.Sample) string {
	row := "none:"
	if s.Reward != nil {
		row = fmt.Sprintf("%g:", *s.Reward)
	}
	if !s.Valid {
		return row + " " + s.Info.Invalid
	}
	if s.Advantages == nil {
		return row + " no credit"
	}
	for _, t := range s.Info.Turns {
		if s.LossMask[t.At] == 0 {
			row += " _"
			continue
		}
		thousandths := int(math.Round(1000 * float64(s.Advantages[t.At])))
		row += fmt.Sprintf(" %+g", float64(thousandths)/1000)
		if weight := s.Weights[t.At]; weight != 1 {
			row += fmt.Sprintf("*%g", weight)
		}
	}
	return row
}

// rows has the result of drawRow for each row of a group.
type rows []string

func (j *job) drawRows() (all rows) {
	for _, s := range j.rows.Samples {
		all = append(all, drawRow(s))
	}
	return all
}

type rowsCase struct {
	name string
	tree tree
	with settings
	want rows
}

func checkRows(t *testing.T, cases []rowsCase) {
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			j := play(t, c.tree, c.with...)
			require.NoError(t, j.err)
			require.NoError(t, j.handedBack)
			assert.Equal(t, c.want, j.drawRows())
		})
	}
}
