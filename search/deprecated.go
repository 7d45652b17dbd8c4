package search

// This file keeps names of earlier releases. See docs/upgrading.md.

// Deprecated: Use [Sampling]. Its field Params had the name Sampling.
type Law = Sampling

// Deprecated: Subtract the fields that you need.
func (c Cost) Minus(d Cost) Cost { return c.minus(d) }

// Deprecated: Keep the strategy that you gave to [New].
func (s *Search) Strategy() Strategy { return s.strategy }

// Deprecated: Set [Strategy.Budget]. The search keeps the account.
func (s *Search) Budget() Budget { return Budget{s.budget} }

// Deprecated: Set [Strategy.Budget]. The search keeps the account.
func NewBudget(limit Cost) Budget { return Budget{budget{limit: limit}} }

// Deprecated: Set [Strategy.Budget]. The search keeps the account.
type Budget struct{ budget }

func (b *Budget) Limit() Cost                        { return b.limit }
func (b *Budget) Used() Cost                         { return b.used }
func (b *Budget) Reserved() Cost                     { return b.reserved }
func (b *Budget) Fits(c Cost) (axis string, ok bool) { return b.fits(c) }
func (b *Budget) Commit(reserved, actual Cost)       { b.commit(reserved, actual) }
func (b *Budget) Refund(reserved Cost)               { b.commit(reserved, Cost{}) }

func (b *Budget) Reserve(c Cost) bool {
	_, ok := b.fits(c)
	if ok {
		b.reserve(c)
	}
	return ok
}
