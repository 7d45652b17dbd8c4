// Package order says which task comes next: epochs, shuffling and mixtures. It does no I/O, and only
// a [Memory] grows with the number of tasks.
//
// Invariants:
//
//  1. The order depends only on the seed and the sources, so a resumed run has the same one.
//  2. Each epoch of a source has each of its rows once.
//  3. The sources take turns evenly: every part of the order has them in the shares of their weights.
package order

import (
	"cmp"
	"fmt"
	"math"
	"math/bits"
	"math/rand/v2"
	"slices"
	"strconv"

	"focus/rollout"
)

// Source is a list of tasks.
type Source struct {
	Name string
	// Rows and Epochs are at least 1.
	Rows, Epochs int
	// Weight is its share of the tasks, relative to the other sources. 0 means Rows × Epochs.
	Weight  float64
	Shuffle bool
	// MaxRest is the most epochs in a row in which a [Memory] leaves a task out.
	MaxRest int
	// Starts says that the start of a task depends on its earlier groups.
	Starts bool
	// Credits says the same of the state that its search or its estimator keeps.
	Credits bool
}

func (s Source) weight() float64 { return cmp.Or(s.Weight, float64(s.Rows*s.Epochs)) }

// Pick is a row of a source in an epoch. All three count from 0.
type Pick struct{ Source, Row, Epoch int }

// Order is an endless sequence of picks. [Order.Len] says where a job ends.
type Order struct {
	seed    string
	sources []Source
	given   []int
}

// New returns an order at its beginning.
func New(seed string, sources []Source) *Order {
	return &Order{seed, sources, make([]int, len(sources))}
}

// Len returns the number of picks until the first source has had all its epochs.
func (o *Order) Len() (n int) {
	if len(o.sources) == 1 {
		return o.sources[0].Rows * o.sources[0].Epochs
	}
	for ahead := New(o.seed, o.sources); ; n++ {
		i := ahead.advance()
		if ahead.given[i] > o.sources[i].Rows*o.sources[i].Epochs {
			return n
		}
	}
}

// Shares returns how many of the first n picks each source has.
func (o *Order) Shares(n int) []int {
	ahead := New(o.seed, o.sources)
	ahead.Skip(n)
	return ahead.given
}

// Skip passes over n picks.
func (o *Order) Skip(n int) {
	for range n {
		o.advance()
	}
}

// Hash is the same for orders with the same picks, wherever their jobs end.
func (o *Order) Hash() string {
	parts := []string{o.seed}
	for _, s := range o.sources {
		parts = append(parts, fmt.Sprint(s.Name, " ", s.Rows, s.Shuffle, float32(s.weight()/o.sources[0].weight())))
	}
	return rollout.DeriveID(parts...)
}

// Sources returns the sources. The caller must not change them.
func (o *Order) Sources() []Source { return o.sources }

// Given returns how many picks each source has had.
func (o *Order) Given() []int { return slices.Clone(o.given) }

// Seek sets how many picks each source has had.
func (o *Order) Seek(given []int) { copy(o.given, given) }

// Due returns the source that is most behind after so many turns of each, by the method of Sainte-Laguë.
func (o *Order) Due(turns []int) (next int) {
	due := math.Inf(1)
	for i, s := range o.sources {
		if at := (float64(turns[i]) + 0.5) / s.weight(); at < due {
			next, due = i, at
		}
	}
	return next
}

// advance counts a pick for the source that is due, and returns that source.
func (o *Order) advance() int {
	next := o.Due(o.given)
	o.given[next]++
	return next
}

// Next returns the next pick.
func (o *Order) Next() Pick { return o.NextOf(o.Due(o.given)) }

// NextOf returns the next pick of a source, whether it is due or not.
func (o *Order) NextOf(i int) Pick {
	o.given[i]++
	return o.pickAt(i, o.given[i]-1)
}

// From returns p and the picks of its source that follow it in its epoch, at most n in all.
func (o *Order) From(p Pick, n int) []Pick {
	s := o.sources[p.Source]
	place := p.Row
	if s.Shuffle {
		place = placeOf(o.shuffleKey(s, p.Epoch), p.Row, s.Rows)
	}
	picks := []Pick{p}
	for next := place + 1; next < min(place+n, s.Rows); next++ {
		picks = append(picks, o.pickAt(p.Source, p.Epoch*s.Rows+next))
	}
	return picks
}

func (o *Order) shuffleKey(s Source, epoch int) uint64 {
	return uint64(rollout.DeriveSeed("shuffle", o.seed, s.Name, strconv.Itoa(epoch)))
}

// pickAt returns the pick that a source gives after n others.
func (o *Order) pickAt(i, n int) Pick {
	s := o.sources[i]
	p := Pick{Source: i, Row: n % s.Rows, Epoch: n / s.Rows}
	if s.Shuffle {
		p.Row = permuted(o.shuffleKey(s, p.Epoch), p.Row, s.Rows)
	}
	return p
}

// permuted returns the place of i in a random permutation of n things. A Feistel network permutes the
// numbers below a power of four, and is applied again until the result is below n (Black and Rogaway,
// "Ciphers with Arbitrary Finite Domains").
func permuted(key uint64, i, n int) int {
	half := max(4, (bits.Len(uint(n))+1)/2)
	mask := uint64(1)<<half - 1
	for x := uint64(i); ; {
		left := x >> half
		right := x & mask
		for round := range uint64(8) {
			left, right = right, left^rand.NewPCG(key+round, right).Uint64()&mask
		}
		x = left<<half | right
		if x < uint64(n) {
			return int(x)
		}
	}
}

// placeOf is the inverse of [permuted].
func placeOf(key uint64, i, n int) int {
	half := max(4, (bits.Len(uint(n))+1)/2)
	mask := uint64(1)<<half - 1
	for x := uint64(i); ; {
		left := x >> half
		right := x & mask
		for round := uint64(8); round > 0; round-- {
			left, right = right^rand.NewPCG(key+round-1, left).Uint64()&mask, left
		}
		x = left<<half | right
		if x < uint64(n) {
			return int(x)
		}
	}
}
