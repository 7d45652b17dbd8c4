package job

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"focus/dataset"
	"focus/internal/batch/engine"
	"focus/internal/turn/content"
	"focus/internal/turn/picture"
	"focus/policy"
	"focus/rollout"
)

// checkPictures refuses a source whose first tasks have images that the policy, the value model or the teacher cannot
// see. An image in a later task stops the job when it reaches such a model.
func (ck sourceChecker) checkPictures(ctx context.Context, s *Source) error {
	c := s.Plan.Config
	task := s.firstWithPictures()
	pictures := content.Pictures(task.Messages)
	if pictures == nil {
		return nil
	}
	if ck.model.Can.CheckPictures == nil {
		return c.Policy.Under(fmt.Errorf("the task at %s has an image, and %w: it reads only text; use a vision-language model on vLLM or SGLang, or set tasks.ignore_media; see `focus help images`", task.Origin, policy.ErrNoPictures))
	}
	if err := ck.model.Can.CheckPictures(ctx); err != nil {
		return c.Policy.Under(err)
	}
	if ck.algorithm.Values.exists() && !ck.algorithm.Values.ReadsPictures {
		return c.Value.Under(engine.ErrBlindValues)
	}
	if s.Teacher == nil {
		return nil
	}
	p, err := ck.model.Policy.Prepare([]rollout.Message{rollout.User("").WithPicture(pictures[0])}, nil)
	if err != nil {
		return nil // only this row may be bad, and the job reports or skips it later
	}
	return c.Teacher.Under(s.Teacher.CheckPictures(p.Tokens))
}

// Expansions has the token ids that stand for an image in a prompt, by the width and height of the image.
type Expansions map[[2]int][]rollout.TokenID

// expansionsIn reads from the training sequences of a run which token ids its server has given to images of each size.
func expansionsIn(dir string) (Expansions, error) {
	if _, err := os.Stat(filepath.Join(dir, picture.Folder)); err != nil {
		return nil, nil // the run has no images, so its training sequences are not read
	}
	run, err := dataset.Read(dir)
	if err != nil {
		return nil, fmt.Errorf("read the images of %s: %w", dir, err)
	}
	all := Expansions{}
	for s, err := range run.Samples() {
		if err != nil {
			return nil, fmt.Errorf("read the images of %s: %w", dir, err)
		}
		for _, p := range s.Pictures {
			if size := [2]int{int(p.Width), int(p.Height)}; all[size] == nil {
				all[size] = slices.Clone(s.TokenIDs[p.Start:p.End()])
			}
		}
	}
	return all, nil
}

// pictureExpander is a policy that asks its server for the token ids of images, and can be given a function to ask
// instead.
type pictureExpander interface {
	ExpandPicturesWith(func(rollout.Picture) ([]rollout.TokenID, error))
}

// withoutServer wraps a policy so that it needs no server and samples no new reply. The token ids of images then come
// from the training sequences of the reused run.
func (r *reused) withoutServer(p policy.Policy) absent {
	if r.expansions == nil {
		r.expansions = sync.OnceValues(func() (Expansions, error) { return expansionsIn(r.dir) })
	}
	a := absent{p, r}
	if chat, ok := p.(pictureExpander); ok && p.Abilities().CheckPictures != nil {
		chat.ExpandPicturesWith(a.expand)
	}
	return a
}

func (a absent) expand(p rollout.Picture) ([]rollout.TokenID, error) {
	all, err := a.old.expansions()
	if err != nil {
		return nil, err
	}
	ids := all[[2]int{p.Width, p.Height}]
	if ids == nil {
		return nil, fmt.Errorf("no training sequence has an image of %d×%d pixels: %w", p.Width, p.Height, a.error())
	}
	return ids, nil
}
