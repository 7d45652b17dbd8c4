package pool

import "time"

const (
	// leastWindow is the least number of replies over which a server's speed is measured. The result is then right to
	// about 10 %.
	leastWindow = 160
	// leastWindowTime is the least duration of a trusted measurement of speed. In a shorter one, a single stall can
	// decide the result.
	leastWindowTime = 2 * time.Second
	// checkAfter is the number of measurements of speed after which the pool checks whether raising the cache limit has
	// paid.
	checkAfter = 3
	// releaseEvery is the least number of measurements of speed between two trials without a cache limit.
	releaseEvery = 64
	// These are shares of a server's best measured speed. Above nearBest nothing is wrong, below clearFall the
	// difference is more than noise, and below collapse it points to a cache that overflows.
	nearBest, clearFall, collapse = 0.9, 0.85, 0.78
	// bestDecay lowers the best measured speed after each measurement, because the job changes over time.
	bestDecay = 0.99
)

// rate follows how fast a server samples, in windows of requests. It checks that holding conversations back makes the
// server faster.
type rate struct {
	window window
	// best is the measurement with the server's highest speed.
	best window
	// beforeUndo is the measurement after which the cache limit was last raised or lifted. untilCheck counts the
	// measurements until that decision is checked.
	beforeUndo window
	untilCheck int
	// untilRelease counts the measurements of speed until the cache limit may be lifted again.
	untilRelease int
}

// endIdle counts the time for which no server had a request, when one gets a request again.
func (p *Pool[S]) endIdle() {
	idle := p.now().Sub(p.lastEnd)
	for _, m := range p.up {
		if !m.rate.window.began.IsZero() {
			m.rate.window.idle += idle
		}
	}
}

// window is one measurement of a server's speed, over consecutive replies.
type window struct {
	began time.Time
	// took is its duration, and idle is the part of it in which no server had a request.
	took, idle time.Duration
	// replies counts all replies of the measurement, and whileFull the replies that came while a conversation waited
	// for room in a cache.
	replies, whileFull int
	// work is the sum of the context lengths of all sampled tokens. Speed is measured in this unit, because plain
	// tokens per second fall as the conversations grow, whatever the pool does.
	work float64
	// prompts counts the tokens of the prompts, tokens the sampled ones, and serving is the time of the requests.
	prompts, tokens int
	serving         time.Duration
	// used is the mean number of tokens that the residents held.
	used      float64
	misses    misses
	perSecond float64
}

// observeRate adds a reply to the current measurement of the server's speed, and ends the measurement if it is long
// enough.
func (m *Member[S]) observeRate(c *Conversation[S], r Reply) {
	w := &m.rate.window
	now := m.pool.now()
	if w.began.IsZero() {
		w.began = now
	}
	w.replies++
	if m.pool.cachesFull {
		w.whileFull++
	}
	w.prompts += c.prompt.Len()
	w.tokens += r.Tokens
	w.serving += now.Sub(c.since)
	w.work += float64(r.Tokens) * float64(c.prompt.Len()+r.Tokens/2)
	w.used += (float64(m.ofWhole(m.used)) - w.used) / float64(w.replies)
	if w.replies >= max(leastWindow, 2*m.open) && now.After(w.began) {
		w.took = now.Sub(w.began)
		w.perSecond = w.work / w.took.Seconds()
		m.endWindow(*w)
		*w = window{began: now}
	}
}

