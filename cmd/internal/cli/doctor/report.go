package doctor

import (
	"encoding/json"
	"strings"

	"focus/internal/batch/trial"
)

// Report is the result of a test.
type Report struct {
	// Family is model_type in config.json. It may be empty.
	Family string `json:"family,omitempty"`
	// Template names the files with the chat template. It is empty if the folder has none and
	// the built-in ChatML is used.
	Template string `json:"template"`
	// Dialect is the parser that reads the model's tool calls. If none was found, it is empty
	// and Problem says why.
	Dialect string `json:"dialect,omitempty"`
	// Reasoning says where the model's reasoning begins.
	Reasoning string `json:"reasoning"`
	// Stops are the tokens that end a reply.
	Stops []string `json:"stops"`
	// Rewrites says when the chat template changes earlier replies. It is empty if it never
	// does.
	Rewrites []trial.Rewrite `json:"rewrites,omitempty"`
	// Settings has the keys that a job file needs for this model.
	Settings []Setting `json:"settings,omitempty"`
	// Notes says what the chat template refuses, and what focus does about it.
	Notes []string `json:"notes,omitempty"`
	// Warnings has probable mistakes in the folder.
	Warnings []string `json:"warnings,omitempty"`
	// Problem says why no conversation could be played, or why all of them failed, if the
	// reason is known.
	Problem string       `json:"problem,omitempty"`
	Games   []trial.Game `json:"games,omitempty"`
}

// Setting is `parser` in a job file, or a key under `policy:`.
type Setting struct {
	Key   string `json:"key"`
	Value string `json:"value"`
	// Why explains the setting in one sentence.
	Why string `json:"why"`
}

// MarshalJSON adds the verdict.
func (r Report) MarshalJSON() ([]byte, error) {
	type fields Report
	return json.Marshal(struct {
		Verdict string `json:"verdict"`
		Plays   bool   `json:"plays"`
		fields
	}{strings.ReplaceAll(r.Verdict(), "`", ""), r.Plays(), fields(r)})
}

// Plays reports whether every conversation was played without a problem.
func (r Report) Plays() bool {
	if r.Problem != "" || len(r.Games) == 0 {
		return false
	}
	for _, g := range r.Games {
		if len(g.Problems) > 0 {
			return false
		}
	}
	return true
}

// FirstProblem returns the first problem, or an empty text.
func (r Report) FirstProblem() string {
	if r.Problem != "" {
		return r.Problem
	}
	return trial.FirstProblem(r.Games)
}

// Result is the verdict for a person: "works", "works with" and the settings that are needed, or "does not work".
// The JSON of a report has the words of [Report.Verdict], because scripts compare them.
func (r Report) Result() string { return strings.Replace(r.Verdict(), "play", "work", 1) }

// Verdict returns "plays", "plays with" and the settings that are needed, or "does not play".
func (r Report) Verdict() string {
	if !r.Plays() {
		return "does not play"
	}
	if len(r.Settings) == 0 {
		return "plays"
	}
	keys := make([]string, len(r.Settings))
	for i, s := range r.Settings {
		keys[i] = "`" + s.Key + ": " + s.Value + "`"
	}
	return "plays with " + strings.Join(keys, ", ")
}
