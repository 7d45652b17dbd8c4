// Package toolpicture has the rules for a picture that a tool returns.
//
//  1. The pictures in a server's answer stay [Unchecked] until the end of the step. To decode a picture and to ask
//     whether the policy takes one can be slow. Neither may use up the time of a tool call, whose limit counts as a
//     mistake of the model.
//  2. A picture that cannot be shown is the environment's fault, unless the call shows a cause in the model's tokens.
//     The rollout then gets no score.
//  3. If the model has caused it, it reads a note in place of the picture, and goes on.
package toolpicture
