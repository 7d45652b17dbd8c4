package gradients

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

// effort is what one task costs, and how far its gradient is from the truth.
type effort struct {
	// noise is the squared distance from the true gradient.
	noise float64
	// generated counts sampled turns. trained counts those that have a gradient or come before one, each once.
	generated, trained float64
}

// playout is a whole rollout.
type playout struct {
	moves  []move
	reward float64
}

// playouts calls visit for each possible rollout of a game, with its probability.
func (g game) playouts(visit func(p playout, probability float64)) {
	var walk func(s *state, moves []move, probability float64)
	walk = func(s *state, moves []move, probability float64) {
		if s.over {
			visit(playout{moves, *s.reward}, probability)
			return
		}
		for _, m := range []move{{s, true}, {s, false}} {
			walk(m.to(), append(moves[:len(moves):len(moves)], m), probability*m.probability(s.chance))
		}
	}
	walk(g.start, nil, 1)
}

// exactGroup returns the mean effort of a group of n with rloo. No rollout of the game may make a choice twice.
//
// The gradient of such a group is the sample covariance of the reward R and the score S, whose variance is
//
//	(E[(R − mean)² S²] − gradient²) / n + (Var R × E[S²] + gradient²) / (n (n − 1))
func (g game) exactGroup(n float64) effort {
	// chances and turns are by the reward. The turns are weighted by their probability.
	chances, turns := map[float64]float64{}, map[float64]float64{}
	squares := map[float64]float64{}
	var mean float64
	g.playouts(func(p playout, probability float64) {
		var square float64
		for _, m := range p.moves {
			square += m.score() * m.score()
		}
		mean += probability * p.reward
		chances[p.reward] += probability
		turns[p.reward] += probability * float64(len(p.moves))
		squares[p.reward] += probability * square
	})
	var e effort
	var joint, ofReward, ofScore float64
	others := sumsOf(chances, int(n)-1)
	for reward, chance := range chances {
		gap := (reward - mean) * (reward - mean)
		joint += gap * squares[reward]
		ofReward += gap * chance
		ofScore += squares[reward]
		e.generated += n * turns[reward]
		// A rollout has no gradient if its reward is the mean of the others.
		e.trained += n * turns[reward] * (1 - others[reward*(n-1)])
	}
	truth := g.truth().squaredError(update{})
	e.noise = (joint-truth)/n + (ofReward*ofScore+truth)/(n*(n-1))
	return e
}

// sumsOf returns the distribution of the sum of n rewards. The rewards must add up without rounding, as eighths do.
func sumsOf(chances map[float64]float64, n int) map[float64]float64 {
	sums := map[float64]float64{0: 1}
	for range n {
		next := map[float64]float64{}
		for sum, p := range sums {
			for reward, q := range chances {
				next[sum+reward] += p * q
			}
		}
		sums = next
	}
	return sums
}

// groupEffort returns the effort of these rollouts as a group with rloo.
func groupEffort(truth gradient, group []playout) effort {
	n := float64(len(group))
	var total float64
	for _, p := range group {
		total += p.reward
	}
	var e effort
	u := update{gradient: gradient{}}
	for _, p := range group {
		advantage := p.reward - (total-p.reward)/(n-1)
		e.generated += float64(len(p.moves))
		if advantage != 0 {
			e.trained += float64(len(p.moves))
		}
		for _, m := range p.moves {
			u.gradient[m.from.choice] += advantage * m.score() / n
		}
	}
	e.noise = truth.squaredError(u)
	return e
}

// plus returns e + factor × other.
func (e effort) plus(factor float64, other effort) effort {
	return effort{e.noise + factor*other.noise, e.generated + factor*other.generated, e.trained + factor*other.trained}
}

func TestTheFormulaForAGroupIsTheMeanOfAllGroups(t *testing.T) {
	early := game{name: "early end", start: afterStart(choose("work", 0.3, gamble(0.2), end(0.5)))}
	for _, g := range []game{early, partialCredit(3, 1, 2), allRight(2)} {
		var want effort
		g.playouts(func(a playout, p float64) {
			g.playouts(func(b playout, q float64) {
				g.playouts(func(c playout, r float64) {
					want = want.plus(p*q*r, groupEffort(g.truth(), []playout{a, b, c}))
				})
			})
		})
		got := g.exactGroup(3)
		assert.InEpsilon(t, want.noise, got.noise, 1e-9, g.name)
		assert.InEpsilon(t, want.generated, got.generated, 1e-9, g.name)
		assert.InEpsilon(t, want.trained, got.trained, 1e-9, g.name)
	}
}
