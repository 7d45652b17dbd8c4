package value

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"focus/internal/client/service"
	"focus/rollout"
)

// Client gets values from a server. It is safe for concurrent use. Close it
// when it is no longer needed.
type Client struct {
	cfg     Config
	service *service.Client
	// prompt returns what the policy would be sent next.
	prompt func(rollout.State) (rollout.Tokens, error)
	// asks go to the goroutine that owns the open batch. slots limits the open
	// requests.
	asks  chan *ask
	slots chan struct{}
	// ctx ends with Close.
	ctx  context.Context
	stop context.CancelFunc
	work sync.WaitGroup

	mu       sync.Mutex
	failures map[string]int
}

// ask is a state that waits for its value.
type ask struct {
	state state
	// answer has a buffer, so that a caller who stopped waiting blocks nobody.
	answer chan answer
}

type answer struct {
	value *float64
	err   *missingError
}

// New starts a client. It does not send anything yet.
func New(cfg Config) (*Client, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	s, err := service.New(cfg.URL, cfg.APIKeyEnv, cfg.Connections)
	if err != nil {
		return nil, err
	}
	return start(cfg, s), nil
}

func start(cfg Config, s *service.Client) *Client {
	c := &Client{cfg: cfg, service: s, asks: make(chan *ask), slots: make(chan struct{}, cfg.Connections), failures: map[string]int{}}
	c.ctx, c.stop = context.WithCancel(context.Background())
	c.work.Go(c.own)
	return c
}

// Reads sets the function that renders the next prompt of a state. Call it
// before the first call of Values.
func (c *Client) Reads(prompt func(rollout.State) (rollout.Tokens, error)) { c.prompt = prompt }

// Values returns one value for each state, nil if it is missing; see
// [Client.Failures]. States whose ctx ended are not counted as failures.
func (c *Client) Values(ctx context.Context, states []rollout.State) []*float64 {
	out := make([]*float64, len(states))
	asks := make([]*ask, len(states))
	for i, s := range states {
		asks[i] = c.ask(ctx, s)
	}
	for i, a := range asks {
		select {
		case got := <-a.answer:
			out[i] = got.value
			if got.err != nil {
				c.count(got.err.Why)
			}
		case <-ctx.Done():
		}
	}
	return out
}

// ask hands a state to the owner of the batch.
func (c *Client) ask(ctx context.Context, s rollout.State) *ask {
	a := &ask{answer: make(chan answer, 1)}
	var err error
	if a.state, err = c.read(s); err != nil {
		a.fail(bad(causePrompt, "%v", err))
		return a
	}
	select {
	case c.asks <- a:
	case <-ctx.Done():
	case <-c.ctx.Done():
		a.fail(bad(causeClosed, "the client is closed"))
	}
	return a
}

func (a *ask) fail(e *missingError) { a.answer <- answer{err: e} }

// read returns what the server gets for a state.
func (c *Client) read(s rollout.State) (state, error) {
	if c.prompt == nil {
		return state{}, errors.New("Reads was not called, so no state can be rendered")
	}
	p, err := c.prompt(s)
	if err != nil {
		return state{}, err
	}
	if p.HasPictures() {
		return state{}, errors.New("the prompt has an image, and the server gets only token ids")
	}
	return state{TaskID: s.Task.ID, Turns: s.Len(), TokenIDs: p.Slice()}, nil
}

// Try asks for the value of one state. The error says what is wrong with the
// server.
func (c *Client) Try(ctx context.Context, s rollout.State) error {
	st, err := c.read(s)
	if err != nil {
		return fmt.Errorf("render a state for %s: %w", c.cfg.URL, err)
	}
	ctx, cancel := context.WithTimeout(ctx, c.cfg.Timeout)
	defer cancel()
	scores, failed := c.post(ctx, []state{st})
	if failed == nil {
		failed = scores[0].err
	}
	if failed != nil {
		return fmt.Errorf("url: the value model at %s gives no value (%w); start it, or remove the section value", c.cfg.URL, failed)
	}
	return nil
}

// Close cancels the open requests and waits for all goroutines.
func (c *Client) Close() error {
	c.stop()
	c.work.Wait()
	c.service.Close()
	return nil
}
