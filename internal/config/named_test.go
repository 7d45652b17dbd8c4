package config

import (
	"testing"

	"github.com/stretchr/testify/require"
)

type namedServer struct {
	Kind  string `yaml:"kind,short"`
	URL   string `yaml:"url"`
	Train *bool  `yaml:"train" default:"true"`
}

type withNames struct {
	Models map[string]namedServer `yaml:"models"`
}

func decodeNames(t *testing.T, text string) (job withNames, err error) {
	doc, err := Parse("job", []byte(text))
	require.NoError(t, err)
	return job, doc.Decode(&job)
}

func TestStructsUnderFreeNamesAreChecked(t *testing.T) {
	for _, c := range []struct{ name, text, want string }{
		{"an unknown key", "models: {a: {trian: true}}", "models.a.trian: unknown key"},
		{"a wrong type", "models: {a: {train: 3}}", `models.a.train: "3" is not true or false`},
		{"a name twice", "models: {a: x, a: y}", "models.a: the key appears twice"},
		{"a list", "models: [a]", "models: a list is not a mapping"},
	} {
		t.Run(c.name, func(t *testing.T) {
			_, err := decodeNames(t, c.text)
			require.ErrorContains(t, err, c.want)
		})
	}
}

func TestStructsUnderFreeNamesHaveShortFormsDefaultsAndFreeKeys(t *testing.T) {
	meaning := func(text string) string {
		job, err := decodeNames(t, text)
		require.NoError(t, err)
		meant, err := Meaning(job, nil)
		require.NoError(t, err)
		return string(meant)
	}
	require.JSONEq(t, `{"models": {"a": {"kind": "policy"}}}`, meaning("models: {a: policy}"))
	require.Equal(t, meaning("models: {a: policy}"), meaning("models: {a: {kind: policy, train: true}}"))
	require.NotEqual(t, meaning("models: {a: policy}"), meaning("models: {a: {kind: policy, train: false}}"))

	require.True(t, Free(withNames{}, "models.gpt-4.1.url", nil))
	require.False(t, Free(withNames{}, "models.gpt-4.1.train", nil))
	require.False(t, Free(withNames{}, "models.url", nil), "this is the model with the name url")
}
