package cli

import (
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"focus/cmd/internal/job"
	"focus/internal/config"
)

// completeSet completes --set with the keys of a job file and the kinds of its sections.
func completeSet(r *job.Registry) cobra.CompletionFunc {
	return func(_ *cobra.Command, _ []string, typed string) ([]cobra.Completion, cobra.ShellCompDirective) {
		all := map[string]string{}
		assignments("", schemaOf(r), all)
		// "search.kind=" sets the same kinds as "search=".
		section, _, byKind := strings.Cut(typed, ".kind=")
		var out []cobra.Completion
		for _, text := range slices.Sorted(maps.Keys(all)) {
			description := all[text]
			if kind, ok := strings.CutPrefix(text, section+"="); ok && byKind {
				text = section + ".kind=" + kind
			}
			if strings.HasPrefix(text, typed) {
				out = append(out, cobra.CompletionWithDesc(text, description))
			}
		}
		return out, cobra.ShellCompDirectiveNoSpace | cobra.ShellCompDirectiveNoFileComp
	}
}

// assignments adds the texts that --set can begin with, such as "agent.max_steps=" and
// "env=calculator", with their descriptions.
func assignments(prefix string, s config.Schema, into map[string]string) {
	props, _ := s["properties"].(config.Schema)
	for key, value := range props {
		sub, name := value.(config.Schema), prefix+key
		description, _ := sub["description"].(string)
		kinds, _ := sub["anyOf"].([]config.Schema)
		switch {
		case sub["const"] != nil:
			continue
		case sub["properties"] == nil && kinds == nil:
			into[name+"="] = description
		}
		for _, kind := range kinds {
			if own, ok := kind["properties"].(config.Schema); ok {
				into[name+"="+own["kind"].(config.Schema)["const"].(string)], _ = kind["description"].(string)
				assignments(name+".", kind, into)
			}
		}
		assignments(name+".", sub, into)
	}
}
