package engine

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/dataset"
	"focus/env/reward"
	"focus/internal/batch/tally"
	"focus/internal/turn/scoring"
	"focus/rollout"
	"focus/search"
	"focus/search/credit"
)

// game returns a rollout in which each letter of moves is a row of the agent of that name.
func game(moves string) rollout.State {
	var turns []*rollout.Turn
	for i, name := range moves {
		turns = append(turns, sent(3, func(t *rollout.Turn) {
			messages := rollout.List[rollout.Message]{}.Append(rollout.User(fmt.Sprint("board ", i)), rollout.Assistant("move"))
			t.Conversation = &rollout.Conversation{Name: string(name), Number: i, Round: 1 + i, Thread: 1 + i, Messages: messages}
			t.Exact = true
			t.Logprobs = []float32{-1}
		}))
	}
	return logOf(turns...).Ended(rollout.StopAnswered, nil)
}

// scoredGame is a game with one reward of the weight 1.
func scoredGame(moves string, s reward.Score) rollout.State {
	state := game(moves)
	state.Parts = []rollout.Part{Reward{Weight: 1}.part(state, s)}
	return state
}

func xo(x, o float64) reward.Score {
	return reward.Score{Agents: rollout.AgentScores{"x": &x, "o": &o}}
}

func rowsOfGames(t *testing.T, options credit.Options, games ...rollout.State) []*dataset.Sample {
	t.Helper()
	for i := range games {
		games[i].Branch = fmt.Sprint(i)
	}
	return rowsOfTree(t, credit.Estimator{Method: credit.Chain{Base: credit.BaseDrGRPO}, Options: options}, chainsOf(t, games...))
}

func forAllAgents(e credit.Estimator) estimator {
	return func(_ string, numbers credit.Tree) (*credit.Credit, error) { return e.Estimate(numbers) }
}

func rowsOfTree(t *testing.T, estimator credit.Estimator, tree *search.Tree) []*dataset.Sample {
	t.Helper()
	e := newCreditor(Config{})
	described, err := e.withAdvantages(&source{Source: &Source{}}, tree, nil, forAllAgents(estimator))
	require.NoError(t, err)
	rows, err := dataset.Build(described)
	require.NoError(t, err)
	return rows.Samples
}

// credits lists the agent, reward and advantage of each row, or why it is not valid.
func credits(rows []*dataset.Sample) (all []string) {
	for _, s := range rows {
		switch {
		case !s.Valid:
			all = append(all, s.Agent+" "+s.Info.Invalid)
		case s.Advantages == nil:
			all = append(all, s.Agent+" untrained")
		default:
			all = append(all, fmt.Sprintf("%s %g %+g", s.Agent, *s.Reward, s.Advantages[3]))
		}
	}
	return all
}

func TestEachAgentIsComparedWithItself(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for range 20 {
		var games []rollout.State
		// Each game has two rewards: one for each agent with the weight 2, and a common one with the weight 0.5.
		var want []map[string]float64
		all := map[string][]float64{}
		for range 1 + random.IntN(6) {
			moves := "xoxox"[:1+random.IntN(5)]
			own := xo(random.Float64(), random.Float64())
			common := random.Float64()
			state := game(moves)
			state.Parts = []rollout.Part{Reward{Weight: 2}.part(state, own), Reward{Weight: 0.5}.part(state, reward.Score{Value: &common})}
			games = append(games, state)
			rewards := map[string]float64{}
			for _, name := range []string{"x", "o"}[:min(2, len(moves))] {
				rewards[name] = 2**own.Agents[name] + 0.5*common
				all[name] = append(all[name], rewards[name])
			}
			want = append(want, rewards)
		}
		for _, s := range rowsOfGames(t, credit.DefaultOptions(), games...) {
			own := want[s.Branch[1]-1][s.Agent]
			mean := 0.0
			for _, r := range all[s.Agent] {
				mean += r / float64(len(all[s.Agent]))
			}
			require.InDelta(t, own, *s.Reward, 1e-12)
			require.InDelta(t, own-mean, s.Advantages[3], 1e-6)
			require.InDelta(t, 1, s.Weights[3], 1e-6)
		}
	}
}

