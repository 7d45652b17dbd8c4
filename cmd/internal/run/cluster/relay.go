package cluster

import (
	"context"
	"fmt"
	"io"
	"regexp"
	"strings"

	"focus/internal/secret"
)

// relayed matches the notices of a worker that its owner shows too: warnings, and the isolation of its sandboxes.
var relayed = regexp.MustCompile(`^(warning|sandbox): `)

// relay is the [job.Plan].Notice of a worker whose owner has no sandbox, and so has not said these things itself.
type relay struct{ *session }

func (r relay) Write(line []byte) (int, error) {
	if relayed.Match(line) {
		r.change(func() { r.notices = append(r.notices, strings.TrimSpace(string(line))) })
	}
	return r.Notice.Write(line)
}

// jobNotice returns where the job of a session writes its notices.
func (s *session) jobNotice() io.Writer {
	if s.welcome.Unchecked {
		return relay{s}
	}
	return s.Notice
}

// scrub masks the secrets in lines that go to the owner.
func scrub(ctx context.Context, lines []string) {
	for i, line := range lines {
		lines[i] = secret.Of(ctx).Scrub(line)
	}
}

// showNotices shows each notice of the workers once. The caller holds the lock.
func (o *Owner) showNotices(notices []string) {
	for _, line := range notices {
		if text, isWarning := strings.CutPrefix(line, "warning: "); isWarning {
			o.warn("on a worker: " + text)
		} else if out := o.job.Plan.Notice; out != nil && !o.warned[line] {
			o.warned[line] = true
			_, _ = fmt.Fprintln(out, "on a worker:", line) // a job needs no reader
		}
	}
}
