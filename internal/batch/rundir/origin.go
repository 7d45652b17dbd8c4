package rundir

import (
	"encoding/json"
	"os"
	"path/filepath"

	"focus/dataset"
)

const originName = "origin.json"

// Origin is origin.json. The plug-in of a trainer writes it into each run train-N, before the job of that run starts.
type Origin struct {
	// ID is random. The id of the run would not do, because runs of the same job have the same one.
	ID string `json:"id"`
	// Began is the time of the start, in seconds since 1970.
	Began float64 `json:"began"`
	// Step is the number of steps that have trained the first weights of the run. It is 0 for a new training.
	Step int `json:"step"`
	// After is the ID of the run that has trained these weights. It is empty if the trainer does not know it.
	After string `json:"after"`
	// Uninterrupted says that the trainer has only replaced its job, and has loaded no checkpoint.
	Uninterrupted bool `json:"uninterrupted"`
}

// ReadOrigin returns the zero value if the file is missing, as in the runs of releases up to 0.8, or if it is damaged.
func ReadOrigin(dir string) Origin {
	var o Origin
	text, err := os.ReadFile(filepath.Join(dir, originName))
	if err != nil || json.Unmarshal(text, &o) != nil {
		return Origin{}
	}
	return o
}

// IsRun reports whether a job has begun to write a run in dir.
func IsRun(dir string) bool {
	for _, name := range []string{RunName, dataset.ManifestName} {
		if _, err := os.Stat(filepath.Join(dir, name)); err == nil {
			return true
		}
	}
	return false
}

// Changing returns the names of the files whose change a reader of a run has to notice. The first one is the folder
// itself, whose time changes when any file is added, replaced or deleted. The last two have the steps and the evaluations.
func Changing() []string {
	return []string{".", dataset.ManifestName, RunName, metricsName, stepsName, evaluationsName}
}
