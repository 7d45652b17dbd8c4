package main

import (
	"os"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestTheGeneratedFileIsCurrent(t *testing.T) {
	t.Chdir("../..")
	config, err := os.ReadFile(configFile)
	require.NoError(t, err)
	want, err := generate(config)
	require.NoError(t, err)
	got, err := os.ReadFile(generatedFile)
	require.NoError(t, err)
	require.Equal(t, string(want), string(got), "run go generate ./cmd/internal/job")
}

// A limit without the tag would work in a Go program, and no job file could set it.
func TestEachLimitOfTheAgentIsAKey(t *testing.T) {
	t.Chdir("../..")
	config, err := os.ReadFile(configFile)
	require.NoError(t, err)
	fields, err := configFields(config)
	require.NoError(t, err)
	for _, field := range fields {
		if tagOf(field).Get("key") == "" {
			assert.NotRegexp(t, "^Max|Timeout$", field.Names[0].Name, "give this field the tag `key`")
		}
	}
}

func configWith(fields string) []byte {
	return []byte("package agent\n\ntype Config struct {\n" + fields + "\n}\n")
}

func TestOneFieldMakesTheKeyAndItsCopies(t *testing.T) {
	code, err := generate(configWith("Seed int64\n" +
		"// MaxCalls is for Go.\n//\n// In a job file:\n// MaxCalls is for the manual.\n" +
		"MaxCalls int `key:\"max_calls,omitempty\" negative:\"refuse\"`"))
	require.NoError(t, err)
	for _, want := range []string{
		"// MaxCalls is for the manual.\n\tMaxCalls int `yaml:\"max_calls,omitempty\"`",
		"c.MaxCalls = a.MaxCalls",
		"takeIfSet(&a.MaxCalls, c.MaxCalls)",
	} {
		assert.Contains(t, string(code), want)
	}
	assert.NotContains(t, string(code), "for Go")
	assert.NotContains(t, string(code), "Seed")
}

func TestAFaultyDeclarationIsRefused(t *testing.T) {
	for name, c := range map[string]struct{ field, want string }{
		"no comment":    {"MaxCalls int `key:\"max_calls\"`", "with a doc comment"},
		"two names":     {"// A and B.\nA, B int `key:\"max_calls\"`", "a field of its own"},
		"unknown value": {"// MaxCalls.\nMaxCalls int `key:\"max_calls\" negative:\"no\"`", `can only be "refuse"`},
	} {
		_, err := generate(configWith(c.field))
		assert.ErrorContains(t, err, c.want, name)
	}
}