// endWindow compares a finished measurement of the server's speed with the best one, and may change the cache limit as
// a result.
func (m *Member[S]) endWindow(w window) {
	best := &m.rate.best
	best.perSecond *= bestDecay
	if w.perSecond >= best.perSecond {
		*best = w
	}
	size := m.capacity.size
	heldBelowBest := w.held() && w.used < clearFall*best.used && size > 0 && size < int(best.used)
	m.rate.untilCheck--
	m.rate.untilRelease--
	switch before := &m.rate.beforeUndo; {
	case m.rate.untilCheck > 0:
		// It is too early to judge the larger cache limit, because the residents are still growing into it.
	case m.rate.untilCheck == 0 && w.perSecond < before.perSecond:
		// Raising the cache limit did not bring the best speed back, which came from an easier phase of the job. So
		// restore the lower limit.
		m.capacity.settle(int(before.used), leastWait)
		m.hits.tolerated = max(0, before.misses.perStep())
	case m.rate.untilCheck == 0 && size == 0:
		// The server is faster without a cache limit. Accept the current misses, and try a limit again only if they
		// grow.
		m.hits.tolerated = max(0, w.misses.perStep())
		*best = w
	case w.held() && size > 0 && m.rate.untilRelease < 0 && m.waitsForTools(&w):
		// The cache holds so few conversations that the GPU mostly waits for their tools, or samples for one
		// or two. It would lose less by computing every prompt again. So the limit is lifted, on trial.
		m.capacity.settle(0, 0)
		m.hits.tolerated = unlimited
		m.rate.beforeUndo = w
		m.rate.untilCheck = checkAfter
		m.rate.untilRelease = releaseEvery
	case heldBelowBest && w.perSecond < w.fallToUndo()*best.perSecond:
		// The server sampled faster with more residents, in spite of their misses. The misses may have another cause,
		// such as a balancer that ignores prefixes. So the cache limit is raised again, and so many misses are
		// accepted.
		m.capacity.settle(int(best.used), leastWait)
		m.hits.tolerated = max(m.hits.tolerated, best.misses.perStep(), w.misses.perStep()*best.used/w.used)
		m.rate.beforeUndo = w
		m.rate.untilCheck = checkAfter
		*best = w
	case !m.hits.inReplies && !m.hits.inCounters:
		m.capacity.judge(w.verdict(best, &m.capacity))
	}
}

// fallToUndo returns the share of the server's best speed below which the cache limit during this measurement counts as
// harmful.
func (w *window) fallToUndo() float64 {
	if w.misses.lost() > 0.25 {
		// The cache may still overflow. The speed is then low at any size, and rises only if the limit is lowered
		// further.
		return 0.7
	}
	return clearFall
}

// held reports whether conversations have waited for room in a cache during most of the measurement.
func (w *window) held() bool { return 2*w.whileFull > w.replies }

// verdict judges the estimated cache size from the speed of a server that reports no cache hits. The only sign of
// misses is then a speed that collapses while the residents grow.
func (w *window) verdict(best *window, c *capacity) verdict {
	share := w.perSecond / best.perSecond
	v := verdict{good: share > nearBest, used: int(w.used), wanted: w.held()}
	// Slower tools lower the measured speed too, but then each request is answered faster, and in an overflow it is
	// slower.
	overflows := w.used > best.used && w.tokenTime() > best.tokenTime()/collapse && w.took >= leastWindowTime
	// A server that overflows is never idle. If the job has stood still, as for a slow disk or a trainer, the speed is low
	// for that reason, and the requests are slow because all came at once afterwards.
	overflows = overflows && w.idle < w.took/10
	switch {
	case overflows && share < collapse:
		v.bad = true
		v.lost = 1 - share
		v.used = int(best.used)
	case overflows && share < clearFall:
		// This smaller fall is enough to end a trial of a larger cache size, which costs nothing if the fall was noise.
		v.bad = c.size > c.safe
	}
	return v
}

// waitsForTools reports whether the GPU has had so little to do that it could have computed every prompt again.
func (m *Member[S]) waitsForTools(w *window) bool {
	steps := w.took.Seconds() / w.tokenTime() // the number of decoding steps, as if an idle GPU took steps too
	return 2*m.pool.toolTime > m.pool.replyTime && w.took >= leastWindowTime && float64(w.prompts) < maxMissesPerStep*steps
}

// tokenTime returns the seconds that a request has taken for each of its tokens.
func (w *window) tokenTime() float64 { return w.serving.Seconds() / float64(w.tokens) }