func TestTheCreditOfAgents(t *testing.T) {
	drop := func(o *credit.Options) { o.DropZeroSpread = true }
	for _, c := range []struct {
		name       string
		options    func(*credit.Options)
		games      []rollout.State
		want       []string
		zeroSpread bool
	}{
		{
			name: "one wins what the other loses", options: drop,
			games: []rollout.State{scoredGame("xo", xo(1, 0)), scoredGame("xo", xo(0, 1))},
			want:  []string{"x 1 +0.5", "o 0 -0.5", "x 0 -0.5", "o 1 +0.5"},
		},
		{
			name: "the same player always wins", options: drop, zeroSpread: true,
			games: []rollout.State{scoredGame("xo", xo(1, 0)), scoredGame("xo", xo(1, 0))},
			want:  []string{"x zero-spread", "o zero-spread", "x zero-spread", "o zero-spread"},
		},
		{
			name: "only one agent has spread", options: drop,
			games: []rollout.State{scoredGame("xo", xo(1, 0)), scoredGame("xo", xo(1, 1))},
			want:  []string{"x zero-spread", "o 0 -0.5", "x zero-spread", "o 1 +0.5"},
		},
		{
			name: "an agent is in one rollout only", options: func(o *credit.Options) { o.Singleton = credit.SingletonDrop },
			games: []rollout.State{scoredGame("x", xo(0, 1)), scoredGame("xo", xo(1, 0))},
			want:  []string{"x 0 -0.5", "x 1 +0.5", "o untrained"},
		},
		{
			name: "a common score stands for the agents that have none",
			games: []rollout.State{
				scoredGame("xo", reward.Score{Value: new(3.0)}),
				scoredGame("xo", reward.Score{Value: new(2.0), Agents: rollout.AgentScores{"x": new(1.0)}}),
			},
			want: []string{"x 3 +1", "o 3 +0.5", "x 1 -1", "o 2 -0.5"},
		},
		{
			name: "a score does not apply to an agent", zeroSpread: true,
			games: []rollout.State{scoredGame("xo", reward.Score{Agents: rollout.AgentScores{"x": new(1.0), "o": nil}})},
			want:  []string{"x 1 +0", "o untrained"},
		},
		{
			name: "the penalty for length counts the tokens of one agent",
			options: func(o *credit.Options) {
				o.Overlong, o.Soft = credit.OverlongSoft, credit.SoftOverlong{Max: 3, Buffer: 2}
			},
			games: []rollout.State{scoredGame("xo", xo(1, 1)), scoredGame("xooo", xo(1, 1))},
			want:  []string{"x 1 +0", "o 1 +0.5", "x 1 +0", "o 1 -0.5", "o 1 -0.5", "o 1 -0.5"},
		},
		{
			name:  "without scores for agents, whole rollouts are compared",
			games: []rollout.State{scoredGame("x", reward.Score{Value: new(0.0)}), scoredGame("xo", reward.Score{Value: new(1.0)})},
			want:  []string{" 0 -0.5", " 1 +0.5", " 1 +0.5"},
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			options := credit.DefaultOptions()
			if c.options != nil {
				c.options(&options)
			}
			rows := rowsOfGames(t, options, c.games...)
			assert.Equal(t, c.want, credits(rows))
			assert.Equal(t, c.zeroSpread, rows[0].Info.ZeroSpread)
			assert.Equal(t, "x", rows[0].Info.Agent)
		})
	}
}

// x has two first moves, and o two answers to each. A move is worth the value after it minus the value before it.
func TestAgentsInATree(t *testing.T) {
	s, err := search.New(search.NewTree("t", rollout.Task{ID: "t"}), search.SPOTree{Widths: []int{2, 2}, Segment: 1}.Strategy(), search.Config{})
	require.NoError(t, err)
	winsOfX := []float64{1, 1, 1, 0}
	for x, ok := s.Next(); ok; x, ok = s.Next() {
		moves := slices.Collect(game("xo").Turns())
		end := search.Checkpoint{State: logOf(moves[0]), Branchable: true}
		if x.From != search.Root {
			end = search.Checkpoint{State: s.Tree().Node(x.From).State.WithTurn(moves[1]).Ended(rollout.StopAnswered, nil)}
			end.State.Parts = []rollout.Part{Reward{Weight: 1}.part(end.State, xo(winsOfX[0], 1-winsOfX[0]))}
			winsOfX = winsOfX[1:]
		}
		end.State.Branch = x.Branch
		require.NoError(t, s.Apply(search.Result{Ticket: x.Ticket, Path: []search.Checkpoint{end}, Attempt: 1}))
	}
	rows := rowsOfTree(t, credit.Estimator{Method: credit.TD{Form: credit.TDPlain}, Options: credit.DefaultOptions()}, s.Tree())
	assert.Equal(t, []string{"x 1 +0.25", "o 0 +0", "x 1 +0.25", "o 0 +0", "x 1 -0.25", "o 0 -0.5", "x 0 -0.25", "o 1 +0.5"}, credits(rows))
}

