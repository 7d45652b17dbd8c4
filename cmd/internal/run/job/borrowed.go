package job

// borrowedShapesRequests reports whether a part that decides what the model is asked is [Kind].Borrowed.
func (p *Plan) borrowedShapesRequests() bool {
	c, r := p.Config, p.registry
	return KindOf(&r.Policies, c.Policy).Borrowed || KindOf(&r.Envs, c.Env).Borrowed || KindOf(&r.Managers, c.Context[0]).Borrowed ||
		KindOf(&r.Parsers, c.Parser).Borrowed || KindOf(&r.Strategies, c.Search).Borrowed
}
