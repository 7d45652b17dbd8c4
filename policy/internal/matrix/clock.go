package main

import (
	"container/heap"
	"iter"
	"time"
)

// clock runs events in virtual time, one after another. Events of the same time run in the order in which they
// were made, so a simulation repeats exactly.
type clock struct {
	elapsed time.Duration
	events  events
	made    int
	// stops has a function for each simulated process that ends it.
	stops []func()
}

func (c *clock) now() time.Time { return time.Time{}.Add(c.elapsed) }

func (c *clock) after(d time.Duration, f func()) {
	c.made++
	heap.Push(&c.events, &event{at: c.elapsed + d, order: c.made, run: f})
}

// every calls f now, and again after each period.
func (c *clock) every(period time.Duration, f func()) {
	f()
	c.after(period, func() { c.every(period, f) })
}

// runUntil runs events until done returns true.
func (c *clock) runUntil(done func() bool) {
	for !done() {
		e := heap.Pop(&c.events).(*event)
		c.elapsed = e.at
		e.run()
	}
}

// process is code that can wait in virtual time.
type process struct {
	clock  *clock
	yield  func(struct{}) bool
	resume func()
}

// stopped is the panic that unwinds a process which still waits at the end of the simulation.
type stopped struct{}

// spawn runs f as a simulated process, which can wait in virtual time.
func (c *clock) spawn(f func(*process)) {
	p := &process{clock: c}
	next, stop := iter.Pull(func(yield func(struct{}) bool) {
		defer func() {
			if r := recover(); r != nil && r != (stopped{}) {
				panic(r)
			}
		}()
		p.yield = yield
		f(p)
	})
	p.resume = func() { next() }
	c.stops = append(c.stops, stop)
	p.wake()
}

// stop ends all processes.
func (c *clock) stop() {
	for _, stop := range c.stops {
		stop()
	}
}

// wait suspends a simulated process until its method wake is called.
func (p *process) wait() {
	if !p.yield(struct{}{}) {
		panic(stopped{})
	}
}

func (p *process) wake() { p.clock.after(0, p.resume) }

func (p *process) sleep(d time.Duration) {
	p.clock.after(d, p.resume)
	p.wait()
}

type event struct {
	at    time.Duration
	order int
	run   func()
}

// events implements [heap.Interface].
type events []*event

func (e events) Len() int      { return len(e) }
func (e events) Swap(i, j int) { e[i], e[j] = e[j], e[i] }
func (e *events) Push(x any)   { *e = append(*e, x.(*event)) }

func (e events) Less(i, j int) bool {
	return e[i].at < e[j].at || e[i].at == e[j].at && e[i].order < e[j].order
}

func (e *events) Pop() any {
	last := (*e)[len(*e)-1]
	*e = (*e)[:len(*e)-1]
	return last
}
