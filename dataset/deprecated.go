package dataset

import (
	"context"

	"focus/dataset/taskfile"
	"focus/rollout"
)

// This file keeps names of earlier releases. See docs/upgrading.md.

// Deprecated: Use [Sampling].
type Law = Sampling

// Deprecated: [Shard.Name] includes the folder.
const ShardsDir = shardsDir

// Deprecated: Read the rule from the metadata of a shard.
const OwnershipRule = ownershipRule

// Deprecated: Use [Read] and [Run].Manifest.
func ReadManifest(dir string) (Manifest, error) { return readManifest(dir) }

// Deprecated: Use [taskfile.Read].
func ReadTasks(path string) ([]rollout.Task, error) {
	table, err := taskfile.Read(context.Background(), path, taskfile.Options{})
	if err != nil {
		return nil, err
	}
	return table.Tasks, nil
}
