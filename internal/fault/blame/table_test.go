package blame

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/rollout"
)

func TestWhoChoseTheAddress(t *testing.T) {
	const url = "http://example.test:81/page"
	byJob := []Owner{OfJob, OfLibrary}
	byModel := []Owner{OfJob, OfModel, OfLibrary}
	refused := func(stack []Owner, url string) []Evidence {
		return []Evidence{{Types: []string{"httpx.ConnectError"}, URL: url, Stack: stack}, {Types: []string{"ConnectionRefusedError"}, Stack: []Owner{OfLibrary}}}
	}
	fetch := func(arguments string) Model { return Model{Said: arguments, Arguments: [][]byte{[]byte(arguments)}} }
	fetches := fetch(`{"url": "` + url + `"}`)
	told := fetches
	told.Given = "The shop is at http://example.test:81."
	after := func(earlier ...rollout.Message) Model {
		m := fetches
		m.Earlier = earlier
		return m
	}
	firstTry := rollout.Message{Role: rollout.RoleAssistant, ToolCalls: []rollout.ToolCall{{Arguments: fetches.Arguments[0]}}}
	inModel := []Owner{OfJob, OfModel}
	for _, c := range []struct {
		name  string
		chain []Evidence
		model Model
		want  Verdict
	}{
		{"an argument is the address", refused(byJob, url), fetches, Policy},
		{"it is one of a list", refused(byJob, url), fetch(`{"urls": ["http://a.test", "` + url + `"]}`), Policy},
		{"the prompt has given it", refused(byJob, url), told, Outage},
		{"a search has given it", refused(byJob, url), after(rollout.Assistant("search"), rollout.User("See "+url), firstTry), Outage},
		{"a text has given its host", refused(byJob, url), after(rollout.User("The shop is at Example.test: go there.")), Outage},
		{"a text has given another port", refused(byJob, url), after(rollout.User("The shop is at example.test:82.")), Policy},
		{"only the error of the first try has it", refused(byJob, url), after(firstTry, rollout.User("cannot reach "+url)), Policy},
		{"an argument only has it", refused(byJob, url), fetch(`{"code": "get('` + url + `')"}`), Outage},
		{"another port is down", refused(byJob, "http://example.test:82/"), fetches, Outage},
		{"a service fetches it for the tool", refused(byJob, "http://reader.test/"+url), fetches, Outage},
		{"the error names no address", refused(byJob, ""), fetches, Outage},
		{"only the tool's own message names it", append([]Evidence{{Types: []string{"ValueError"}, Text: url}}, refused(byJob, "")...), fetches, Outage},
		{"the message of requests names it", []Evidence{{Types: []string{"requests.exceptions.ConnectionError"}, Text: "HTTPSConnectionPool(host='a.test', port=443): Max retries"}}, fetch(`{"url": "https://a.test/"}`), Policy},
		{"the site is overloaded", []Evidence{{Status: 503, URL: url}}, fetches, Policy},
		{"the job's service rejects its key", []Evidence{{Status: 401, URL: url}}, Model{}, Outage},
		{"the job's service is broken", []Evidence{{Status: 500, URL: url}}, Model{}, Outage},
		{"the job's service forbids it", []Evidence{{Status: 403, URL: url}}, Model{}, Policy},
		{"a link from a search wants a password", []Evidence{{Status: 401, URL: url}}, after(rollout.User("See " + url)), Policy},
		{"the tool means a status for the model", []Evidence{{Types: []string{"ValueError"}}, {Status: 401}}, Model{}, Policy},
		{"the tool lacks a name", []Evidence{{Types: []string{"NameError"}, MissingName: true}}, fetches, Job},
		{"the site limits the rate", []Evidence{{Status: 429, URL: url}}, fetches, Outage},
		{"no name can be resolved", []Evidence{{Types: []string{"httpx.ConnectError"}, URL: url, Text: "[Errno -3] Temporary failure in name resolution"}}, fetches, Outage},
		{"the proxy is down", []Evidence{{Types: []string{"httpx.ProxyError"}, URL: url}}, fetches, Outage},
		{"the model's code raises it", []Evidence{{Types: []string{"ConnectionError"}, Stack: []Owner{OfJob, OfModel}}}, Model{}, Policy},
		{"its code calls a driver in C", []Evidence{{Types: []string{"psycopg2.OperationalError"}, Text: "Connection refused", Stack: []Owner{OfJob, OfModel}}}, Model{}, Outage},
		{"its code fetches an address", refused(byModel, url), Model{Said: "get('" + url + "')"}, Policy},
		{"its code fetches another", refused(byModel, "http://search.test/"), Model{Said: "search('" + url + "')"}, Outage},
		{"its code names the only address", refused(byModel, ""), Model{Said: "connect(('example.test', 81))"}, Policy},
		{"its code uses that of the prompt", refused(byModel, ""), told, Outage},
		{"its code uses a client of the job", refused(byModel, ""), Model{Said: "db.query('a')"}, Outage},
		{"its code calls a function of the job", refused([]Owner{OfJob, OfModel, OfJob, OfLibrary}, ""), Model{Said: "search('" + url + "')"}, Outage},
		{"its code has a wrong key", []Evidence{{Types: []string{"openai.AuthenticationError"}, Status: 401, URL: url, Stack: byModel}}, Model{Said: url}, Policy},
		{"its code has a wrong key, or the job has", []Evidence{{Types: []string{"openai.AuthenticationError"}, Status: 401, Stack: byModel}}, Model{}, Outage},
		{"its code has a class of its own", []Evidence{{Types: []string{"RateLimitError"}, Stack: inModel}}, Model{}, Policy},
		{"its code raises a class of a library", []Evidence{{Types: []string{"requests.exceptions.ConnectionError"}, Stack: inModel, Raised: true}}, Model{}, Policy},
		{"its code wraps an outage", append([]Evidence{{Types: []string{"ValueError"}, Stack: inModel}}, refused(byModel, "")...), Model{}, Outage},
		{"its code opens too many files in its own process", []Evidence{{Types: []string{"OSError"}, Errno: "EMFILE", Stack: inModel, ownProcess: true}}, Model{}, Policy},
		{"the files of a shared worker are used up", []Evidence{{Types: []string{"OSError"}, Errno: "EMFILE", Stack: inModel}}, Model{}, Outage},
		{"its code meets a full disk", []Evidence{{Types: []string{"OSError"}, Errno: "ENOSPC", Stack: []Owner{OfJob, OfModel}}}, Model{}, Outage},
	} {
		t.Run(c.name, func(t *testing.T) { assert.Equal(t, c.want, Outages{}.Find(c.chain, c.model).Verdict) })
	}
}

