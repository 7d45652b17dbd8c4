package engine

import (
	"context"
	"sync/atomic"

	"focus/env/reward"
	"focus/internal/batch/events"
	"focus/internal/fault/notice"
	"focus/rollout"
	"focus/search"
)

// gauges count the rollouts that are playing, the requests to the policy that are under way, and the rollouts in flight
// as [engine.countInFlight] has published them.
type gauges struct{ playing, asking, inFlight atomic.Int64 }

// observer returns the observer of the run. It is never nil.
func (c *Config) observer() events.Observer {
	if c.Observer == nil {
		return events.Discard{}
	}
	return c.Observer
}

// warningsFor returns a channel that reports each of its warnings to an observer.
func warningsFor(o events.Observer) *notice.Channel {
	warnings := new(notice.Channel)
	warnings.Listen(func(w notice.Warning) { o.Observe(events.Warning(w)) })
	return warnings
}

// observe returns the observer of a group that begins.
func (e *engine) observe(ctx context.Context, from *source, t *search.Tree) events.GroupObserver {
	return e.observer().Begin(ctx, events.Group{Tree: t, Strategy: &e.Strategy, Seed: e.Seed, Source: from.described})
}

// describe returns what an observer knows of a source that has begun.
func (s *source) describe() *events.Source {
	d := &events.Source{
		NeedsEnvReward: !s.Judged() && s.Teacher == nil, MaxSteps: s.can.MaxSteps,
		Tools: s.tools, Decode: s.scorer.decode, Samples: s.samplesOf,
	}
	for _, r := range s.Rewards {
		d.Rewards = append(d.Rewards, events.Reward{Reward: r.Reward, Text: r.Text, FindsAnswer: r.FindsAnswer})
	}
	return d
}

// samplesOf implements [events.Source].Samples.
func (s *source) samplesOf(index int, ends []rollout.State) ([]reward.Sample, error) {
	var samples []reward.Sample
	for _, end := range ends {
		sample, err := s.scorer.sample(end)
		if err != nil {
			return nil, err
		}
		samples = append(samples, sample)
	}
	return s.scorer.samplesFor(s.Rewards[index], samples), nil
}

// load returns what the engine does at this moment. It can be called from any goroutine.
func (e *engine) load() events.Load {
	l := events.Load{InFlight: int(e.gauges.inFlight.Load()), Asking: int(e.gauges.asking.Load()), Unwritten: len(e.groups)}
	l.Full = l.InFlight >= e.concurrency()
	l.WriterFull = l.Unwritten == cap(e.groups)
	// Many unread results show that the engine's one goroutine is behind.
	isBehind := !l.WriterFull && len(e.results) > e.Concurrency/4
	l.Busy = isBehind || e.Starved != nil && e.Starved()
	if e.governor != nil {
		l.Short = e.governor.shortOf()
	}
	return l
}
