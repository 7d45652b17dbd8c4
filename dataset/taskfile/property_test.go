package taskfile

import (
	"bytes"
	"cmp"
	"encoding/csv"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/ipc"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"github.com/apache/arrow-go/v18/parquet/pqarrow"
	"github.com/stretchr/testify/require"
	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"

	"focus/dataset/taskfile/internal/jsontext"
	"focus/internal/testkit/slowtest"
)

// The same rows give the same tasks in every format, with every spelling of the header, and in
// any order of reading.
func TestEveryFormatAndSpelling(t *testing.T) {
	spellings := [][]string{{"question", "answer", "hint"}, {"Question", "ANSWER", "Hint"}, {" question ", "answer ", " hint"}}
	for seed := range slowtest.Size[uint64](t, 2, 8) {
		random := rand.New(rand.NewPCG(seed, 0))
		cells := randomCells(random)
		want := rows(t, everyFormat(t, spellings[0], cells)["JSONL"])
		for _, header := range spellings {
			for format, content := range everyFormat(t, header, cells) {
				where := fmt.Sprintf("seed %d, %s, header %q", seed, format, header)
				set := opened(t, content, Config{})
				require.Equal(t, len(cells), set.Len(), where)
				for _, i := range random.Perm(len(cells)) {
					got, err := set.Task(i)
					require.NoError(t, err, where)
					require.Equal(t, cells[i][0], got.Messages[0].Content, where)
					require.JSONEq(t, marshal(t, cells[i][1]), string(got.OriginalTruth()), where)
					got.Origin = want[i].Origin
					got.Row = want[i].Row
					got.Original = want[i].Original
					require.Equal(t, want[i], got, where)
				}
			}
		}
	}
}

// randomCells returns rows with a question, an answer and sometimes a hint. One row is repeated.
func randomCells(random *rand.Rand) (cells [][]string) {
	pieces := []string{"007", "1.50", "NaN", "null", "a long word", " ", ",", ";", "\t", "|", "\n", `"`, "'", `\`, "/", "é", "€", "<", "{", "]"}
	text := func(least int) (s string) {
		for range least + random.IntN(5) {
			s += pieces[random.IntN(len(pieces))]
		}
		return s
	}
	for range 1 + random.IntN(12) {
		cells = append(cells, []string{text(0) + "?", text(1), text(0)})
	}
	return append(cells, cells[0])
}

func marshal(t *testing.T, v any) string {
	b, err := json.Marshal(v)
	require.NoError(t, err)
	return string(b)
}

func everyFormat(t *testing.T, header []string, cells [][]string) map[string]string {
	objects := func(missing, between string) string {
		var all []string
		for _, row := range cells {
			hint := missing
			if row[2] != "" {
				hint = marshal(t, row[2])
			}
			all = append(all, fmt.Sprintf(`{%q: %s, %q: %s, %q: %s}`, header[2], hint, header[0], marshal(t, row[0]), header[1], marshal(t, row[1])))
		}
		return strings.Join(all, between)
	}
	table := func(separator rune) string {
		var b strings.Builder
		w := csv.NewWriter(&b)
		w.Comma, w.UseCRLF = separator, separator != ','
		require.NoError(t, w.WriteAll(append([][]string{header}, cells...)))
		return b.String()
	}
	encoded := func(e encoding.Encoding, text string) string {
		out, err := e.NewEncoder().String(text)
		require.NoError(t, err)
		return out
	}
	files := columnarFormats(t, header, "["+objects("null", ",")+"]")
	maps.Copy(files, map[string]string{
		"JSONL":           objects("null", "\n"),
		"JSONL in UTF-16": encoded(unicode.UTF16(unicode.BigEndian, unicode.UseBOM), objects("NaN", "\r\n\r\n")),
		"JSON list":       "[\n" + objects("NaN", ",\n") + "\n]\n",
		"CSV":             table(','),
		"CSV with title":  "\xEF\xBB\xBFQuestion,,\nexported today\n\n" + table(',') + ",,\n\n",
		"semicolons":      encoded(unicode.UTF8BOM, "sep=;\r\n"+table(';')),
		"TSV":             encoded(unicode.UTF16(unicode.LittleEndian, unicode.UseBOM), table('\t')),
	})
	return files
}

func columnarFormats(t *testing.T, header []string, list string) map[string]string {
	var fields []arrow.Field
	for _, name := range header {
		fields = append(fields, arrow.Field{Name: name, Type: arrow.BinaryTypes.String, Nullable: true})
	}
	schema := arrow.NewSchema(fields, nil)
	batch, _, err := array.RecordFromJSON(memory.DefaultAllocator, schema, strings.NewReader(list))
	require.NoError(t, err)
	var stream, groups bytes.Buffer
	w := ipc.NewWriter(&stream, ipc.WithSchema(schema))
	require.NoError(t, errors.Join(w.Write(batch), w.Close()))
	require.NoError(t, pqarrow.WriteTable(array.NewTableFromRecords(schema, []arrow.RecordBatch{batch}), &groups, 5, nil, pqarrow.DefaultWriterProps()))
	return map[string]string{"Arrow": stream.String(), "Parquet": groups.String()}
}

// The index finds repeated ids by a hash of its own. It must agree with the normalised row, from
// which the id is made.
func TestHashAgreesWithNormalForm(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 0))
	pick := func(from ...string) string { return from[random.IntN(len(from))] }
	var value func(depth int) string
	value = func(depth int) string {
		if depth == 0 || random.IntN(3) == 0 {
			return pick(`null`, `1`, `1.0`, `10e-1`, `0`, `-0.0`, `"1"`, `"\u0031"`, `"/"`, `"\/"`, `"\\"`, `"\\u"`, `true`, `[]`, `{ }`)
		}
		form := pick(`[%s, %s]`, `{"a": %s, "b": %s}`, `{"b":%s,"\u0061":%s}`, `{"a": %s, "a": %s}`)
		return fmt.Sprintf(form, value(depth-1), value(depth-1))
	}
	hashOf, formOf := map[string]uint64{}, map[uint64]string{}
	for range 5000 {
		row := `{"x": ` + value(2) + `}`
		form, hash := normalised([]byte(row)), jsontext.Sum(new(jsontext.Hasher).Members(row))
		require.Equal(t, cmp.Or(hashOf[form], hash), hash, row)
		require.Equal(t, cmp.Or(formOf[hash], form), form, row)
		hashOf[form], formOf[hash] = hash, form
	}
}
