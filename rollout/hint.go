package rollout

// Hint is what a search gives a branch: the beginning of a reply, or messages before it. It never changes once it is
// given. The success of a hinted rollout is not the policy's alone, so its rows say that it was hinted.
type Hint struct {
	// Begin is the text with which the next reply begins. Inside an unfinished reply, it is the text with which that
	// reply goes on.
	Begin string
	// Say has the messages that the hint adds to the conversation before the next reply.
	Say []Message
}
