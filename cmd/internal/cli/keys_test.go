package cli

import (
	"bytes"
	"encoding/json"
	"flag"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"reflect"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/cmd/internal/job/kinds"
	"focus/internal/config"
)

var update = flag.Bool("update", false, "write the files that are made from doc comments")

// current compares a file with what it must hold, or writes it.
func current(t *testing.T, name string, want []byte) {
	t.Helper()
	if *update {
		require.NoError(t, os.WriteFile(name, want, 0o644))
		return
	}
	got, err := os.ReadFile(name)
	require.NoError(t, err)
	require.Truef(t, bytes.Equal(want, got), "%s is not current, run: .ci/generate", name)
}

// The description of a key is the doc comment of its field. The program, docs/reference/keys.md and
// the schema of the examples all use it.
func TestKeys(t *testing.T) {
	d := comments(t)
	b, err := json.MarshalIndent(d, "", "  ")
	require.NoError(t, err)
	current(t, "keys.json", append(b, '\n'))
	b, err = json.MarshalIndent(kinds.Builtin().Schema(d), "", "  ")
	require.NoError(t, err)
	current(t, repository+"/examples/job.schema.json", append(b, '\n'))
	var job property
	require.NoError(t, json.Unmarshal(b, &job))
	current(t, repository+"/docs/reference/keys.md", []byte(keysDoc(job)))
	var missing []string
	job.undescribed("", &missing)
	require.Empty(t, missing, "write a doc comment above the field")
}

// comments returns the doc comments of all fields with a yaml tag.
func comments(t *testing.T) config.Descriptions {
	d := config.Descriptions{}
	require.NoError(t, filepath.WalkDir(repository, func(name string, e fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case e.IsDir() && (e.Name() == "testdata" || e.Name() == "examples" || strings.HasPrefix(e.Name(), ".g")):
			return fs.SkipDir
		case !strings.HasSuffix(name, ".go") || strings.HasSuffix(name, "_test.go"):
			return nil
		}
		f, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.ParseComments|parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		collect(d, path.Join("focus", filepath.ToSlash(filepath.Dir(strings.TrimPrefix(name, repository+"/")))), f)
		return nil
	}))
	return d
}

// collect adds the comments of the fields with a yaml tag.
func collect(d config.Descriptions, pkg string, f *ast.File) {
	ast.Inspect(f, func(n ast.Node) bool {
		spec, ok := n.(*ast.TypeSpec)
		if !ok {
			return true
		}
		s, ok := spec.Type.(*ast.StructType)
		if !ok {
			return true
		}
		keys := map[string]string{}
		for _, field := range s.Fields.List {
			if key := yamlKey(field); key != "" {
				keys[field.Names[0].Name] = key
			}
		}
		group := "" // the comment of several fields stands above the first
		for _, field := range s.Fields.List {
			text := field.Doc.Text() + field.Comment.Text()
			if key := yamlKey(field); key != "" {
				name := field.Names[0].Name
				if text == "" && regexp.MustCompile(`\b`+name+`\b`).MatchString(group) {
					text = group
				}
				if text != "" {
					d[pkg+"."+spec.Name.Name+"."+key] = plainText(name, text, keys)
				}
			}
			if text != "" {
				group = text
			}
		}
		return true
	})
}

func yamlKey(f *ast.Field) string {
	if f.Tag == nil || len(f.Names) != 1 {
		return ""
	}
	tag, _ := strconv.Unquote(f.Tag.Value)
	key, _, _ := strings.Cut(reflect.StructTag(tag).Get("yaml"), ",")
	return strings.TrimPrefix(key, "-")
}

var (
	link = regexp.MustCompile(`\[([A-Za-z][A-Za-z.]*)\]`)
	word = regexp.MustCompile(`\b[A-Z][A-Za-z]*\b`)
	// verb follows the field's name in a comment that says what the field does.
	verb = regexp.MustCompile(`^(is |are |[a-z]+s )`)
)

// plainText turns the doc comment of a field into the description of its key. It removes the
// field's name at the beginning, and replaces the names of other fields by their keys.
func plainText(name, text string, keys map[string]string) string {
	text = link.ReplaceAllString(strings.Join(strings.Fields(text), " "), "$1")
	text = strings.ReplaceAll(text, "Default (0) ", "Default ")
	if rest, ok := strings.CutPrefix(text, name+" "); ok && verb.MatchString(rest) {
		text = strings.TrimPrefix(strings.TrimPrefix(rest, "is "), "are ")
	}
	first, rest, _ := strings.Cut(text, " ")
	if first != name || strings.HasPrefix(rest, "and ") || keys[name] != strings.ToLower(name) {
		first = keyed(first, keys)
	}
	text = first + " " + keyed(rest, keys)
	if text[0] >= 'a' && text[0] <= 'z' {
		text = strings.ToUpper(text[:1]) + text[1:]
	}
	return text
}

// keyed replaces the names of fields by their keys.
func keyed(text string, keys map[string]string) string {
	return word.ReplaceAllStringFunc(text, func(w string) string {
		if key, ok := keys[w]; ok {
			return "`" + key + "`"
		}
		return w
	})
}