func TestTheScoreOfARolloutWithAgents(t *testing.T) {
	for _, c := range []struct {
		name, moves string
		score       reward.Score
		want        *float64
		cause       string
	}{
		{name: "the mean of the agents", moves: "xox", score: xo(1, 0), want: new(0.5)},
		{name: "an agent that never moved does not count", moves: "x", score: xo(0, 1), want: new(0.0)},
		{name: "an agent has no score", moves: "xy", score: xo(1, 0), cause: scoring.CauseAgentMissing},
		{name: "a score is no number", moves: "xo", score: xo(1, math.NaN()), want: new(0.0), cause: reward.CauseNotANumber},
	} {
		t.Run(c.name, func(t *testing.T) {
			part := Reward{Weight: 1, OnError: scoring.OnErrorZero}.part(game(c.moves), c.score)
			assert.Equal(t, c.want, part.Value)
			if c.cause != "" {
				assert.Equal(t, c.cause, part.Failure.Cause)
				assert.Nil(t, part.Agents)
			}
		})
	}
}

func TestAMisspelledAgentIsReported(t *testing.T) {
	totals := tally.TotalsFrom(tally.Tally{})
	count := totals.Begin("")
	count.Reward(scoredGame("x", xo(0, 1)), 0.5)
	assert.Empty(t, totals.Tally().UnmatchedAgent(), "the game has ended before o could move")
	count.Reward(scoredGame("xo", reward.Score{Value: new(1.0), Agents: rollout.AgentScores{"X": new(0.0)}}), 0.5)
	assert.Contains(t, totals.Tally().UnmatchedAgent(), `scores the agents ["X"]`)
}

func TestARewardReadsEachAgent(t *testing.T) {
	state := game("xoxx")
	turns := slices.Collect(state.Turns())
	// The last row of x continues its second one.
	turns[3].Conversation.Messages = turns[2].Conversation.Messages.Append(rollout.User("on"), rollout.Assistant("end"))
	turns[3].Conversation.Thread = turns[2].Conversation.Thread
	got, err := new(rewardScorer).sample(state)
	require.NoError(t, err)
	assert.Equal(t, []string{"x", "o", "x", "x"}, got.TurnAgents)
	assert.Equal(t, 2, got.FirstTurn)
	assert.Equal(t, []int{2, 3}, got.Turns)
	texts := map[string][]string{}
	for name, messages := range got.Agents {
		for _, m := range messages {
			texts[name] = append(texts[name], m.Content)
		}
	}
	assert.Equal(t, map[string][]string{"x": {"board 0", "move", "board 2", "move", "on", "end"}, "o": {"board 1", "move"}}, texts)
	got, err = new(rewardScorer).sample(logOf(sent(3, nil)))
	require.NoError(t, err)
	assert.Nil(t, got.Agents, "the built-in loop has no agents")
}

// Both lose a game that x has spoiled in its second move. o keeps the advantage of its own reward.
func TestTheMistakeOfOnePlayerDoesNotSpareTheOther(t *testing.T) {
	lost, won := scoredGame("xox", xo(0, 0)), scoredGame("xox", xo(1, 1))
	won.Branch = "1"
	estimator := credit.Estimator{Method: credit.Mistake{Base: credit.BaseDrGRPO, Penalty: 1}, Options: credit.DefaultOptions()}
	e := newCreditor(Config{Estimator: EstimatorOf(estimator, nil)})
	described, err := e.withAdvantages(&source{Source: &Source{}}, chainsOf(t, lost, won), findings{1: {Turn: 2}}, forAllAgents(estimator))
	require.NoError(t, err)
	rows, err := dataset.Build(described)
	require.NoError(t, err)
	require.Equal(t, []string{"x 0 +0", "o 0 -0.5", "x 0 -1.5"}, credits(rows.Samples)[:3])
}
