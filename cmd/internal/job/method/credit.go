package method

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"

	"focus/internal/batch/engine"
	"focus/internal/turn/opening"
	"focus/internal/turn/returns"
	"focus/rollout"
	"focus/search"
	"focus/search/credit"
)

// Group is the group of rollouts that an advantage estimator in Python reads, in addition to their rewards.
type Group struct {
	Tree *search.Tree
	// Agent names the agent whose scores are being compared. It is empty if the rewards of whole rollouts are compared.
	Agent string
	// Shares divides the reward of a rollout among its turns.
	Shares returns.Shares
}

// estimator is an advantage estimator that a user has written in Python. It only works within [Estimate].
type estimator struct {
	credit.TurnFunc
	scorer
}

// NewCredit loads an advantage estimator from a Python file. A nil job loads nothing, for a caller that only reads the
// job's keys.
func (j *Job) NewCredit(ctx context.Context, c Config) (_ credit.Method, err error) {
	e := &estimator{}
	e.Name = fmt.Sprintf("python{%s}", filepath.Base(c.Path))
	e.Advantages = func([]credit.Leaf, []credit.Node) ([][]*float64, error) {
		return nil, errors.New("an advantage estimator in Python needs the texts of its group")
	}
	if j != nil {
		e.function, err = j.load(ctx, "credit", c, &e.about)
	}
	return e, err
}

// estimatorsIn returns the Python estimators in m: m itself, or the terms of m if it combines several estimators.
func estimatorsIn(m credit.Method) (all []*estimator) {
	if own, ok := m.(*estimator); ok {
		return []*estimator{own}
	}
	for _, term := range (credit.Estimator{Method: m}).Abilities().Terms {
		all = append(all, estimatorsIn(term.Method)...)
	}
	return all
}

// HasCredit reports whether the advantage estimator m, or one of the estimators that it combines, is written in Python.
func HasCredit(m credit.Method) bool { return estimatorsIn(m) != nil }

// KeepsState reports whether a Python estimator in m has the parameter `state`, in which it keeps data between groups.
func KeepsState(m credit.Method) bool {
	return slices.ContainsFunc(estimatorsIn(m), func(e *estimator) bool { return e.about.State })
}

func hasAgentScores(t *search.Tree) bool {
	for n := range t.Leaves() {
		if n.State.HasAgentScores() {
			return true
		}
	}
	return false
}

// RehearseCredit calls each Python estimator on two made-up groups of a task, as a check at the start. In the second
// group all rewards are equal, because a division by their standard deviation is the commonest mistake.
func RehearseCredit(ctx context.Context, m credit.Method, r Rehearsal) error {
	states, err := partsOfState(r.State)
	if err != nil {
		return err
	}
	for term, e := range estimatorsIn(m) {
		for worst, name := range []string{"a made-up group", "a made-up group with equal rewards"} {
			asks := &scores{function: e.function, with: engine.Access{Task: &r.Task}, isRehearsal: true}
			group := r.group(float64(worst))
			group.episodes.State = states[strconv.Itoa(term)]
			err := e.score(ctx, asks, group, &scorerResult{})
			if err := e.afterRehearsal(err, name, "If that happens in the run, the job stops"); err != nil {
				return err
			}
		}
	}
	return nil
}

// Rehearsal describes the made-up groups with which a job checks its Python estimators at the start.
type Rehearsal struct {
	Task            rollout.Task
	Rollouts, Turns int
	// Rewards has the names of the job's rewards, and Valued says that the job has a value model.
	Rewards []string
	Valued  bool
	// State is what the search has written on made-up turns. An estimator may rely on it, as on the search's plan.
	State string
}

// group returns a made-up group whose rollouts alternate between the rewards 1 and worst.
func (r Rehearsal) group(worst float64) creditInput {
	in := creditInput{Rehearsal: true, Row: rowOf(&r.Task), Nodes: []creditNode{{Parent: search.NoParent}}}
	in.episodes = newCreditEpisodes(&r.Task)
	in.episodes.Rehearsal = true
	prompt := r.Task.Messages
	if opening.OnlySystem(prompt) {
		prompt = append(slices.Clip(prompt), rollout.User(madeUp))
	}
	messages := slices.Concat(prompt, slices.Repeat([]rollout.Message{rollout.Assistant(madeUp), rollout.User(madeUp)}, r.Turns))
	for i := range r.Rollouts {
		one := creditRollout{Prompt: len(prompt), Messages: in.addMessages(prompt...),
			creditResult: creditResult{Reward: []float64{1, worst}[i%2], Rewards: map[string]*float64{}}}
		for _, name := range r.Rewards {
			one.Rewards[name] = &one.Reward
		}
		for range r.Turns {
			one.Messages = append(one.Messages, in.addMessages(rollout.Assistant(madeUp), rollout.User(madeUp))...)
			text := in.addText(madeUp)
			one.Turns = append(one.Turns, creditTurn{Kind: rollout.TagTask, Text: text, Observation: text, Segments: []creditSegment{{text, 8, search.NodeID(i + 1)}}})
		}
		one.Messages = one.Messages[:len(one.Messages)-1]
		one.Turns[r.Turns-1].Reward = one.Reward
		end := creditNode{}
		if r.Valued {
			end.Value = &one.Reward
		}
		in.Nodes = append(in.Nodes, end)
		in.Rollouts = append(in.Rollouts, one)
		in.episodes.addMadeUp(&one, messages)
	}
	in.episodes.Nodes = in.Nodes
	return in
}
