package notice

import (
	"fmt"
	"io"
	"strings"
)

const linePrefix = "warning: "

// carrier writes progress, and has the channel for warnings.
type carrier struct {
	io.Writer
	channel *Channel
}

// Beside returns the value for a field `Notice io.Writer`. Its lines go to progress, which can be nil, and [To]
// returns the channel.
func (c *Channel) Beside(progress io.Writer) io.Writer {
	if progress == nil {
		progress = io.Discard
	}
	return carrier{progress, c}
}

// To returns the channel of a field `Notice io.Writer`. If a user's program has set the field, that is a new
// channel, which writes the line "warning: TEXT" as the releases did. So call To once, and keep the result.
func To(w io.Writer) *Channel {
	if beside, ok := w.(carrier); ok {
		return beside.channel
	}
	c := new(Channel)
	if w != nil {
		c.Listen(func(warning Warning) {
			_, _ = fmt.Fprintln(w, linePrefix+warning.Text) // there is no other place to say it
		})
	}
	return c
}

// TextOfLine returns the text of a warning from a line that a channel of [To] has written. ok is false for any other line.
func TextOfLine(line string) (text string, ok bool) { return strings.CutPrefix(line, linePrefix) }
