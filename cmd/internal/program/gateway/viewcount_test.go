package gateway

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/tidwall/gjson"
)

func TestACountOfTokensIsTheLengthOfTheNextPrompt(t *testing.T) {
	const reasoned = "<think>hmm</think>It is"
	for _, c := range []struct {
		name, reply string
		next        []obj
		want        string
	}{
		{"reasoning that is not sent back", reasoned, []obj{assistant("It is"), user("on")}, turnsOf("user:go", "assistant:"+reasoned, "user:on")},
		{"ids that are not the encoding of their text", "abab", []obj{assistant("abab"), user("on")}, turnsOf("user:go", "assistant:abab", "user:on")},
		{"a prefill that continues a reply", reasoned, []obj{assistant("It is so")}, turnsOf("user:go") + reasoned + " so"},
		{"an edited reply", reasoned, []obj{assistant("No"), user("on")}, turnsOf("user:go", "assistant:No", "user:on")},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := openTemplate(t, plainTemplate, nil)
			r.request(messagesPath, c.reply, bodyWithoutTools(user("go")))
			next := bodyWithoutTools(append([]obj{user("go")}, c.next...)...)
			status, counted := post(t.Context(), r.session, messagesPath+"/count_tokens", next)
			require.Equal(t, http.StatusOK, status, counted)
			used := r.request(messagesPath, "ok", next).Get("usage.input_tokens").Int()
			require.Equal(t, c.want, r.prompt())
			require.Equal(t, used, gjson.Get(counted, "input_tokens").Int())
		})
	}
}
