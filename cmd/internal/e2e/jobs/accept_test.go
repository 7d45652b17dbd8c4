package jobs

import (
	"bytes"
	"context"
	"encoding/json"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/cmd"
	"focus/cmd/internal/job"
	"focus/policy"
	"focus/policy/scripted"
	"focus/rollout"
)

// A job names a leniency, counts how often it was used, and marks the calls in the rows.
func TestJobAcceptsALeniency(t *testing.T) {
	r := cmd.Builtin()
	cmd.RegisterPolicy(r, "scripted", "", func(none) (policy.Policy, error) {
		return scripted.New(func(context.Context, scripted.Call) ([]rollout.TokenID, error) {
			return append(scripted.Encode(`{"name": "submit", "arguments": {"answer": 1}}</tool_call>`), scripted.IMEnd), nil
		}), nil
	})
	const text = "tasks: {count: 2}\nenv: {kind: calculator}\npolicy: {kind: scripted}\nsearch: {kind: group, size: 2}\n"
	var out, errs bytes.Buffer
	dir := newDir(t)
	code := cmd.Run(t.Context(), r, []string{"run", "--quiet", "--json", "--out", dir, jobFile(t, text+"parser: {kind: hermes, accept: [missing_marker]}")}, &out, &errs)
	require.Equal(t, cmd.ExitDone, code, errs.String())
	var sum job.Summary
	require.NoError(t, json.Unmarshal(out.Bytes(), &sum))
	require.Equal(t, map[rollout.Leniency]int{"missing_marker": 4}, sum.Accepted)
	require.Equal(t, 4, sum.Stops[rollout.StopAnswered], "%v", sum.Stops)
	_, shown, _ := focus(t, "inspect", dir)
	id := regexp.MustCompile(`[0-9a-f]{16}  task`).FindString(shown)
	_, shown, _ = focus(t, "inspect", dir, strings.TrimSuffix(id, "  task"))
	require.Contains(t, shown, "call submit (ok, accepted by missing_marker)")

	errs.Reset()
	code = cmd.Run(t.Context(), r, []string{"run", "--out", newDir(t), jobFile(t, text+"parser: {kind: hermes, accept: [missing]}")}, &out, &errs)
	require.Equal(t, cmd.ExitRefused, code)
	require.Contains(t, errs.String(), `parser.accept: no leniency is called "missing"`)
	errs.Reset()
	code = cmd.Run(t.Context(), r, []string{"run", "--out", newDir(t), jobFile(t, text+"parser: {kind: text, accept: [missing_marker]}")}, &out, &errs)
	require.Equal(t, cmd.ExitRefused, code)
	require.Contains(t, errs.String(), "parser.accept: this parser reads no tool calls")
	errs.Reset()
	code = cmd.Run(t.Context(), r, []string{"run", "--out", newDir(t), jobFile(t, text+"parser: {kind: glm, accept: [missing_marker]}")}, &out, &errs)
	require.Equal(t, cmd.ExitRefused, code)
	require.Contains(t, errs.String(), "parser.accept: missing_marker has no effect with this parser")
	errs.Reset()
	code = cmd.Run(t.Context(), r, []string{"run", "--out", newDir(t), jobFile(t, text+"parser: text")}, &out, &errs)
	require.Equal(t, cmd.ExitRefused, code)
	require.Contains(t, errs.String(), "the model has tools (calculator, submit), but the parser does not read tool calls")
	errs.Reset()
	code = cmd.Run(t.Context(), r, []string{"run", "--quiet", "--out", newDir(t), jobFile(t, text+"parser: {accept: [missing_marker]}")}, &out, &errs)
	require.Equal(t, cmd.ExitDone, code, "the kind is auto: %s", errs.String())
}
