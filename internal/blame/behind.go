package blame

import (
	"errors"
	"fmt"
	"io"
	"net"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"syscall"
)

// Behind returns the verdict of an error of a tool in Go: Outage if its connection to a service failed,
// or the disk is full.
func Behind(err error) Verdict {
	if v := Of(err); v != Infrastructure {
		return v
	}
	if m, ok := errors.AsType[marked](err); ok {
		return m.verdict
	}
	_, network := errors.AsType[*net.OpError](err)
	_, name := errors.AsType[*net.DNSError](err)
	_, request := errors.AsType[*url.Error](err)
	number, _ := errors.AsType[syscall.Errno](err)
	if network || name || request && errors.Is(err, io.EOF) || slices.Contains(outageNumbers, number) {
		return Outage
	}
	return Infrastructure
}

var outageNumbers = []syscall.Errno{syscall.ECONNREFUSED, syscall.ECONNRESET, syscall.ENOSPC, syscall.EDQUOT, syscall.EMFILE, syscall.ENFILE}

const services = `\b(host|service|server|backend|upstream|api|database|db|sandbox|retriever|judge)`

// outageText matches the connection errors, timeouts and overload errors of Python, requests, httpx,
// aiohttp, openai, Node and Go, and a full disk. Many servers send only the message of an exception,
// without its type. A bare "timed out" is no outage, because sandboxes say it of the model's endless loop.
var outageText = regexp.MustCompile(`(?i)connect(ion|or)? ?(refused|reset|aborted|error|timeout|timed out|call failed)|` +
	`connection attempts failed|(cannot|could not|failed to|unable to) (connect to|reach) (the )?(\w+ )?` + services + `|max retries exceeded with url|` +
	`(server|remote) ?disconnected|remote end closed connection|ClientConnector\w+|RemoteProtocolError|APITimeoutError|` +
	`name or service not known|failure in name resolution|nodename nor servname|no such host|no route to host|network is unreachable|` +
	`\bE(CONNREFUSED|CONNRESET|HOSTUNREACH|NOTFOUND|AI_AGAIN)\b|fetch failed|` +
	services + ` (is )?(temporarily )?(down|offline|unavailable|unreachable|not reachable|refused)\b|bad gateway|gateway time-?out|` +
	`too many requests|error code: (429|5\d\d) - |RateLimitError|` +
	`\b(read|request) timed out|\b(Read|Write|Pool)Timeout\b|urlopen error timed out|timeout on reading data from socket|i/o timeout|socket hang up|` +
	`IncompleteRead|peer closed connection|response payload is not completed|` +
	`no space left on device|disk quota exceeded|database or disk is full|too many open files|` +
	`rate limited by upstream|calling an inner server`)

// missingText matches a missing package in Python and Node, and has its name.
var missingText = regexp.MustCompile(`(?:No module named|cannot import name|Cannot find (?:module|package)) \\?['"]([^'"\\]+)`)

// programText matches a missing program in Go and Node, and has its name. Python's text is that of any file.
var programText = regexp.MustCompile(`(?:exec: \\?"|spawn(?:Sync)? )([\w.+-]+)(?:\\?": executable file not found| ENOENT)`)

// Texts sorts the errors that another program reports as text. The zero value has the defaults.
type Texts struct{ outage, notOutage *regexp.Regexp }

// NewTexts takes the regular expressions of the keys outage and not_outage, which may be empty.
func NewTexts(outage, notOutage string) (Texts, error) {
	var errs []error
	compile := func(key, pattern string) *regexp.Regexp {
		if pattern == "" {
			return nil
		}
		r, err := regexp.Compile(pattern)
		if err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", key, err))
		}
		return r
	}
	t := Texts{compile("outage", outage), compile("not_outage", notOutage)}
	return t, errors.Join(errs...)
}

// Of returns Outage, Job or Policy. said is what the policy wrote. Errors often repeat it, so words
// that are in it prove nothing: the policy could otherwise avoid a bad reward by saying them.
func (t Texts) Of(text, said string) Verdict {
	switch {
	case t.notOutage != nil && t.notOutage.MatchString(text):
		return Policy
	case t.outage != nil && t.outage.MatchString(text):
		return Outage
	}
	said = strings.ToLower(said)
	own := func(words string) bool { return !strings.Contains(said, strings.ToLower(words)) }
	if slices.ContainsFunc(outageText.FindAllString(text, -1), own) {
		return Outage
	}
	if m := programText.FindStringSubmatch(text); m != nil && own(m[1]) {
		return Job
	}
	// Code of the policy that imports one package can miss another one.
	if m := missingText.FindStringSubmatch(text); m != nil && own(m[1]) && own("import ") {
		return Job
	}
	return Policy
}
