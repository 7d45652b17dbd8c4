package jobs

import (
	"os"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/tidwall/gjson"

	"focus/cmd"
	"focus/internal/testkit/slowtest"
)

// closedShop fails in each kind of code with an error that focus does not know.
const closedShop = `import json, os, sys, urllib.request

class Closed(Exception): pass

def shop(): raise Closed("stocktaking")

class Tool:
    def reset(self, **row): pass
    def buy(self) -> str:
        """Buys."""
        shop()
    def get_reward(self): return 0

class Step:
    def reset(self, **row): pass
    def step(self, reply): shop()

def reward(response): return shop()

def zero(response): return 0

def run(base_url, api_key):
    body = json.dumps({"messages": [{"role": "user", "content": "Shop."}]}).encode()
    request = urllib.request.Request(base_url + "/chat/completions", body, {"Authorization": "Bearer " + api_key})
    urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request).close()
    shop()

async def play(base_url, api_key): run(base_url, api_key)

def tool_server(request):
    return {"jsonrpc": "2.0", "id": request["id"], **{
        "initialize": {"result": {"protocolVersion": "2025-06-18", "capabilities": {"tools": {}}, "serverInfo": {"name": "s", "version": "1"}}},
        "tools/list": {"result": {"tools": [{"name": "buy", "inputSchema": {"type": "object"}}]}},
        "tools/call": {"result": {"content": [{"type": "text", "text": "Closed: stocktaking"}], "isError": True}},
    }.get(request["method"], {"error": {"code": -32601, "message": "no such method"}})}

if __name__ == "__main__":
    if sys.argv[1] == "agent":
        run(os.environ["OPENAI_BASE_URL"], os.environ["OPENAI_API_KEY"])
    for request in map(json.loads, sys.stdin):
        if sys.argv[1] == "reward":
            print(json.dumps({"scores": [{"error": "Closed: stocktaking"} for _ in request["samples"]]}), flush=True)
        elif "id" in request:
            print(json.dumps(tool_server(request)), flush=True)
`

const shopReplies = `- prompt: Shop.
  turns:
    - - '<tool_call>{"name": "buy", "arguments": {}}</tool_call>'
    - - Done.
`

// shopFile writes a job with that code.
func shopFile(t *testing.T, keys string) string {
	slowtest.Mark(t)
	slowtest.NeedPython(t)
	t.Chdir(t.TempDir())
	require.NoError(t, os.WriteFile("shop.py", []byte(closedShop), 0o600))
	require.NoError(t, os.WriteFile("replies.yaml", []byte(shopReplies), 0o600))
	require.NoError(t, os.WriteFile("tasks.jsonl", []byte(`{"prompt": "Shop."}`), 0o600))
	return jobFile(t, `{policy: {kind: scripted, path: replies.yaml}, search: {size: 1}, python: {workers: 1}, run: {retries: -1}, `+keys+`}`)
}

// shopJob runs such a job, and returns its exit code, its summary and its messages.
func shopJob(t *testing.T, keys string) (int, gjson.Result, string) {
	code, out, errs := focus(t, "run", shopFile(t, "tasks: tasks.jsonl, "+keys), "--out", newDir(t), "--json")
	return code, gjson.Parse(out), errs
}

func TestTheSectionOutagesHoldsForTheWholeJob(t *testing.T) {
	const zero = ", reward: {path: shop.py, name: zero}"
	for name, keys := range map[string]string{
		"tool":           "env: {path: shop.py, name: Tool}",
		"step":           "env: {path: shop.py, name: Step, convention: gymnasium, on_error: zero}",
		"reward":         "reward: {path: shop.py, name: reward, on_error: zero}",
		"reward command": "reward: {kind: command, command: [python3, shop.py, reward], on_error: zero}",
		"function":       "player: {kind: program, path: shop.py}" + zero,
		"command":        "player: {kind: program, command: [python3, shop.py, agent]}" + zero,
		"tool server":    "env: {kind: mcp, command: [python3, shop.py, tools]}" + zero,
	} {
		for section, scored := range map[string]int{
			"{}":                                   1,
			"{add: [Closed]}":                      0,
			"{add_text: stock\\w+}":                0,
			"{add: [Closed], remove_text: taking}": 1,
			"{add_text: taking, remove: [Closed]}": 1,
		} {
			t.Run(name+" "+section, func(t *testing.T) {
				code, summary, errs := shopJob(t, keys+", outages: "+section)
				require.True(t, summary.Get("scored").Exists(), "exit code %d: %s", code, errs)
				assert.EqualValues(t, scored, summary.Get("scored").Int(), errs)
				assert.Contains(t, errs, "stocktaking")
			})
		}
	}
}

func TestAWrongSectionOutagesIsRefused(t *testing.T) {
	for section, want := range map[string]string{
		"{add: [Clossed]}":          "outages.add: Clossed is no type of exception",
		"{remove: [json.Error]}":    "outages.remove: json.Error",
		"{add: [index is loading]}": "a text belongs in outages.add_text",
		"{remove_text: '('}":        "outages.remove_text: ",
	} {
		t.Run(section, func(t *testing.T) {
			code, _, errs := shopJob(t, "env: {path: shop.py, name: Tool}, outages: "+section)
			assert.Equal(t, cmd.ExitRefused, code)
			assert.Contains(t, errs, want)
		})
	}
}
