package blame

import (
	"cmp"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func crashOf(stderr string) Crash {
	ofJob := func(file string) bool { return strings.HasPrefix(file, "/job/") }
	return Crash{Stderr: stderr, Code: 1, OfJob: ofJob, Begins: ofJob, Source: func(string) string { return `'no-such-package', "no-such-prover"` }}
}

// The files are what Node.js 20.20 has printed.
func TestTheFinalErrorOfNode(t *testing.T) {
	for _, c := range []struct {
		name, file, said, folder, after string
		want                            Verdict
	}{
		{name: "a refused connection", file: "fetch", want: Outage},
		{name: "console.error", file: "caught", want: Outage},
		{name: "an outage and another end", file: "caught", after: "no answer\n", want: Policy},
		{name: "require", file: "require", want: Job},
		{name: "import", file: "import", want: Job},
		{name: "require in a file of the model", file: "require", folder: "/work/", want: Policy},
		{name: "import in a file of the model", file: "import", folder: "/work/", want: Policy},
		{name: "require in eval", file: "eval", want: Policy},
		{name: "a missing program", file: "spawn", want: Job},
		{name: "a program of the model", file: "spawn", said: "run no-such-prover", want: Policy},
		{name: "a key that the API of a model rejects", file: "openai401", want: Job},
		{name: "status 500 from the API of a model", file: "anthropic500", want: Outage},
		{name: "a message with the words of an outage", file: "quote", want: Policy},
	} {
		t.Run(c.name, func(t *testing.T) {
			text, err := os.ReadFile(filepath.Join("testdata", "node20", c.file+".txt"))
			require.NoError(t, err)
			crash := crashOf(strings.ReplaceAll(string(text), "/job/", cmp.Or(c.folder, "/job/")) + c.after)
			assert.Equal(t, c.want, crash.Find(Outages{}, Model{Said: c.said}).Verdict)
		})
	}
}

// Package program compares whole tracebacks with the verdicts of the Python worker.
func TestTheErrorsOfPythonClients(t *testing.T) {
	for _, c := range []struct {
		line string
		want Verdict
	}{
		{"requests.exceptions.ConnectionError: HTTPConnectionPool(host='127.0.0.1', port=1)", Outage},
		{"requests.exceptions.HTTPError: 503 Server Error: Service Unavailable for url: /", Outage},
		{"requests.exceptions.HTTPError: 404 Client Error: Not Found for url: /503", Policy},
		{"httpx.ConnectError: [Errno 111] Connection refused", Outage},
		{"httpx.HTTPStatusError: Server error '503 Service Unavailable' for url '/'\nFor more information check", Outage},
		{"openai.APIConnectionError: Connection error.", Outage},
		{"openai.InternalServerError: Error code: 503", Outage},
		{"openai.BadRequestError: Error code: 400 - connection refused", Policy},
		{"aiohttp.client_exceptions.ClientResponseError: 503, message='Service Unavailable', url='/'", Outage},
		{"ValueError: 503 Server Error", Policy},
		{"agent.errors.BadAnswer: 503 Apples", Policy},
	} {
		t.Run(c.line, func(t *testing.T) {
			crash := crashOf("Traceback (most recent call last):\n  File \"/job/agent.py\", line 1, in <module>\n    search()\n" + c.line)
			assert.Equal(t, c.want, crash.Find(Outages{}, Model{}).Verdict)
		})
	}
}

func FuzzCrash(f *testing.F) {
	f.Add("Traceback (most recent call last):\nImportError: x\n\nDuring handling of the above exception\n\nValueError")
	f.Add("Node.js v20")
	f.Add("")
	f.Fuzz(func(t *testing.T, stderr string) {
		wrote := Model{Said: colours.ReplaceAllString(stderr, "")}
		assert.Equal(t, Policy, crashOf(stderr).Find(Outages{}, wrote).Verdict, "the policy has written all of it")
	})
}