func TestTheListsOfAJob(t *testing.T) {
	const down = "shop.errors.Closed: come back later"
	const refused = "requests.exceptions.ConnectionError: Connection refused"
	for _, c := range []struct {
		name, line string
		outages    Outages
		want       Verdict
	}{
		{"none", down, Outages{}, Policy},
		{"a type", down, Outages{Add: []string{"shop.errors.Closed"}}, Outage},
		{"a type as its package offers it", down, Outages{Add: []string{"shop.Closed"}}, Outage},
		{"a type without a module", down, Outages{Add: []string{"Closed"}}, Outage},
		{"a type of another package", down, Outages{Add: []string{"bank.Closed"}}, Policy},
		{"a part of a name", down, Outages{Add: []string{"Close", "losed"}}, Policy},
		{"a text", down, Outages{AddText: "back (soon|later)"}, Outage},
		{"a removed type", refused, Outages{Remove: []string{"requests.ConnectionError"}}, Policy},
		{"a removed text", refused, Outages{RemoveText: "refused"}, Policy},
		{"remove comes first", down, Outages{Add: []string{"Closed"}, RemoveText: "later"}, Policy},
		{"the lists of a kind are added", down, Outages{AddText: "(?i)NEVER"}.With(Outages{AddText: "later"}), Outage},
		{"a flag stays in its pattern", down, Outages{AddText: "(?i)NEVER"}.With(Outages{AddText: "LATER"}), Policy},
	} {
		t.Run(c.name, func(t *testing.T) {
			crash := crashOf("Traceback (most recent call last):\n  File \"/job/agent.py\", line 1, in <module>\n    search()\n" + c.line)
			assert.Equal(t, c.want, crash.Find(c.outages, Model{}).Verdict, "in a traceback")
			var ofServer Outages
			ofServer.AddText, ofServer.RemoveText = c.outages.Patterns("", "")
			assert.Equal(t, c.want, ofServer.OfText(c.line, Model{}), "in a text")
		})
	}
	found := crashOf("panic: index is loading").Find(Outages{AddText: "is loading"}, Model{})
	assert.Equal(t, Finding{Verdict: Outage, Error: "panic: index is loading", Listed: true}, found, "a program in any language")
}

func TestInvalidLists(t *testing.T) {
	require.NoError(t, Outages{Add: []string{"a.b.C", "Ünd_1"}, RemoveText: "a|b"}.Validate())
	require.ErrorContains(t, Outages{AddText: "quota|"}.Validate(), "every error")
	err := Outages{Add: []string{"index is loading"}, Remove: []string{""}, AddText: "(", RemoveText: "["}.Validate()
	for _, words := range []string{`add: "index is loading" is not the name of a type`, `remove: ""`, "add_text: error", "remove_text: error"} {
		assert.ErrorContains(t, err, words)
	}
}
