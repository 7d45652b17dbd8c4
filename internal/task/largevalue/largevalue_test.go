package largevalue

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestCutAndJoin(t *testing.T) {
	large := `"` + strings.Repeat("x", Bytes-2) + `"`
	reference := fmt.Sprintf(`{"sha256":"%x"}`, sha256.Sum256([]byte(large)))
	expand := strings.NewReplacer("LARGE", large, "SMALL", large[:1]+large[2:], "REF", reference).Replace
	for name, c := range map[string]struct {
		truth, meta, shortTruth, shortMeta string
		places                             [][]string
	}{
		"one byte too small":  {`SMALL`, `{"a":SMALL,"b":SMALL}`, `SMALL`, `{"a":SMALL,"b":SMALL}`, nil},
		"truth and columns":   {`LARGE`, `{"a":LARGE,"n":1.50,"\"é.":LARGE}`, `REF`, `{"a":REF,"n":1.50,"\"é.":REF}`, [][]string{{"truth"}, {"meta", "a"}, {"meta", `"é.`}}},
		"a user's look-alike": {`REF`, `{"mine":REF,"large":[["truth"]],"a":LARGE}`, `REF`, `{"mine":REF,"large":[["truth"]],"a":REF}`, [][]string{{"meta", "a"}}},
		"unclear names":       {``, `{"a":LARGE,"a":1,"\ud800":LARGE}`, ``, `{"a":LARGE,"a":1,"\ud800":LARGE}`, nil},
		"no columns":          {`1`, `[LARGE]`, `1`, `[LARGE]`, nil},
	} {
		t.Run(name, func(t *testing.T) {
			short, values := Task{Truth: []byte(expand(c.truth)), Meta: []byte(expand(c.meta))}.Cut()
			require.Equal(t, expand(c.shortTruth), string(short.Truth))
			require.Equal(t, expand(c.shortMeta), string(short.Meta))
			require.Equal(t, c.places, short.Places)
			require.Len(t, values, len(c.places))
			whole, err := short.Join(func(hash string) ([]byte, error) {
				require.Equal(t, values[0].SHA256, hash)
				return values[0].Bytes()
			})
			require.NoError(t, err)
			require.Equal(t, expand(c.truth), string(whole.Truth))
			require.Equal(t, expand(c.meta), string(whole.Meta))
			require.Nil(t, whole.Places)
		})
	}
}

func TestJoinReportsWhatIsMissing(t *testing.T) {
	gone := errors.New("gone")
	read := func(string) ([]byte, error) { return nil, gone }
	_, err := Task{Truth: []byte(`{"sha256":"0"}`), Places: [][]string{{"truth"}}}.Join(read)
	require.ErrorIs(t, err, gone)
	_, err = Task{Meta: []byte(`{}`), Places: [][]string{{"meta", "a"}}}.Join(read)
	require.ErrorContains(t, err, "lists 1 large values, and has 0")
}
