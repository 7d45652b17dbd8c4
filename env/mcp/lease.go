package mcp

import (
	"context"
	"encoding/json"
	"net/http"

	"focus/internal/fault/secret"
)

// lease names a session that is open on a server.
type lease struct {
	URL string `json:"url"`
	ID  string `json:"id"`
}

// lease returns what ends the session from another process. It is nil if the server gave the session
// no id, because it then keeps nothing.
func (c *connection) lease() []byte {
	id := c.session.ID()
	if id == "" {
		return nil
	}
	b, err := json.Marshal(lease{secret.URL(c.server), id})
	if err != nil {
		panic(err) // texts can always be written
	}
	return b
}

// end ends a session that another process opened.
func (p *protocol) end(ctx context.Context, b []byte) error {
	var l lease
	if err := json.Unmarshal(b, &l); err != nil {
		return err
	}
	r, err := http.NewRequestWithContext(ctx, http.MethodDelete, secret.Restored(l.URL, p.cfg.URL), nil)
	if err != nil {
		return err
	}
	r.Header.Set("Mcp-Session-Id", l.ID)
	r.Header.Set("Mcp-Protocol-Version", version)
	answer, err := p.http.Do(r)
	if err != nil {
		return err
	}
	return answer.Body.Close()
}
