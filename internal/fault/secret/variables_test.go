package secret

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestVariablesOfAProgram(t *testing.T) {
	for _, c := range []struct{ name, variable, printed, want string }{
		{"a short token", "SERVICE_TOKEN=k9x", "token 'k9x' was refused", "token '***' was refused"},
		{"a PIN", "DB_PASSWORD=4711", "login 4711 at port 14711, 47110", "login *** at port 14711, 47110"},
		{"a word", "DB_PASS=test", "pytest: test, tests", "pytest: ***, tests"},
		{"after an escape", "API_KEY=k9x", `b'key:\nk9x' ?q=key%3Dk9x`, `b'key:\n***' ?q=key%3D***`},
		{"as a URL has it", "API_KEY=a+b", "?k=a%2Bb", "?k=***"},
		{"twice in a row", "API_KEY=ab", "ab,ab abab", "***,*** abab"},
		{"a longer one, also within a word", "SERVICE_KEY=hunter2x", "xhunter2x", "x***"},
		{"under a name that says nothing", "SEARCH=hunter2x", "got hunter2x", "got ***"},
		{"the password of an address", "DATABASE=pg://me:pw1@db/x", "wrong: pw1 for db", "wrong: *** for db"},
		{"a switch", "DEBUG=1", "line 1", "line 1"},
		{"a folder", "DATA=/srv/data", "no /srv/data/a", "no /srv/data/a"},
		{"an address", "SEARCH=http://search:80", "http://search:80 is down", "http://search:80 is down"},
		{"a token of the model", "EOS_TOKEN=</s>", "got </s>", "got </s>"},
		{"an empty secret", "API_KEY=", "a b", "a b"},
	} {
		t.Run(c.name, func(t *testing.T) {
			assert.Equal(t, c.want, OfVariables([]string{c.variable}).Hide(c.printed))
		})
	}
}

func TestTheNamesOfVariablesAreNoSecrets(t *testing.T) {
	const job = `{"mix":[{"player":{"variables":["HF_TOKEN","REGION_NAME"]}}],"player":{"variables":["API_KEY","DATA_FOLDER"]}}`
	stored, found := Redact([]byte(job))
	assert.Equal(t, job, string(stored))
	assert.Zero(t, found)
}
