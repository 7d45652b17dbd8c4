package hub

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"

	"focus/internal/client/weightfiles"
)

// Folders returns the files of the checkpoint in a folder, which for an adapter include those of its base model. It
// asks no hub: [Checkpoint] downloads a base model.
func Folders(folder string) (weightfiles.Folders, error) {
	return withBase(context.Background(), folder, func(fs.FS) error { return nil }, func() (*client, error) {
		c, err := fromEnvironment(nil, nil)
		if err == nil {
			c.offline = true
			c.whyOffline = "nothing is downloaded at this point: get it with `hf download`, or name a folder"
		}
		return c, err
	})
}

// withBase finds the base model, if a folder has an adapter. accept sees both as one folder. If it is nil, the base
// model needs no weights.
func withBase(ctx context.Context, folder string, accept Accept, connect connector) (weightfiles.Folders, error) {
	own := os.DirFS(folder)
	if !weightfiles.IsAdapter(own) {
		return weightfiles.Folders{Own: folder}, nil
	}
	model, err := weightfiles.BaseOf(folder)
	if err != nil {
		return weightfiles.Folders{}, fmt.Errorf("adapter %s: %w", folder, err)
	}
	var check checker
	var refusal error
	if accept != nil {
		check = func(base string) error {
			if weightfiles.IsAdapter(os.DirFS(base)) && !isSameFolder(base, folder) {
				return errors.New("it is an adapter too: merge it into its own base model")
			}
			refusal = accept(weightfiles.Folders{Own: folder, Base: base})
			return refusal
		}
	}
	base, err := find(ctx, model, check, connect)
	if err != nil && refusal == nil {
		err = fmt.Errorf("adapter %s needs the model %s, which base_model_name_or_path in its %s names: %w", folder, model, weightfiles.AdapterConfig, err)
	}
	return weightfiles.Folders{Own: folder, Base: base}, err
}

func isSameFolder(a, b string) bool {
	first, errA := os.Stat(a)
	second, errB := os.Stat(b)
	return errA == nil && errB == nil && os.SameFile(first, second)
}
