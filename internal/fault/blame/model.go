package blame

import (
	"cmp"
	"net"
	"regexp"
	"slices"
	"strings"

	"github.com/tidwall/gjson"

	"focus/internal/text/lazyregexp"
	"focus/rollout"
)

// Model is what the model has written and read before an error. With the zero value, it has chosen nothing.
type Model struct {
	// Said is what it has written.
	Said string
	// Arguments are the arguments of the tool calls that were running, each as JSON.
	Arguments [][]byte
	// Given is what the job has told it: see [Given].
	Given string
	// Earlier has its replies and what it has read between them, in the order of time.
	Earlier []rollout.Message
}

// Given returns the text of a prompt and of its tools. An address in it is the job's, even if the model repeats it.
func Given(messages []rollout.Message, tools []rollout.ToolSchema) string {
	var texts []string
	for _, m := range messages {
		texts = append(texts, m.Content)
	}
	for _, t := range tools {
		texts = append(texts, t.Description, string(t.Parameters))
	}
	return strings.Join(texts, "\n")
}

// hasNotWritten reports whether the pattern matches a part of the text that is not from the model.
func (m Model) hasNotWritten(pattern *lazyregexp.Regexp, text string) bool {
	return text != "" && slices.ContainsFunc(pattern.FindAllString(text, -1), func(words string) bool { return !m.wrote(words) })
}

func (m Model) wrote(words string) bool {
	return strings.Contains(strings.ToLower(m.Said), strings.ToLower(words))
}

// installed matches a program that is installed. Another path, such as ./a.out, can be missing because the
// model's code does not compile.
var installed = lazyregexp.New(`^([^/]+|/(.+/)?bin/[^/]+)$`)

// leavesToJob reports whether the model cannot have chosen a missing program. If a tool misses "lean", no rollout
// can work. If the model has typed "sl -l", it could otherwise stop the job whenever it likes.
func (m Model) leavesToJob(program string) bool {
	return installed.MatchString(program) && !hasWord(m.Said, program)
}

func hasWord(text, word string) bool {
	return regexp.MustCompile(`(^|\W)` + regexp.QuoteMeta(word) + `($|\W)`).MatchString(text)
}

// choice is what an error shows of who chose its address. A cause that shows nothing keeps the choice of the error
// around it.
type choice struct {
	addresses []string
	// caller owns the innermost code that is no library, and raised says that this code itself raised the error.
	caller Owner
	raised bool
}

func (c *choice) noteAddresses(e Evidence) {
	firstLine, _, _ := strings.Cut(e.Text, "\n")
	if named := addressesIn(cmp.Or(e.URL, firstLine)); len(named) > 0 {
		c.addresses = named
	}
}

func (c *choice) noteCaller(e Evidence) {
	for i, owner := range slices.Backward(e.Stack) {
		if owner != OfLibrary {
			c.caller = owner
			// A driver that is written in C has no frame. Its errors are known by their module.
			c.raised = i == len(e.Stack)-1 && !strings.Contains(e.Types[0], ".")
			return
		}
	}
}

// chose reports whether it is proven that the model has chosen the address. In doubt the address is the job's: then
// a rollout gets no reward, and the job says so. The other mistake would train on an outage.
func (m Model) chose(c choice) bool {
	if c.caller != OfModel {
		// A whole argument must be the address, as in fetch(url). A program that the model sends to a sandbox
		// can have "localhost:8080" in it while the job's sandbox at that address is down.
		return m.invented(c.addresses, m.addressArguments())
	}
	if c.raised {
		return true
	}
	// The model's code can also call a client that the job has put into its variables. So it must name an address.
	said := addressesIn(m.Said)
	if len(c.addresses) == 0 {
		return m.invented(said, said)
	}
	return m.invented(c.addresses, said)
}

// named reports whether the model has given the address, even if it has read it before. A link from a search often
// answers with 401 or 500.
func (m Model) named(c choice) bool {
	return Model{Said: m.Said, Arguments: m.Arguments}.chose(c)
}

// invented reports whether the model has written all of the addresses, and the job has given it none of them.
func (m Model) invented(addresses, written []string) bool {
	ofJob := func(address string) bool {
		return !slices.Contains(written, address) || m.wasTold(address)
	}
	return len(addresses) > 0 && !slices.ContainsFunc(addresses, ofJob)
}

// wasTold reports whether the model has read an address before it wrote it, as a link in the result of a search.
// The error of its first try does not count.
func (m Model) wasTold(address string) bool {
	if mentions(m.Given, address) {
		return true
	}
	for _, message := range m.Earlier {
		if message.Role != rollout.RoleAssistant {
			if mentions(message.Content, address) {
				return true
			}
			continue
		}
		var written strings.Builder
		written.WriteString(message.Content)
		for _, call := range message.ToolCalls {
			written.WriteString(" " + string(call.Arguments))
		}
		if slices.Contains(addressesIn(written.String()), address) {
			return false
		}
	}
	return false
}

// mentions reports whether a text has an address, or its host without a port.
func mentions(text, address string) bool {
	host, _, _ := strings.Cut(address, ":")
	alone := regexp.MustCompile(`(?i)` + regexp.QuoteMeta(host) + `($|[^:]|:($|\D))`)
	return alone.MatchString(text) || slices.Contains(addressesIn(text), address)
}

// addressArguments returns the addresses of the arguments that are a URL and nothing else.
func (m Model) addressArguments() (all []string) {
	var add func(_, value gjson.Result) bool
	add = func(_, value gjson.Result) bool {
		if value.IsObject() || value.IsArray() {
			value.ForEach(add)
		} else if wholeURL.MatchString(value.Str) {
			all = append(all, addressesIn(value.Str)...)
		}
		return true
	}
	for _, arguments := range m.Arguments {
		gjson.ParseBytes(arguments).ForEach(add)
	}
	return all
}

var (
	wholeURL = lazyregexp.New(`^\w+://\S+$`)
	// address captures the host and the port of a URL, of host:port, and of a pair as Python prints it.
	address = lazyregexp.New(`://(?:[^\s/@]*@)?([\w.-]*\w)(?::(\d+))?|\b(\w[\w.-]*):(\d{2,5})\b|["']([\w.-]+)["'], (?:port[= ])?(\d{2,5})\b`)
)

// addressesIn returns each address of a text as host:port, or as the host alone if the port is 80 or 443.
func addressesIn(text string) (all []string) {
	for _, m := range address.FindAllStringSubmatch(text, -1) {
		host := strings.ToLower(m[1] + m[3] + m[5])
		port := m[2] + m[4] + m[6]
		if port != "" && port != "80" && port != "443" {
			host = net.JoinHostPort(host, port)
		}
		all = append(all, host)
	}
	return all
}
