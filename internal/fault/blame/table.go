package blame

import (
	"net/http"
	"slices"

	"focus/internal/text/lazyregexp"
)

// StatusOverloaded is what Anthropic's API sends instead of 503.
const StatusOverloaded = 529

// verdicts has a column for each path that an error can take.
type verdicts struct {
	// server is for a server that focus itself calls. focus can wait for it.
	server Verdict
	// service is for a service that the job's code calls, such as the database of a tool.
	service Verdict
	// chosen is for an address that the model has chosen, and for an error that its own code has raised.
	chosen Verdict
}

// rule is a row of the [table]. One of its signs is enough.
type rule struct {
	verdicts
	// lacks is what the job must get, if a verdict is Job.
	lacks Lack
	// ofModelAPI limits the row to the errors of the SDK of a model's API.
	ofModelAPI bool
	// weak says that the model often causes such an error too. A tool that turns it into a ValueError means it for the
	// model, and an address in the model's arguments is its choice, wherever it has read it.
	weak bool

	statuses []int
	errnos   []string
	// types matches a class or one of its bases. A traceback names no base, so common subclasses are here too.
	types *lazyregexp.Regexp
	// words matches a message. Many servers send only that, without the type of the exception.
	words *lazyregexp.Regexp
	// also matches what the other signs cannot describe.
	also func(Evidence) bool
}

const services = `\b(host|service|server|backend|upstream|api|database|db|sandbox|retriever|judge)`

