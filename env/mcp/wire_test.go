package mcp_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"

	"focus/env/mcp"
	"focus/internal/blame"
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
	for answer, want := range map[string]string{
		`"error":{"code":-32602,"message":"z is too long"}`:                                                                   "error: z is too long",
		`"result":{"content":[],"structuredContent":` + unsorted + `}`:                                                        unsorted,
		`"result":{"content":[{"type":"image","mimeType":"image/png","data":""},{"type":"resource_link","uri":"notes://a"}]}`: "[image: image/png]\n[resource: notes://a]",
	} {
		e := open(t, scripted(answer))
		assert.Equal(t, unsorted, string(e.Abilities().Tools[0].Parameters))
		assert.Equal(t, want, step(t, e, start(t, e), call("work", `{}`)).Observations[0].Content)
	}
}

func TestWhatTheModelDoesNotRead(t *testing.T) {
	const raised = `"result":{"isError":true,"content":[{"type":"text","text":"Error executing tool work%s"}]}`
	for answer, want := range map[string]blame.Verdict{
		`"error":{"code":-32603,"message":"out of memory"}`:     blame.Infrastructure,
		`"error":{"code":-32603,"message":"fetch failed"}`:      blame.Outage,
		fmt.Sprintf(raised, ""):                                 blame.Infrastructure,
		fmt.Sprintf(raised, ": [Errno 111] Connection refused"): blame.Outage,
	} {
		e := open(t, scripted(answer))
		_, _, err := e.Step(t.Context(), start(t, e), call("work", `{}`))
		assert.Equal(t, want, blame.Of(err), answer)
	}
}
