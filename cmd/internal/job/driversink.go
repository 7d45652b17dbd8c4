package job

import (
	"sync"

	"focus/internal/batch/engine"
)

// driverSink writes each group to the run, and then passes it to the [Driver]. Unlike other sinks, it can be flushed
// from any goroutine.
type driverSink struct {
	run    engine.Sink
	driver Driver

	mu sync.Mutex
	// written counts the groups of this process, and durable the first of them that a crash cannot lose.
	written, durable int
	// err is the error of a flush. The groups that were not durable before it never will be.
	err error
}

func (s *driverSink) Write(g engine.Group) error {
	if err := s.write(g); err != nil {
		return err
	}
	return s.driver.Took(g)
}

func (s *driverSink) write(g engine.Group) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.run.Write(g); err != nil {
		return err
	}
	s.written++
	return nil
}

func (s *driverSink) Flush() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.flush()
}

func (s *driverSink) flush() error {
	if s.err == nil && s.durable < s.written {
		s.err = s.run.Flush()
	}
	if s.err == nil {
		s.durable = s.written
	}
	return s.err
}

// close flushes after the last group, so that no later call touches the files while the run closes them.
func (s *driverSink) close() {
	_ = s.Flush() // closing the files reports the same error
}

// Store makes the first n groups that the [Driver] has taken durable, and lists them in the manifest. It costs nothing
// if they are so already. It works also when the job has ended, and fails if writing has failed before they were stored.
func (d Driven) Store(n int) error {
	s := d.sink
	s.mu.Lock()
	defer s.mu.Unlock()
	if n <= s.durable {
		return nil
	}
	return s.flush()
}