// table decides who caused an error. The first row that matches counts, and [otherwise] if none does.
var table = []rule{
	{
		// The model's code has ended before it has read its input. To Python, that is a ConnectionError too.
		verdicts: verdicts{Infrastructure, Policy, Policy},
		also:     func(e Evidence) bool { return e.is(brokenPipe) && !e.InNetwork },
	},
	{
		// The limit of open files applies to one process, so no other rollout can have used it up.
		verdicts: verdicts{Infrastructure, Outage, Policy},
		also:     func(e Evidence) bool { return e.ownProcess && e.Errno == "EMFILE" },
	},
	{
		// The job's machine is short of something, or cannot reach any address. No reply could have avoided that.
		verdicts: verdicts{Infrastructure, Outage, Outage},
		errnos:   []string{"ENOSPC", "EDQUOT", "EMFILE", "ENFILE", "ENETDOWN", "ENETUNREACH", "EAI_AGAIN"},
		types:    lazyregexp.New(`^torch\.[\w.]*OutOfMemoryError$|^(requests|urllib3|httpx2?|httpcore2?)\.[\w.]*ProxyError$`),
		words: lazyregexp.New(`(?i)no space left on device|disk quota exceeded|database or disk is full|too many open files|` +
			`network is unreachable|failure in name resolution|\bEAI_AGAIN\b`),
	},
	{
		// Rollouts share a process. The openai SDK fails in one of them while another imports httpx, and works a moment later.
		verdicts: verdicts{Infrastructure, Outage, Outage},
		also:     func(e Evidence) bool { return e.ImportRace },
	},
	{
		// The key of such an API is the job's, and all requests have the same. This row is before the rate limit,
		// because OpenAI reports an empty account with 429.
		verdicts:   verdicts{Job, Job, Policy},
		lacks:      Key,
		ofModelAPI: true,
		statuses:   []int{http.StatusUnauthorized, http.StatusPaymentRequired},
		words:      noCredit,
	},
	{
		// All rollouts together have sent too many requests, so it does not matter who chose the address.
		verdicts: verdicts{Gone, Outage, Outage},
		statuses: []int{http.StatusTooManyRequests},
		types:    lazyregexp.New(`RateLimitError$`),
		words:    lazyregexp.New(`(?i)too many requests|RateLimitError|rate limited by upstream`),
	},
	{
		// Nothing listens, or the service is overloaded or restarts. The same request can work later.
		verdicts: verdicts{Gone, Outage, Policy},
		statuses: []int{http.StatusBadGateway, http.StatusServiceUnavailable, StatusOverloaded},
		errnos:   []string{"ECONNREFUSED", "EHOSTDOWN", "EHOSTUNREACH", "ENOTFOUND"},
		types: lazyregexp.New(`^(` + goDial + `|socket\.gaierror|redis\.[\w.]*BusyLoadingError|pymongo\.errors\.ServerSelectionTimeoutError|` +
			`(psycopg2?\.errors|asyncpg\.exceptions)\.((Admin|Crash)Shutdown|CannotConnectNow|TooManyConnections)(Error)?)$|` +
			`Connect(ion|or)?(Refused|Timeout)?Error$|Connect(ion)?Timeout$|ClientConnector\w+$`),
		words: lazyregexp.New(`(?i)connect(ion|or)? ?(refused|error|timeout|timed out|call failed)|connection attempts failed|` +
			`(cannot|can't|could not|failed to|unable to) (connect to|reach) (the )?(\w+ )?` + services + `|` +
			`max retries exceeded with url|ClientConnector\w+|fetch failed|\bE(CONNREFUSED|HOSTUNREACH|NOTFOUND)\b|` +
			`name or service not known|nodename nor servname|no such host|no route to host|bad gateway|calling an inner server|` +
			services + ` (is )?(temporarily )?(down|offline|unavailable|unreachable|not reachable|refused)\b|` +
			`connection to server (at|on socket) .* failed|the database system is |terminating connection due to (admin|unexpected)|too many clients already|` +
			`Timeout: [\d.]+s, Topology Description|redis is loading the dataset|StatusCode\.UNAVAILABLE`),
	},
	{
		// The connection broke, or no answer came. This request alone can be the cause, so focus does not wait for
		// its own server. A bare "timed out" is left out, because sandboxes say it of the model's endless loop.
		// "Connection is closed" is what all later rollouts get, if a tool keeps one connection.
		verdicts: verdicts{Infrastructure, Outage, Policy},
		statuses: []int{http.StatusGatewayTimeout},
		errnos:   []string{"ECONNRESET", "ETIMEDOUT"},
		types: lazyregexp.New(`^(` + goNetwork + `|UND_ERR_(SOCKET|\w+_TIMEOUT)|http\.client\.IncompleteRead|` +
			`(httpx2?|httpcore2?)\.((Read|Write|Close|Network)Error|TimeoutException)|` +
			`(requests|urllib3)\.exceptions\.(Timeout|(Protocol|ChunkedEncoding|Retry|Timeout|ReadTimeout|SSL)Error)|` +
			`aiohttp\.[\w.]*(ClientOS|ClientPayload|Timeout)Error|redis\.[\w.]*TimeoutError|` +
			`pymongo\.errors\.(ConnectionFailure|AutoReconnect|NetworkTimeout|NotPrimaryError)|asyncpg\.exceptions\.ConnectionDoesNotExistError)$|` +
			`Connection(Reset|Aborted)Error$|(Server|Remote)Disconnected(Error)?$|RemoteProtocolError$|APITimeoutError$|\b(Read|Write|Pool)Timeout(Error)?$`),
		words: lazyregexp.New(`(?i)connection ?(reset|aborted)|\bECONNRESET\b|socket hang up|(server|remote) ?disconnected|RemoteProtocolError|` +
			`(remote end|peer|server) closed (the )?connection|connection closed by server|lost connection to \w+ server|server has gone away|` +
			`\bconnection (is (closed|lost)|already closed)|SSL (connection has been closed|SYSCALL error)|` +
			`IncompleteRead|response payload is not completed|gateway time-?out|i/o timeout|APITimeoutError|\b(Read|Write|Pool)Timeout\b|` +
			`\b(read|request|request to \S+) timed out|urlopen error timed out|timeout (on reading data from socket|reading from)|` +
			`^Error (executing|calling) tool \S+: timed out$|StatusCode\.DEADLINE_EXCEEDED`),
		// Outside the network, the model's code causes a timeout with an endless loop.
		also: func(e Evidence) bool { return e.InNetwork && (e.is(timeout) || e.is(brokenPipe)) },
	},
	{
		// The API of a model takes any text, so no reply can break it.
		verdicts:   verdicts{Infrastructure, Outage, Policy},
		ofModelAPI: true,
		types:      lazyregexp.New(`\.InternalServerError$`),
		also: func(e Evidence) bool {
			return e.Status >= http.StatusInternalServerError || e.Status < http.StatusBadRequest && brokenStream.MatchString(e.Text)
		},
	},
	{
		// All requests of focus have the same key. That of a tool can have expired. A [Ledger] finds out whether the
		// model has given a wrong password instead.
		verdicts: verdicts{Job, Outage, Policy},
		weak:     true,
		statuses: []int{http.StatusUnauthorized},
	},
	{
		// The model can ask a tool for something that it may not have.
		verdicts: verdicts{Job, Policy, Policy},
		statuses: []int{http.StatusForbidden},
	},
	{
		// The service is broken, or it crashes on this request alone. A [Ledger] tells the two apart.
		verdicts: verdicts{Infrastructure, Outage, Policy},
		weak:     true,
		also:     func(e Evidence) bool { return e.Status >= http.StatusInternalServerError },
	},
	{
		verdicts: verdicts{Infrastructure, Policy, Policy},
		statuses: []int{http.StatusRequestTimeout},
	},
	{
		// If a reward misses sympy, no rollout can be scored. If the model's code imports it, that is a wrong answer.
		verdicts: verdicts{Job, Job, Policy},
		lacks:    Package,
		also:     func(e Evidence) bool { return e.MissingPackage },
	},
	{
		verdicts: verdicts{Job, Job, Policy},
		lacks:    Program,
		also:     func(e Evidence) bool { return e.MissingProgram != "" },
	},
	{
		// If a tool lacks `import math`, each right call of it would be trained as a mistake.
		verdicts: verdicts{Job, Job, Policy},
		lacks:    Name,
		weak:     true,
		also:     func(e Evidence) bool { return e.MissingName },
	},
}

