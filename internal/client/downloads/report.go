package downloads

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"focus/internal/client/downloads/requests"
)

// Cause says why a request got no answer.
type Cause string

// The causes for which focus refuses a request. Another try would not help.
const (
	// Off says that the proxy has no cache, because the job allows no downloads.
	Off Cause = "off"
	// NotListed is a host that [Config].Hosts lacks.
	NotListed Cause = "not listed"
	// TooLarge is a file that is larger than the cache.
	TooLarge Cause = "too large"
	// Forbidden is an upload, a private address, or a host that [Client].Allows refuses.
	Forbidden Cause = "forbidden"
)

// The causes that can pass.
const (
	// Missing is a status such as 404, which the cache keeps and the client gets. Many programs expect some.
	Missing Cause = "missing"
	// Denied is status 403. Sites send it for missing files, and also to clients that ask too often.
	Denied Cause = "denied"
	// Unreachable is a site without a sign of life. It may be down, or may never have existed.
	Unreachable Cause = "unreachable"
	// Busy is a site that exists, and has sent an error such as 503 or only a part of its answer.
	Busy Cause = "busy"
	// Offline says that this machine reaches no site: its proxy or its name server does not work.
	Offline Cause = "offline"
	// Storage says that the cache cannot be read or written, as when the disk is full.
	Storage Cause = "storage"
)

// Refusal reports whether focus has refused the request.
func (c Cause) Refusal() bool { return c == Off || c == NotListed || c == TooLarge || c == Forbidden }

// Failure is a request that got no answer, or one with an error.
type Failure struct {
	// Key identifies the request in the cache, so equal requests have the same Key.
	Key, Host string
	Cause     Cause
	// KnownSite says that the site has answered this cache before, or that [Config].Hosts has its very name.
	KnownSite bool
	Detail    string
	// site is the site to which the request was passed on, if it was.
	site string
	// status is the HTTP status with which the site has answered, or 0.
	status int
	// atOnce says that the site has asked for another try without a pause.
	atOnce bool
}

func failure(cause Cause, format string, args ...any) *Failure {
	return &Failure{Cause: cause, Detail: fmt.Sprintf(format, args...)}
}

func (f *Failure) Error() string { return f.Host + ": " + f.Detail }

// Report says what became of the requests to a proxy.
type Report struct {
	// Answered has the host of each request that got an answer without an error, by its key.
	Answered map[string]string
	// Failures also has the requests that got an answer at another try. It is in the order of the hosts.
	Failures []Failure
	// Stalled has the open requests whose sites have sent nothing for a while.
	Stalled []Failure
	// Waited has the host of each request whose answer was not in the cache, by its key.
	Waited map[string]string
	// Open says that a request still waits.
	Open bool
	// Old says that an answer was fetched before [Editions.Newest] began.
	Old bool
}

func sortedFailures(byKey map[string]Failure) []Failure {
	return slices.SortedFunc(maps.Values(byKey), func(a, b Failure) int { return strings.Compare(a.Host+" "+a.Key, b.Host+" "+b.Key) })
}

type (
	// Count has the requests for one host.
	Count = requests.Count
	// Counts has the requests by host.
	Counts = requests.Counts
)
