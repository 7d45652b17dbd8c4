package config

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAWordThatYAMLReadsInTwoWaysIsRefusedForATemplate(t *testing.T) {
	for _, c := range []struct{ name, job, set, want string }{
		{"the policy", "policy: {chat_template_kwargs: {enable_thinking: no}}", "", "policy.chat_template_kwargs.enable_thinking: no is a text"},
		{"a source", "mix: [{tasks: {chat_template_kwargs: {brief: On}}}]", "", "mix.0.tasks.chat_template_kwargs.brief: On is a text"},
		{"an alias", "{args: &a {brief: yes}, teacher: {chat_template_kwargs: *a}}", "", "teacher.chat_template_kwargs.brief"},
		{"a flag", "{}", "policy.chat_template_kwargs.brief=off", `write true or false, or "off" for the text`},
		{"a flag that corrects the file", "policy: {chat_template_kwargs: {brief: no}}", "policy.chat_template_kwargs.brief=false", ""},
		{"a stored job", `{"policy": {"chat_template_kwargs": {"enable_thinking": "no"}}}`, "", ""},
		{"a name of a variable", "policy: {chat_template_kwargs: {on: true}}", "", ""},
		{"another key", "env: {args: {language: no}}", "", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			d, err := Parse("job.yaml", []byte(c.job))
			require.NoError(t, err)
			if c.set != "" {
				require.NoError(t, d.Set(c.set))
			}
			if c.want == "" {
				require.NoError(t, d.CheckSwitches())
			} else {
				require.ErrorContains(t, d.CheckSwitches(), c.want)
			}
		})
	}
}
