package notice

import (
	"fmt"
	"io"
)

// Or returns c. Outside a job c is nil, and Or returns a new channel that writes the line "warning: TEXT" to w, which
// can be nil too. Only a channel that is kept leaves out a repeated warning.
func (c *Channel) Or(w io.Writer) *Channel {
	if c != nil {
		return c
	}
	c = new(Channel)
	if w != nil {
		c.Listen(func(warning Warning) {
			_, _ = fmt.Fprintln(w, "warning:", warning.Text) // there is no other place to say it
		})
	}
	return c
}
