package pool

import "time"

const (
	// leastWindow is the least number of replies in a window. Its rate is then right to about 10 %.
	leastWindow = 160
	// leastWindowTime is the time below which a single stall can decide a window.
	leastWindowTime = 2 * time.Second
	// checkAfter is the number of the window after an undo that shows whether it has paid.
	checkAfter = 3
	// releaseEvery is the least number of windows between two trials without a limit.
	releaseEvery = 64
	// These are shares of the best rate. Above nearBest nothing is wrong, below clearFall the difference is no
	// noise, and below collapse it is that of a cache that overflows.
	nearBest, clearFall, collapse = 0.9, 0.85, 0.78
	// bestDecay lowers the best rate with each window, because the job changes.
	bestDecay = 0.99
)

// rate follows how fast a member samples, in windows of requests. It checks that holding back pays.
type rate struct {
	window window
	// best is the window with the highest rate.
	best window
	// beforeUndo is the window that caused the last undo, and untilCheck counts the windows until it is checked.
	beforeUndo window
	untilCheck int
	// untilRelease counts the windows until the limit may be lifted again.
	untilRelease int
}

// window is a stretch of a member's replies.
type window struct {
	began time.Time
	took  time.Duration
	// replies counts all, and whileFull those that came while a conversation waited for room.
	replies, whileFull int
	// work has each sampled token times the length of its context. Plain tokens a second fall as the
	// conversations grow, whatever the pool does.
	work float64
	// prompts counts the tokens of the prompts, tokens the sampled ones, and serving is the time of the requests.
	prompts, tokens int
	serving         time.Duration
	// used is the mean of the residents' tokens.
	used      float64
	misses    misses
	perSecond float64
}

// observeRate adds a reply to the window, and ends that if it is long enough.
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

// endWindow compares a window with the best one.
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
		// The residents are still growing into the larger size.
	case m.rate.untilCheck == 0 && w.perSecond < before.perSecond:
		// The best rate was from an easier phase of the job, and has not come back. So the limit did pay.
		m.capacity.settle(int(before.used), leastWait)
		m.hits.tolerated = max(0, before.misses.perStep())
	case m.rate.untilCheck == 0 && size == 0:
		// The server is faster without a limit. More misses than now would be a reason to try one again.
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
		// The server sampled faster with more residents, in spite of their misses. These may have another cause,
		// such as a balancer that ignores prefixes. So the limit is undone, and so many misses are accepted.
		m.capacity.settle(int(best.used), leastWait)
		m.hits.tolerated = max(m.hits.tolerated, best.misses.perStep(), w.misses.perStep()*best.used/w.used)
		m.rate.beforeUndo = w
		m.rate.untilCheck = checkAfter
		*best = w
	case !m.hits.inReplies && !m.hits.inCounters:
		m.capacity.judge(w.verdict(best, &m.capacity))
	}
}

// fallToUndo returns the share of the best rate below which the limit of this window does not pay.
func (w *window) fallToUndo() float64 {
	if w.misses.lost() > 0.25 {
		// The cache may still overflow. The rate is then low at any size, and rises only with a further step down.
		return 0.7
	}
	return clearFall
}

// held reports whether conversations have waited for room during most of the window.
func (w *window) held() bool { return 2*w.whileFull > w.replies }

// verdict is for a server that shows no hits. Its only sign of misses is a rate that collapses while the
// residents grow.
func (w *window) verdict(best *window, c *capacity) verdict {
	share := w.perSecond / best.perSecond
	v := verdict{good: share > nearBest, used: int(w.used), wanted: w.held()}
	// Slower tools lower the rate too, but then the server answers faster.
	overflows := w.used > best.used && w.tokenTime() > best.tokenTime()/collapse && w.took >= leastWindowTime
	switch {
	case overflows && share < collapse:
		v.bad = true
		v.lost = 1 - share
		v.used = int(best.used)
	case overflows && share < clearFall:
		// This is enough to end a probe, which costs nothing if the fall was noise.
		v.bad = c.size > c.safe
	}
	return v
}

// waitsForTools reports whether the GPU has had so little to do that it could have computed every prompt again.
func (m *Member[S]) waitsForTools(w *window) bool {
	steps := w.took.Seconds() / w.tokenTime() // an idle GPU counts as taking steps
	return 2*m.pool.toolTime > m.pool.replyTime && w.took >= leastWindowTime && float64(w.prompts) < maxMissesPerStep*steps
}

// tokenTime returns the seconds that a request has taken for each of its tokens.
func (w *window) tokenTime() float64 { return w.serving.Seconds() / float64(w.tokens) }
