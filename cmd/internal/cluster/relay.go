package cluster

import (
	"context"
	"fmt"
	"io"
	"strings"

	"focus/internal/fault/notice"
	"focus/internal/fault/secret"
	"focus/internal/text/lazyregexp"
)

// relayed matches the notices of a worker that its owner shows too: the isolation of its sandboxes.
var relayed = lazyregexp.New(`^sandbox: `)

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
		if out := o.job.Plan.Notice; out != nil && !o.relayed[line] {
			o.relayed[line] = true
			_, _ = fmt.Fprintln(out, "on a worker:", line) // a job needs no reader
		}
	}
}

// unconfirmedWarnings shows the new warnings of the session on the worker, and returns those that the owner may lack.
func (s *session) unconfirmedWarnings(ctx context.Context) []notice.Warning {
	news := notice.Scrubbed(s.warnings.All()[s.confirmedWarnings:], secret.Of(ctx).Scrub)
	s.Warnings.Add(news...)
	for i, w := range news {
		// Each worker has the owner's files in another folder, and their warnings must still be one.
		news[i].Subject = strings.ReplaceAll(w.Subject, s.mirrorDir(), "")
	}
	return news
}

// takeWarnings adds the warnings of a worker to the warnings of the job.
func (o *Owner) takeWarnings(all []notice.Warning) {
	for _, w := range all {
		if w.Code == notice.SandboxHost { // its text says "this machine"
			w.Text = "on a worker: " + w.Text
		}
		o.job.Plan.Warnings.Add(w)
	}
}
