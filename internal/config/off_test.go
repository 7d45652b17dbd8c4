package config

import (
	"reflect"
	"testing"

	"github.com/stretchr/testify/require"
	"go.yaml.in/yaml/v3"
)

type room int

func (r room) IsOff() bool { return r == -1 }

func TestANumberOrOff(t *testing.T) {
	for text, want := range map[string]any{
		"9000": room(9000), "0": room(0), "off": "off", `"off"`: "off", "false": "off",
		"-1": nil, "on": nil, "true": nil, "400k": nil, "1.5": nil, `"9000"`: nil, "[1]": nil,
	} {
		var n yaml.Node
		require.NoError(t, yaml.Unmarshal([]byte(text), &n))
		var got room
		err := decodeInto("room", n.Content[0], &got)
		if want == nil {
			require.ErrorContains(t, err, "nor off", text)
			continue
		}
		require.NoError(t, err, text)
		require.Equal(t, want, plain(reflect.ValueOf(got)), text)
	}
}
