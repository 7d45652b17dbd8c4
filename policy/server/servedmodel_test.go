package server

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"focus/policy"
	"focus/rollout"
)

func TestServedModelNamesVersions(t *testing.T) {
	for name, c := range map[string]struct {
		newest         weights
		adapter, label string
		want           rollout.PolicyVersion
	}{
		"no name at all":            {want: "model"},
		"the server's label":        {newest: weights{label: "v2"}, label: "v2", want: "v2"},
		"the user's name":           {newest: weights{label: "v2", name: "mine"}, label: "v2", want: "mine"},
		"older weights keep theirs": {newest: weights{label: "v2", name: "mine"}, label: "v1", want: "v1"},
		"an adapter":                {newest: weights{label: "v2"}, adapter: "lora", label: "v2", want: "v2+lora"},
	} {
		sv := newServedModel(Config{})
		sv.common.Store(&Capabilities{Model: "model", Adapter: c.adapter})
		assert.Equal(t, c.want, sv.versionOf(&c.newest, c.label), name)
	}
}

func TestServedModelSaltsEachUpdateAnew(t *testing.T) {
	sv := newServedModel(Config{CacheSalt: true})
	first := &weights{label: "1", training: &policy.Training{Update: "x"}}
	sameName := &weights{label: "1", training: &policy.Training{Update: "y"}}
	assert.NotEqual(t, sv.salt(first), sv.salt(sameName))
	assert.Empty(t, sv.salt(&weights{}), "weights without a name have no salt")
	assert.Empty(t, newServedModel(Config{}).salt(first))
}
