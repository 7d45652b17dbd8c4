package chatapi

import "sync"

// reservedSlots counts the entries of Client.open that stand for the connections of other processes.
type reservedSlots struct {
	mu sync.Mutex
	// has is below want while requests of this client still hold the slots.
	has, want int
}

// Share limits the client to a part of its connections, and at least one. Open requests go on.
func (c *Client) Share(part float64) {
	r := &c.reserved
	r.mu.Lock()
	defer r.mu.Unlock()
	own := max(1, int(min(part, 1)*float64(cap(c.open))))
	r.want = cap(c.open) - own
	for ; r.has > r.want; r.has-- {
		<-c.open
	}
	for ; r.has < r.want; r.has++ {
		select {
		case c.open <- struct{}{}:
		default:
			return // it takes the others as their requests end
		}
	}
}

// releaseSlot frees the slot of a request, or reserves it for other processes.
func (c *Client) releaseSlot() {
	r := &c.reserved
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.has < r.want {
		r.has++
		return
	}
	<-c.open
}
