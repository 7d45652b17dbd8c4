package pool

// trainingShare is the part of [Member.saturating] beyond which a further conversation costs more at the next
// update of the weights than it adds to the batches until then.
const trainingShare = 0.75

// Flushed tells the pool that new weights have emptied the servers' caches. The misses that follow say nothing about
// the size of the caches.
func (p *Pool[S]) Flushed() {
	p.change(func() {
		p.flushes++
		p.interrupted = false
		for _, m := range p.up {
			p.interrupted = p.interrupted || m.residents.Len() > 0
			m.forgive()
		}
	})
}

// forgive drops the cache misses and the speed that were measured on a server around a change of its weights.
func (m *Member[S]) forgive() {
	m.capacity.forgive()
	m.rate.window = window{}
	m.hits.prompts = 0
	m.hits.expected = 0
}

// observeGauge learns how many tokens the residents need to fill the GPU. If they hold 400,000 while the running ones
// fill 0.8 of the GPU's cache, that is 500,000.
func (m *Member[S]) observeGauge(l Load) {
	// A low reported use of the cache says little, unless the residents' tokens are near the last estimate. In that
	// case the tools have become slower.
	nearEstimate := m.saturating > 0 && float64(m.used) > leastGauge*m.saturating && l.Cache > 0.1
	// Ignore the report if the server has a queue, because more residents would not raise its use of the cache. Ignore
	// it too if other clients raise that use.
	if l.Cache < leastGauge && !nearEstimate || l.Waiting > minQueue || l.Running > m.peak {
		return
	}
	if now := float64(m.used) / l.Cache; m.saturating == 0 {
		m.saturating = now
	} else {
		m.saturating += (now - m.saturating) / 8
	}
}

// hasEnoughForTraining reports whether new conversations should wait, although they may fit. Like
// [Member.reclaim], it may evict idle residents. In asynchronous
// training, the server computes the tokens of all residents again after each update. Offload makes room for
// any number of them, but does not save that work.
func (m *Member[S]) hasEnoughForTraining() bool {
	if !m.pool.interrupted || m.capacity.fixed != 0 || m.saturating == 0 {
		return false
	}
	// Residents in a long tool call add nothing to the batches, so they do not count.
	return !m.reclaim(m.budget() - int(trainingShare*m.saturating))
}
