package blame

// CauseReplayDiffers is the cause of the failure of a branch whose replay did not give the recorded state.
const CauseReplayDiffers = "replay_differs"

// NotReproduced begins the cause of a branch that a program did not play as its parent. The reason follows.
const NotReproduced = "not_reproduced_"
