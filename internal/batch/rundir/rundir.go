package rundir

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"focus/dataset"
	"focus/policy"
	"focus/rollout"
)

// Names of files in the folder of a run. Package dataset has the others.
const (
	lockName    = "LOCK"
	RunName     = "run.json"
	metricsName = "metrics.jsonl"
	RepliesName = "replies"
	// SessionsName is the folder of open sessions; see env.Abilities.
	SessionsName = "sessions"
	printedName  = "python.log"
)

// Rules is the stamp of the rules that decide what the model is asked, and what its replies are worth. Raise it once in
// a release that changes the rows of an unchanged job. No code keeps the behaviour of an older stamp.
const Rules = 9

// File is run.json. It describes the run. It is written once, and again when a training goes on under other rules.
type File struct {
	FormatVersion int                `json:"format_version"`
	RunID         rollout.RunID      `json:"run_id"`
	Name          string             `json:"name"`
	Seed          int64              `json:"seed"`
	Config        json.RawMessage    `json:"config"`
	ConfigSHA256  string             `json:"config_sha256"`
	Policy        policy.Description `json:"policy"`
	Parser        string             `json:"parser,omitempty"`
	Tasks         int                `json:"tasks"`
	TasksSHA256   string             `json:"tasks_sha256,omitempty"`
	// Driven says that a trainer decides which tasks are played.
	Driven bool `json:"driven,omitempty"`
	// Reused is the run whose replies were used again.
	Reused rollout.RunID `json:"reused_run_id,omitempty"`
	// ReusedDir is the absolute path of its folder.
	ReusedDir string `json:"reused_dir,omitempty"`
	// Predecessors names the unfinished runs after which this one has started over, the oldest first. Their folders
	// are beside its own.
	Predecessors []string `json:"predecessors,omitempty"`
	// SolvedHash names the conversations of tasks.start.from.
	SolvedHash string `json:"solved_hash,omitempty"`
	// Code has the SHA-256 of the user's Python files, as [python.Host.Files] names them.
	Code     map[string]string `json:"code_sha256,omitempty"`
	Warnings []string          `json:"warnings,omitempty"`
	Version  string            `json:"focus_version"`
	// Rules is the constant [Rules] of the program that began the run, or 0. A training has that of its last start.
	Rules int `json:"rules,omitempty"`
	// RootWeights has an entry for each source that had tasks at the start.
	RootWeights map[string]RootWeight `json:"root_weights,omitzero"`
	// Teachers are by their keys in the job.
	Teachers map[string]Teacher `json:"teachers,omitempty"`
}

// RootWeight is the stored form of engine.RootWeight.
type RootWeight struct {
	Planned    int  `json:"planned"`
	MayBeGroup bool `json:"may_be_group,omitempty"`
}

// Teacher describes a teacher. Its answers are logged under Name.
type Teacher struct {
	Name    string                `json:"name"`
	Version rollout.PolicyVersion `json:"version"`
	Policy  policy.Description    `json:"policy"`
	// Absent says that its answers come from a reused run, without a server.
	Absent bool `json:"absent,omitempty"`
}

// CheckOut refuses a folder that cannot be used for a run. It writes nothing.
func CheckOut(dir string) error {
	info, err := os.Stat(dir)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return fmt.Errorf("output %s: %w", dir, err)
	case !info.IsDir():
		return fmt.Errorf("output %s: is a file", dir)
	}
	for _, name := range []string{RunName, dataset.ManifestName} {
		if _, err := os.Stat(filepath.Join(dir, name)); err == nil {
			return fmt.Errorf("output %s: %w (it has %s)", dir, dataset.ErrHoldsRun, name)
		}
	}
	return nil
}

// Read reads run.json.
func Read(dir string) (f File, err error) {
	b, err := os.ReadFile(filepath.Join(dir, RunName))
	if err != nil {
		return f, err
	}
	if err := json.Unmarshal(b, &f); err != nil {
		return f, fmt.Errorf("it is not JSON: %w", err)
	}
	var config bytes.Buffer // without the indentation of run.json
	if json.Compact(&config, f.Config) == nil {
		f.Config = config.Bytes()
	}
	return f, nil
}

// CheckRunFile checks that run.json belongs to the run in the manifest.
func CheckRunFile(dir string, id rollout.RunID) error {
	f, err := Read(dir)
	if err != nil {
		return err
	}
	if f.RunID != id {
		return fmt.Errorf("it belongs to run %q, but the manifest to run %q", f.RunID, id)
	}
	if f.configHash() != f.ConfigSHA256 {
		return errors.New("the config does not match its hash")
	}
	return nil
}

func (f File) configHash() string { return fmt.Sprintf("%x", sha256.Sum256(f.Config)) }

// Write writes run.json, with the hash of its job. disk is nil for the file system of the operating system.
func (f File) Write(disk dataset.FS, dir string) error {
	f.ConfigSHA256 = f.configHash()
	b, err := json.MarshalIndent(f, "", "  ")
	if err != nil {
		return fmt.Errorf("write %s: %w", RunName, err)
	}
	return dataset.WriteFile(disk, filepath.Join(dir, RunName), append(b, '\n'))
}
