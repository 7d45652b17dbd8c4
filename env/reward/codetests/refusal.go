package codetests

import (
	"context"
	"fmt"
)

// blameRefusal returns an error if a reply has failed after a refusal under Landlock, and the row can be the cause.
func (s *scorer) blameRefusal(ctx context.Context, tests rowTests, o outcome) error {
	if o.Refused == "" {
		return nil
	}
	if tests.reference == "" {
		// Cases are data, so only the reply can have asked. Tests in Python can start a server themselves, and then
		// each right reply would get 0.
		if tests.Cases != nil {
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
	// The task can be solved without it. So the 0 stays: otherwise a wrong reply could escape it by opening a port.
	return nil
}

func errNeedsNamespaces(who, refused string) error {
	return fmt.Errorf("%w under Landlock: %s needed what only a sandbox with namespaces has (%s). `focus doctor` says how to get one", errUnusable, who, refused)
}