// otherwise is for any other error. A server has rejected the request, for example with 400, and would do so again.
// In the job's code, a reply can be the cause, as in "no train connection to Rome".
var otherwise = rule{verdicts: verdicts{Refused, Policy, Policy}}

var (
	noCredit   = lazyregexp.New(`insufficient_quota|credit balance`)
	timeout    = lazyregexp.New(`^(TimeoutError|socket\.timeout)$`)
	brokenPipe = lazyregexp.New(`^BrokenPipeError$`)
	valueError = lazyregexp.New(`^ValueError$`)
	// brokenStream matches an error event in an answer that has begun with status 200.
	brokenStream = lazyregexp.New(`(?i)overloaded|\b(api|server|rate_limit)_error\b|server had an error`)
	// modelAPITypes and modelAPIWords match the errors of the SDKs of OpenAI, of Anthropic, and of those that copy them.
	modelAPITypes = lazyregexp.New(`^(openai|anthropic|litellm)\.`)
	modelAPIWords = lazyregexp.New(`\bError code: \d{3} - |\b\d{3} .* \(path: /v1/|\boverloaded_error\b|The server had an error`)
	// reportingTypes matches the classes whose message comes from the system or a driver. Any other message can be a
	// text of the model: ValueError("cannot parse: connection refused") is no outage.
	reportingTypes = lazyregexp.New(`^(OSError|socket\.gaierror|urllib\.error\.URLError|[\w.]+\.(Operational|Interface)Error|grpc\.[\w.]+|(httpx2?|httpcore2?)\.ConnectError)$`)
)

// ruleFor returns the row that decides. Words that the model has written prove nothing: it could otherwise avoid a
// bad reward by asking for the city "connection refused", and getting "no such city: connection refused".
func ruleFor(e Evidence, m Model) rule {
	ofModelAPI := e.isOfModelAPI(m)
	for _, r := range table {
		if r.ofModelAPI && !ofModelAPI {
			continue
		}
		text := e.reported()
		if r.ofModelAPI {
			text = e.Text // it is the API's own
		}
		switch {
		case slices.Contains(r.statuses, e.Status), slices.Contains(r.errnos, e.Errno):
			return r
		case r.types != nil && e.is(r.types):
			return r
		case r.words != nil && m.hasNotWritten(r.words, text):
			return r
		case r.also != nil && r.also(e):
			return r
		}
	}
	return otherwise
}
