package gradients

import "slices"

// state is a position of a game. The policy has one logit for each name of a choice.
type state struct {
	// choice is empty if the policy has only one move here.
	choice string
	// chance is the probability of the move to yes.
	chance  float64
	yes, no *state
	over    bool
	// reward is nil if the game goes on, or has ended without a score.
	reward *float64
	// earns is the reward of the reply that moves here.
	earns float64
	// looksLost says that a search draws a lot here.
	looksLost bool
	// confuses says that the twin of an agent program shows another number here.
	confuses bool
}

func choose(name string, chance float64, yes, no *state) *state {
	return &state{choice: name, chance: chance, yes: yes, no: no}
}

// wait puts moves that decide nothing before a state.
func wait(moves int, next *state) *state {
	for range moves {
		next = &state{chance: 1, yes: next}
	}
	return next
}

func end(reward float64) *state {
	s := unscored()
	s.reward = &reward
	return s
}

func unscored() *state {
	s := &state{chance: 1, over: true}
	// If notes make the last move, the environment learns that from the reply after them.
	s.yes = s
	return s
}

// move is one decision of the policy.
type move struct {
	from *state
	yes  bool
}

func (m move) to() *state {
	if m.yes {
		return m.from.yes
	}
	return m.from.no
}

// probability returns that of the move, if yes has the given chance.
func (m move) probability(chance float64) float64 {
	if m.yes {
		return chance
	}
	return 1 - chance
}

// score returns the derivative of the move's logprob by the logit of its choice.
func (m move) score() float64 {
	if m.yes {
		return 1 - m.from.chance
	}
	return -m.from.chance
}

// game is a task whose policy gradient can be enumerated.
type game struct {
	name  string
	start *state
	form  form
	// keys are lines of the job file.
	keys string
	// habit is that of the agent program that plays. It is empty for the agent's loop.
	habit string
}

// form says how the policy writes its moves.
type form int

const (
	replyPerMove form = iota
	callPerMove
	oneReply
)

// states lists each state once, with the start first.
func (g game) states() []*state {
	all := []*state{g.start}
	for i := 0; i < len(all); i++ {
		for _, next := range []*state{all[i].yes, all[i].no} {
			if next != nil && !slices.Contains(all, next) {
				all = append(all, next)
			}
		}
	}
	return all
}

// gradient has a derivative for the logit of each choice.
type gradient map[string]float64

// truth returns the gradient of the expected reward. A rollout without a score earns nothing.
func (g game) truth() gradient {
	truth := gradient{}
	var value func(s *state, reach float64) float64
	value = func(s *state, reach float64) float64 {
		switch {
		case s.reward != nil:
			return *s.reward
		case s.over:
			return 0
		case s.choice == "":
			return s.earns + value(s.yes, reach)
		}
		p := s.chance
		yes := value(s.yes, reach*p)
		no := value(s.no, reach*(1-p))
		truth[s.choice] += reach * p * (1 - p) * (yes - no)
		return s.earns + p*yes + (1-p)*no
	}
	value(g.start, 1)
	delete(truth, grader)
	return truth
}
