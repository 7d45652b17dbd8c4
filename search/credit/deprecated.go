package credit

// This file keeps names of earlier releases. See docs/upgrading.md.

// Deprecated: Use [Tree]. Its field Task had the name Prompt.
type Forest = Tree

// Deprecated: Use an [Estimator] with [Chain] and [BaseGRPO].
type GRPO struct {
	DDof      int
	Eps       float64
	Singleton Singleton
}

// Deprecated: Use [DefaultOptions].
func DefaultGRPO() GRPO {
	o := DefaultOptions()
	return GRPO{o.DDof, o.Eps, o.Singleton}
}

// Validate returns an error that names every invalid field.
func (g GRPO) Validate() error { return g.options().Validate() }

// Advantages returns the GRPO advantage for each reward of a group. A nil reward gets a nil advantage.
func (g GRPO) Advantages(rewards []*float64) []*float64 { return g.options().grpo(rewards) }

func (g GRPO) options() Options {
	o := DefaultOptions()
	o.DDof = g.DDof
	o.Eps = g.Eps
	o.Singleton = g.Singleton
	return o
}
