package blame

// CauseReplayDiffers is the cause of the failure of a branch whose replay did not give the recorded state.
const CauseReplayDiffers = "replay_differs"
