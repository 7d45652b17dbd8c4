package chatapi

import "sync"

// ballast takes the places among the open requests that belong to other processes.
type ballast struct {
	mu        sync.Mutex
	has, want int
}

// Share limits the client to a part of its connections, and at least one. Open requests go on.
func (c *Client) Share(part float64) {
	b := &c.ballast
	b.mu.Lock()
	defer b.mu.Unlock()
	for b.want = cap(c.open) - max(1, int(min(part, 1)*float64(cap(c.open)))); b.has > b.want; b.has-- {
		<-c.open
	}
	for ; b.has < b.want; b.has++ {
		select {
		case c.open <- struct{}{}:
		default:
			return // it takes the others as their requests end
		}
	}
}

// leave frees the place of a request.
func (c *Client) leave() {
	b := &c.ballast
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.has < b.want {
		b.has++
		return
	}
	<-c.open
}
