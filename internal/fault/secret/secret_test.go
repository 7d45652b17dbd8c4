package secret

import (
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestRedactFindsSecrets(t *testing.T) {
	for _, job := range []string{
		`{"policy":{"url":"http://me:hunter2@a:1/v1"}}`,
		`{"policy":{"url":["http://a:1","https://hunter2@b"]}}`,
		`{"url":"http://a/x?n=1&key=hunter2&m=2"}`,
		`{"args":{"db":"redis://:hunter2@a"}}`,
		`{"args":{"db":"host=a password=hunter2 user=me"}}`,
		`{"mix":[{"reward":[{"args":{"judge":{"openaiApiKey":"hunter2"}}}]}]}`,
		`{"args":{"api_keys":{"first":"hunter2"}}}`,
		`{"args":{"serper_key":"hunter2","token":"hunter2","auth":["me","hunter2"]}}`,
		`{"headers":{"X-Api-Key":"hunter2"}}`,
		`{"headers":[["Authorization","hunter2"]]}`,
		`{"command":["judge","--token","hunter2"]}`,
		`{"command":["env","HF_TOKEN=hunter2","judge","--api-key=hunter2"]}`,
		`{"command":["curl","-H","Authorization: Bearer hunter2"]}`,
		`{"command":["curl","-u","me:hunter2"]}`,
		`{"command":["sh","-c","judge -v --password 'hunter2' | cat"]}`,
		`{"command":["judge","{\"api_key\": \"hunter2\"}"]}`,
	} {
		t.Run(job, func(t *testing.T) {
			out, found := Redact([]byte(job))
			require.NotContains(t, string(out), "hunter2")
			require.Equal(t, "bad key ***.", Of(With(t.Context(), found.Values...)).Hide("bad key hunter2."), job)
			_, again := Redact(out)
			require.Empty(t, again.Keys)
		})
	}
	out, found := Redact([]byte(`{"seed":9007199254740993,"url":["http://me:a/b@c@host:1/v1?n=1"]}`))
	require.Equal(t, `{"seed":9007199254740993,"url":["http://***@host:1/v1?n=1"]}`, string(out))
	require.Equal(t, []string{"url[0]"}, found.Keys)
}

func TestRedactKeepsOtherJobs(t *testing.T) {
	job := `{"args": {"answer_key": "answerKey", "key": "ground_truth", "eos_token": "<|im_end|>", "secret": 42, "max_tokens": 5},
		"policy": {"api_key_env": "OPENAI_API_KEY", "tokens": "hf-exact", "url": "http://a:1/@me"},
		"tasks": {"path": "hf://datasets/a/b@main", "system": "The password: swordfish"}, "command": ["python", "-u", "a.py", "--no-auth", "--verbose"]}`
	out, _ := Redact([]byte(job))
	require.Equal(t, job, string(out))
}

func TestScrub(t *testing.T) {
	for _, c := range []struct{ text, want string }{
		{`Post "http://me:pw@a/x?sig=abc": refused`, `Post "http://***@a/x?sig=***": refused`},
		{`no kind "j --token hunter2"; write [j, --token, hunter2]`, `no kind "j --token ***"; write [j, --token, ***]`},
		{`policy.api_key: unknown key; write it as api_key_env`, `policy.api_key: unknown key; write it as api_key_env`},
		{`score.py:2: KeyError: 'answer'; missing key: ground_truth`, `score.py:2: KeyError: 'answer'; missing key: ground_truth`},
	} {
		t.Run(c.text, func(t *testing.T) { require.Equal(t, c.want, new(Set).Scrub(c.text)) })
	}
}

func TestLogHidesASecretInTwoWrites(t *testing.T) {
	const text = "a hunter2 and a hunt"
	for at := range len(text) {
		var b strings.Builder
		w := Of(With(t.Context(), "hunter2")).Log(struct {
			io.Writer
			io.Closer
		}{&b, io.NopCloser(nil)})
		for _, part := range []string{text[:at], text[at:]} {
			_, err := io.WriteString(w, part)
			require.NoError(t, err)
		}
		require.NoError(t, w.Close())
		require.Equal(t, "a *** and a hunt", b.String())
	}
}

func TestOfEnviron(t *testing.T) {
	const long = "0123456789abcdef0123"
	for _, c := range []struct {
		name, value string
		secret      bool
	}{
		{"JUDGE_API_KEY", "hunter2", true},
		{"SEARCH_KEY", "a" + long, true},
		{"RUN_KEY", "exp-12", false},
		{"PGPASSWORD", "postgres", false},
		{"COMMIT", "b" + long, false},
		{"FOCUS_VIEW_KEY", "c" + long, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Setenv(c.name, c.value)
			require.Equal(t, c.secret, slices.Contains(OfEnviron(), c.value))
		})
	}
}

func TestOtherValuesStayInErrors(t *testing.T) {
	t.Setenv("NOTES", "/data/notes")
	t.Setenv("SEARCH", "http://me:hunter2@search")
	t.Setenv("ADMIN", "hunter3")
	_, found := Redact([]byte(`{"admin_key_env":"ADMIN","env":{"args":{"secret":"elephant","folder_env":"NOTES","url_env":"SEARCH"}}}`))
	require.Equal(t, "no elephant in /data/notes or http://me:***@search with ***",
		Of(With(t.Context(), found.Values...)).Hide("no elephant in /data/notes or http://me:hunter2@search with hunter3"))
}
