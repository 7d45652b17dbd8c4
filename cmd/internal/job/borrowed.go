package job

// borrowedShapesRequests reports whether the policy, the environment, the first context manager, the parser or the
// search is a Go value of the program that runs the job; see [Kind].Borrowed. These parts decide what the model is
// asked.
func (p *Plan) borrowedShapesRequests() bool {
	c, r := p.Config, p.registry
	return KindOf(&r.Policies, c.Policy).Borrowed || KindOf(&r.Envs, c.Env).Borrowed || KindOf(&r.Managers, c.Context[0]).Borrowed ||
		KindOf(&r.Parsers, c.Parser).Borrowed || KindOf(&r.Strategies, c.Search).Borrowed
}
