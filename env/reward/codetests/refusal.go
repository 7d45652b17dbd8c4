package codetests

import (
	"context"
	"fmt"

	"focus/internal/fault/notice"
)

// blameRefusal returns an error if a reply has failed after Landlock refused something, and the row's tests can be what
// asked for it. The reply then gets no score.
func (s *scorer) blameRefusal(ctx context.Context, tests rowTests, o outcome) error {
	if o.Refused == "" {
		return nil
	}
	if tests.reference == "" {
		// Cases are data, and `assert f(1) == 2` only calls the reply, so only the reply can have asked for what was
		// refused. Other tests in Python can start a server themselves, and then each right reply would get 0.
		if tests.Cases != nil || o.needsOnlyCalls {
			s.warnOfRefusal(o.Refused)
			return nil
		}
		return errNeedsNamespaces("the reply or the tests", o.Refused)
	}
	reference, err := s.runReference(ctx, tests)
	if err != nil {
		return err
	}
	if reference.refused != "" {
		return errNeedsNamespaces("the reference solution", reference.refused)
	}
	// The reference solution shows that the task can be solved without what was refused. So the 0 stays: otherwise a
	// wrong reply could escape it by opening a port.
	s.warnOfRefusal(o.Refused)
	return nil
}

// warnOfRefusal warns that a reply which got 0 after a refusal by Landlock may have been right.
func (s *scorer) warnOfRefusal(refused string) {
	s.warnings.Warn(notice.LandlockRefusal, fmt.Sprintf("a reply has failed after Landlock refused it %q, and may have passed with namespaces. "+
		"Such training sequences have `refused` in the column info. `focus doctor` says how to get namespaces", refused))
}

func errNeedsNamespaces(who, refused string) error {
	return fmt.Errorf("%w under Landlock: %s needed what only a sandbox with namespaces has (%s). `focus doctor` says how to get one", errUnusable, who, refused)
}
