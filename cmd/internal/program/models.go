package program

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"

	"focus/internal/sandbox"
	"focus/rollout"
)

// rolloutVariables returns the environment variables that give a command the address and key of its session, and its
// task file. They replace any other variables with the same names.
func rolloutVariables(url, key, taskFile string) []string {
	return []string{
		"OPENAI_BASE_URL=" + url + "/v1", "OPENAI_API_BASE=" + url + "/v1", "OPENAI_API_KEY=" + key,
		"ANTHROPIC_BASE_URL=" + url, "ANTHROPIC_API_KEY=" + key, "FOCUS_TASK=" + taskFile,
	}
}

// checkVariables refuses the entries of player.variables that focus would replace, and those that would show the policy
// the key of another model. terminal is nil if the command runs on the host.
func checkVariables(c Config, terminal *sandbox.TaskOpener) error {
	var errs []error
	for _, name := range c.Variables {
		isReplaced := slices.ContainsFunc(rolloutVariables("", "", ""), func(v string) bool { return strings.HasPrefix(v, name+"=") })
		if isReplaced {
			errs = append(errs, fmt.Errorf("variables: focus sets %s for each rollout, so the program would not get your value: remove it. "+
				"If the program asks another model, list that in player.models, as in {gpt-4o: {kind: openai, url: URL, api_key_env: VARIABLE}}", name))
			continue
		}
		if model := modelWithKeyIn(c, os.Getenv(name)); model != "" && terminal != nil {
			errs = append(errs, fmt.Errorf("variables: %s has the key of the model %s, and the policy can read each variable in the sandbox: remove it. "+
				"focus adds the key to the requests for that model", name, model))
		}
	}
	return errors.Join(errs...)
}

// modelWithKeyIn returns the name of a model whose key is the value of a variable, or an empty string.
func modelWithKeyIn(c Config, value string) string {
	// A short key is a placeholder, which can be a part of another value by chance.
	const shortestKey = 12
	for _, name := range slices.Sorted(maps.Keys(c.Rules.Models)) {
		key := strings.TrimSpace(os.Getenv(c.Rules.Models[name].APIKeyEnv))
		if key != "" && key == strings.TrimSpace(value) || len(key) >= shortestKey && strings.Contains(value, key) {
			return name
		}
	}
	return ""
}

// onlyOthersError returns the error of a program that has asked these models, and never the trained policy. f says how
// the program has failed, and may be nil.
func onlyOthersError(models []string, f *rollout.Failure) noRequest {
	text := fmt.Sprintf("the program asked only %s of player.models, and never the trained policy, so the rollout has no turn and no reward. "+
		"Its agent must use a name that is not listed there, such as policy", strings.Join(models, ", "))
	if f != nil {
		text += ". It ended with " + f.Detail
	}
	return noRequest(text)
}
