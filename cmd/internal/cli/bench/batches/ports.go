package batches

import (
	"fmt"
	"math/rand/v2"
	"net"
	"strconv"
	"sync"
)

// A router binds its ports seconds after they were chosen. Meanwhile the system could give a port from 32768 on
// to a fake server or to an outgoing connection. It never gives out these.
const firstPort, portCount = 30_000, 2768

// portRange hands out each free port once, since routers start at the same time.
type portRange struct {
	mu      sync.Mutex
	started bool
	left    []int
}

// take returns n ports on which nothing listens.
func (p *portRange) take(n int) ([]string, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.started {
		p.started = true
		p.left = rand.Perm(portCount) // another benchmark on this machine takes others
	}
	var ports []string
	for len(ports) < n {
		if len(p.left) == 0 {
			return nil, fmt.Errorf("no port from %d to %d is free for the router", firstPort, firstPort+portCount-1)
		}
		port := strconv.Itoa(firstPort + p.left[0])
		p.left = p.left[1:]
		listener, err := net.Listen("tcp", "127.0.0.1:"+port)
		if err != nil {
			continue
		}
		if err := listener.Close(); err != nil {
			return nil, err
		}
		ports = append(ports, port)
	}
	return ports, nil
}
