package scoring

import "errors"

// ErrNeedsEnv says that a reward has read the object of an environment that was not kept for it. Objects are kept from
// then on, so the group gets its rewards if it is played again.
var ErrNeedsEnv = errors.New("the reward reads `episode.env`, but its process does not have that object")
