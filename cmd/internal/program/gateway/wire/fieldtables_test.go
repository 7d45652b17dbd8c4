package wire

import (
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// sdkValue is what the SDKs allow for a value, and sdkTypes is the output of testdata/fields.py.
type (
	sdkValue struct{ Objects, Strings []string }
	sdkTypes struct {
		Requests map[API]sdkValue
		Objects  map[string]map[string]sdkValue
		Gets     []string
	}
)

// isListed reports whether an entry comes from a table.
func (e entry) isListed() bool { return e.names != "" }

// unlisted adds the path of each key, kind and string of a value that a table lacks.
func (s sdkTypes) unlisted(found map[string]bool, path string, t *table, v sdkValue) {
	for _, text := range v.Strings {
		if len(t.values) > 0 && !findEntry(text, t.values).isListed() {
			found[path+"."+text] = true
		}
	}
	for _, name := range v.Objects {
		keys := maps.Clone(s.Objects[name])
		kinds := keys[t.kindKey].Strings
		if len(t.kinds) == 0 {
			s.unlistedKeys(found, path, keys, t.keys)
			continue
		}
		delete(keys, t.kindKey)
		if len(kinds) == 0 {
			kinds = []string{""}
		}
		for _, kind := range kinds {
			switch e := t.kind(kind); {
			case !e.isListed():
				found[path+"<"+kind+">"] = true
			case e.inner != nil:
				s.unlistedKeys(found, path+"<"+kind+">", keys, e.inner.keys, t.keys)
			case e.effect == isFollowed:
				s.unlistedKeys(found, path+"<"+kind+">", keys, t.keys)
			}
		}
	}
}

func (s sdkTypes) unlistedKeys(found map[string]bool, path string, keys map[string]sdkValue, lists ...map[string]entry) {
	for key, v := range keys {
		switch e := findEntry(key, lists...); {
		case e.inner != nil:
			s.unlisted(found, path+"."+key, e.inner, v)
		case !e.isListed():
			found[path+"."+key] = true
		case e.effect == isFollowed && len(v.Objects) > 0 && key != "input_schema":
			found[path+"."+key+".*"] = true // only a schema is followed whatever keys it has
		}
	}
}

func TestEachFieldOfTheSDKsIsListed(t *testing.T) {
	python := os.Getenv("FOCUS_PROGRAMS_PYTHON")
	if python == "" {
		t.Skip("set FOCUS_PROGRAMS_PYTHON to a Python with openai and anthropic")
	}
	script := exec.Command(python, "testdata/fields.py")
	script.Stderr = os.Stderr
	out, err := script.Output()
	require.NoError(t, err)
	var sdk sdkTypes
	require.NoError(t, json.Unmarshal(out, &sdk))
	require.Len(t, sdk.Requests, len(tables))

	unlisted := func() []string {
		found := map[string]bool{}
		for api, request := range sdk.Requests {
			sdk.unlisted(found, string(api), tables[api], request)
		}
		return slices.Sorted(maps.Keys(found))
	}
	assert.Empty(t, unlisted(), "add these to fieldtables.go")
	t.Logf("%d types of objects", len(sdk.Objects))

	sdk.Objects["anthropic.types.tool_result_block_param.ToolResultBlockParam"]["new"] = sdkValue{}
	assert.Contains(t, unlisted(), "messages.messages.content<tool_result>.new", "the walk reaches inner types")

	require.NotEmpty(t, sdk.Gets)
	for _, path := range sdk.Gets {
		r := httptest.NewRequest(http.MethodGet, path, nil)
		assert.True(t, RouteOf(r).Kind != Unknown || !IsProbe(r), "add %s to apiResources", path)
	}
}

// listed is an entry with its place in a request.
type listed struct {
	entry
	// parent is the name of the field that holds it, with a dot, and name is its own.
	parent, name string
	// body is a request that has it.
	body string
}

// walk calls visit for each entry of a table. wrap puts a value where the table holds. kind begins each object.
func (t *table) walk(parent, kind string, wrap func(string) string, visit func(listed)) {
	for name, e := range t.values {
		visit(listed{e, parent, name, wrap(`["` + name + `"]`)})
	}
	for name, e := range t.kinds {
		mark := fmt.Sprintf("%q: %q", t.kindKey, name)
		visit(listed{e, parent, name, wrap("{" + mark + "}")})
		if e.inner != nil {
			e.inner.walk(parent, mark+", ", wrap, visit)
		}
		if e.effect == isFollowed {
			kind = mark + ", "
		}
	}
	for name, e := range t.keys {
		wrapInner := func(value string) string { return wrap(fmt.Sprintf("{%s%q: %s}", kind, name, value)) }
		visit(listed{e, parent, name, wrapInner(`"other"`)})
		if e.inner != nil {
			e.inner.walk(parent+name+".", "", wrapInner, visit)
		}
	}
}

func entriesOf(api API) (all []listed) {
	tables[api].walk("", "", func(body string) string { return body }, func(l listed) { all = append(all, l) })
	return all
}

func TestEachRefusedFieldIsRefusedByItsName(t *testing.T) {
	for api := range tables {
		t.Run(string(api), func(t *testing.T) {
			refusedBy := func(body string, ignored ...string) string {
				// The keys of a picture are looked at only if the model takes pictures.
				pictures := &Pictures{AreShown: func() bool { return strings.Contains(body, "oversized_image") }}
				_, err := Route{API: api, IgnoredFields: ignored, Pictures: pictures}.Parse([]byte(body), nil)
				if refusal, ok := errors.AsType[*Error](err); ok && refusal.Cause == NotSupported {
					return refusal.Name
				}
				return ""
			}
			for _, l := range entriesOf(api) {
				name := l.parent + l.name
				switch l.effect {
				case isMedia, isPicture:
					name = mediaName(l.name)
				case isRefused:
				default:
					continue
				}
				assert.Equal(t, name, refusedBy(l.body), l.body)
				assert.Empty(t, refusedBy(l.body, name), "player.ignore_fields: %s", l.body)
				if l.defaultValue != "" {
					assert.Empty(t, refusedBy(strings.Replace(l.body, `"other"`, l.defaultValue, 1)), "the default: %s", l.body)
				}
			}
		})
	}
}

var update = flag.Bool("update", false, "write the table of fields in the docs")

// docsTable returns the table of docs/reference/programs.md, which has a row for each reason. It leaves out
// harmless fields, which change nothing, and refused ones, whose errors give the reason and the cure.
func docsTable() string {
	effects := map[effect]string{
		isFollowed: "followed", isCounted: "counted", isCountedUntilFull: "counted; refused if the prompt is too long",
		isPicture: "followed if the model [takes images](#images); otherwise as in the next line",
		isMedia:   "counted if it comes from a tool; otherwise refused",
	}
	// rows has the names of each row, by the field that holds them.
	rows := map[string]map[string][]string{}
	for api := range tables {
		for _, l := range entriesOf(api) {
			switch {
			case l.effect == isHarmless, l.effect == isRefused, l.effect == isFollowed && l.parent != "":
				continue
			case l.effect == isMedia || l.effect == isPicture:
				l.parent = ""
				l.name = mediaName(l.name)
			}
			row := fmt.Sprintf("%d| %s | %s |", l.effect, effects[l.effect], l.reason)
			if rows[row] == nil {
				rows[row] = map[string][]string{}
			}
			rows[row][l.parent] = append(rows[row][l.parent], l.name)
		}
	}
	lines := []string{"| effect | why | fields |", "|---|---|---|"}
	for _, row := range slices.Sorted(maps.Keys(rows)) {
		var cells []string
		for _, parent := range slices.Sorted(maps.Keys(rows[row])) {
			names := slices.Compact(slices.Sorted(slices.Values(rows[row][parent])))
			switch {
			case parent == "" || len(names) == 1:
				cells = append(cells, "`"+parent+strings.Join(names, "`, `")+"`")
			default:
				cells = append(cells, "`"+parent+"{"+strings.Join(names, ", ")+"}`")
			}
		}
		lines = append(lines, row[1:]+" "+strings.Join(cells, ", ")+" |")
	}
	return strings.Join(lines, "\n")
}

func TestTheDocsListTheFields(t *testing.T) {
	const page = "../../../../../docs/reference/programs.md"
	const head = "| effect | why | fields |"
	text, err := os.ReadFile(page)
	require.NoError(t, err)
	before, rest, found := strings.Cut(string(text), head)
	require.True(t, found)
	rows, after, _ := strings.Cut(rest, "\n\n")
	if *update {
		require.NoError(t, os.WriteFile(page, []byte(before+docsTable()+"\n\n"+after), 0o644))
		return
	}
	require.Equal(t, docsTable(), head+rows, "run: .ci/generate")
}
