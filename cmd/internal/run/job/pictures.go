package job

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"focus/cmd/internal/run/engine"
	"focus/cmd/internal/run/picturecheck"
	"focus/dataset"
	"focus/internal/content"
	"focus/internal/picture"
	"focus/policy"
	"focus/rollout"
)

// checkPictures refuses a job whose first tasks have pictures that a part of it cannot see. A picture that comes later
// stops the job when it reaches that part.
func (ck sourceChecker) checkPictures(ctx context.Context, s *Source) error {
	c := s.Plan.Config
	task := s.firstWithPictures()
	pictures := content.Pictures(task.Messages)
	if pictures == nil {
		return nil
	}
	if ck.model.Can.CheckPictures == nil {
		return c.Policy.Under(fmt.Errorf("the task at %s has an image, and %w: it reads only text; use a vision-language model on vLLM or SGLang, or set tasks.ignore_media; see `focus help pictures`", task.Origin, policy.ErrNoPictures))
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
		return nil // the fault can be that of one row, which the job reports or skips
	}
	return c.Teacher.Under(s.Teacher.CheckPictures(p.Tokens))
}

// offerPictures tells the environment how to find out whether the policy takes pictures.
func (s *Source) offerPictures(ctx context.Context, can policy.Abilities) error {
	use := s.Env.Abilities().UsePictures
	if use == nil {
		return nil
	}
	var check picturecheck.Check
	ask := func(ctx context.Context) error { return check.Ask(ctx, &can) }
	return s.Plan.Config.Env.Under(use(ctx, ask))
}

// Expansions has the ids of a picture by its width and height.
type Expansions map[[2]int][]rollout.TokenID

// expansionsIn returns what the server of a run has made of its pictures.
func expansionsIn(dir string) (Expansions, error) {
	if _, err := os.Stat(filepath.Join(dir, picture.Folder)); err != nil {
		return nil, nil // the rows of a run without pictures are not read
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

// expanding is a policy that asks its server for the ids of pictures.
type expanding interface {
	ExpandPicturesWith(func(rollout.Picture) ([]rollout.TokenID, error))
}

// withoutServer returns p as an absent policy. The rows of the old run say how pictures expand.
func (r *reused) withoutServer(p policy.Policy) absent {
	if r.expansions == nil {
		r.expansions = sync.OnceValues(func() (Expansions, error) { return expansionsIn(r.dir) })
	}
	a := absent{p, r}
	if chat, ok := p.(expanding); ok && p.Abilities().CheckPictures != nil {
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
