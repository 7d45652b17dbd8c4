package mcp_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"

	"focus/env/mcp"
	"focus/internal/fault/blame"
)

const unsorted = `{"type":"object","properties":{"z":{"description":"x < 3 && y"},"a":{"default":2.0}}}`

// scripted returns a server that prints other text too, and answers a call with these keys.
func scripted(answer string) mcp.Config {
	return mcp.Config{Command: []string{"sh", "-c", `echo starting; echo '{"level":"info"}'
while read -r line; do
	id=${line#*'"id":'}
	case $line in
	*'"initialize"'*) keys='"result":{"protocolVersion":"2025-06-18","capabilities":{},"serverInfo":{}}' ;;
	*tools/list*) keys='"result":{"tools":[{"name":"work","inputSchema":` + unsorted + `}]}' ;;
	*tools/call*) printf working; keys=$0 ;;
	*) continue ;;
	esac
	echo "{\"jsonrpc\":\"2.0\",\"id\":${id%%,*},$keys}"
done`, answer}}
}

func TestWhatTheModelReads(t *testing.T) {
	for _, c := range []struct{ name, answer, want string }{
		{"bad arguments", `"error":{"code":-32602,"message":"z is too long"}`, "error: z is too long"},
		{"structured content", `"result":{"content":[],"structuredContent":` + unsorted + `}`, unsorted},
		{"an image and a link", `"result":{"content":[{"type":"image","mimeType":"image/png","data":""},{"type":"resource_link","uri":"notes://a"}]}`, "[image: image/png]\n[resource: notes://a]"},
	} {
		t.Run(c.name, func(t *testing.T) {
			e := open(t, scripted(c.answer))
			assert.Equal(t, unsorted, string(e.Abilities().Tools[0].Parameters))
			assert.Equal(t, c.want, step(t, e, start(t, e), call("work", `{}`)).Observations[0].Content)
		})
	}
}

func TestWhatTheModelDoesNotRead(t *testing.T) {
	const raised = `"result":{"isError":true,"content":[{"type":"text","text":"Error executing tool work%s"}]}`
	for _, c := range []struct {
		name, answer string
		want         blame.Verdict
	}{
		{"an internal error", `"error":{"code":-32603,"message":"out of memory"}`, blame.Infrastructure},
		{"an internal error that names an outage", `"error":{"code":-32603,"message":"fetch failed"}`, blame.Outage},
		{"a hidden exception", fmt.Sprintf(raised, ""), blame.Infrastructure},
		{"an exception that names an outage", fmt.Sprintf(raised, ": [Errno 111] Connection refused"), blame.Outage},
	} {
		t.Run(c.name, func(t *testing.T) {
			e := open(t, scripted(c.answer))
			_, _, err := e.Step(t.Context(), start(t, e), call("work", `{}`))
			assert.Equal(t, c.want, blame.Of(err))
		})
	}
}
