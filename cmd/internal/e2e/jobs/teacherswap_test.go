package jobs

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/cmd"
	"focus/internal/testkit/slowtest"
	"focus/internal/testkit/testproxy"
)

func TestNoRowHasTheScoresOfASwappedTeacher(t *testing.T) {
	slowtest.Mark(t)
	first := newFakeTeacher(t, 1)
	second := newFakeTeacher(t, 2)
	proxies := map[*fakeTeacher]http.Handler{first: testproxy.To(t, first.url), second: testproxy.To(t, second.url)}
	var behind atomic.Pointer[fakeTeacher]
	behind.Store(first)
	front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		proxies[behind.Load()].ServeHTTP(w, r)
	}))
	t.Cleanup(front.Close)
	first.next(func(answered int) bool {
		if answered == 2 {
			behind.Store(second)
		}
		return false
	})
	dir := newDir(t)
	args := []string{taughtJob(t, first.section("connections: 1")), "--out", dir, "--set", "teacher.url=" + front.URL, "--set", "run.concurrency=1"}
	code, _, errs := focus(t, append([]string{"run"}, args...)...)
	require.Equal(t, cmd.ExitGaveUp, code, errs)
	assert.Contains(t, errs, "no longer the teacher of the start")

	first.next(nil)
	behind.Store(first)
	ran(t, append(args, "--resume")...)
	rows := samplesIn(t, dir)
	require.Len(t, rows, 6)
	for _, s := range rows {
		require.Equal(t, first.scores(t, s.TokenIDs[:s.PromptLen], s), teacherLogprobs(s))
	}
}

func TestWarningsOfATeachersFormat(t *testing.T) {
	slowtest.Mark(t)
	const (
		end      = "its end token is <|endoftext|>, and the policy's is <|im_end|>"
		template = "its chat template writes"
		chatML   = "{% for m in messages %}<|im_start|>{{ m.role }}:{{ m.content }}<|im_end|>{% endfor %}<|im_start|>assistant:"
	)
	for _, c := range []struct {
		name string
		// files replace those of the policy's folder.
		files         map[string]string
		end, template bool
	}{
		{name: "the same"},
		{name: "another template", files: map[string]string{"chat_template.jinja": chatML}, template: true},
		{name: "a template with another end", files: map[string]string{"chat_template.jinja": strings.ReplaceAll(chatML, "<|im_end|>", "<|endoftext|>")}, end: true, template: true},
		{name: "a base model with the same template", files: map[string]string{"tokenizer_config.json": `{"eos_token": "<|endoftext|>"}`, "generation_config.json": "{}"}, end: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			folder := t.TempDir()
			require.NoError(t, os.CopyFS(folder, os.DirFS(modelDir)))
			for name, text := range c.files {
				require.NoError(t, os.WriteFile(filepath.Join(folder, name), []byte(text), 0o600))
			}
			code, _, errs := focus(t, "run", taughtJob(t, "{kind: tinylm, model: "+folder+"}"), "--out", newDir(t), "--set", "tasks.count=1")
			require.Equal(t, map[bool]int{false: cmd.ExitDone, true: cmd.ExitRefused}[c.end], code, errs)
			assert.Equal(t, c.end, strings.Contains(errs, end), errs)
			assert.Equal(t, c.template, strings.Contains(errs, template), errs)
		})
	}
}
