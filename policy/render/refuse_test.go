package render_test

import (
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"

	"focus/internal/testkit/slowtest"
	"focus/policy/policytest"
	"focus/policy/render"
)

// Mistakes in a template or its variables are found when it is loaded.
func TestRefusedWhenLoaded(t *testing.T) {
	slowtest.Mark(t)
	const loop = "{% for m in messages %}{{ m.content }}<|im_end|>{% endfor %}"
	for name, c := range map[string]struct {
		template string
		kwargs   map[string]any
		want     string
	}{
		"a variable that is read":            {"{% macro f() %}{% if enable_thinking %}x{% endif %}{% endmacro %}{{ f() }}" + loop, map[string]any{"enable_thinking": false}, ""},
		"a variable that is mistyped":        {"{% if enable_thinking %}x{% endif %}{{ bos_token }}" + loop, map[string]any{"enable_thinkin": false}, `never reads "enable_thinkin"; did you mean "enable_thinking"?`},
		"a variable where there are none":    {loop, map[string]any{"a": 1}, `never reads "a"`},
		"a template that takes too long":     {"{% for a in range(100000) %}{% for b in range(100000) %}{% endfor %}{% endfor %}" + loop, nil, "steps"},
		"a template whose text never ends":   {"{% for a in range(100000) %}{{ 'x' * 100000 }}{% endfor %}" + loop, nil, "bytes"},
		"a template that calls itself again": {"{% macro f() %}{{ f() }}{% endmacro %}{{ f() }}" + loop, nil, "nested calls"},
	} {
		t.Run(name, func(t *testing.T) {
			folder := policytest.Folder()
			folder["chat_template.jinja"] = &fstest.MapFile{Data: []byte(c.template)}
			_, err := render.LoadFS(folder, render.Options{Kwargs: c.kwargs})
			if c.want == "" {
				require.NoError(t, err)
				return
			}
			require.ErrorContains(t, err, c.want)
		})
	}
}

// For a template that refuses every conversation, no limits are reported.
func TestNoLimitsForATemplateThatAlwaysFails(t *testing.T) {
	folder := policytest.Folder()
	folder["chat_template.jinja"] = &fstest.MapFile{Data: []byte("{{ functions.name }}")}
	chat, err := render.LoadFS(folder, render.Options{})
	require.NoError(t, err)
	require.Empty(t, chat.Limits())
}
