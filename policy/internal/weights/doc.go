// Package weights gives running inference servers a new checkpoint, and examines weights that a trainer has sent.
//
// Invariants:
//
//  1. No server is paused before the checkpoint has been examined.
//  2. All replicas take each step at the same time, so their order does not matter. One that fails a step, or takes far
//     longer for it than another one that seems to have done the work, takes no further step.
//  3. A replica gets the new name while it is paused, so no token of the old weights has it.
//     A process that has restarted since it loaded does not keep that name.
//  4. A replica whose weights are in doubt stays paused, without the new name. It is resumed only for a check.
//  5. Once servers are paused, a cancelled context no longer stops the update.
//  6. A replica with data-parallel ranks gets each step once. The check asks each rank.
//  7. A sleeping server gets the memory for its weights before the load, and that for its cache after it.
//  8. Checksums stop a replica only with proof. That they are unchanged is none: a step may change nothing.
//  9. A replica does not keep the new name if the files have changed while it read them.
//  10. A replica gets no load while the request for an earlier one is open.
//
// It waits for no sample before it has resumed a server, so the same update also repairs one that stayed paused.
//
// # What checksums prove
//
// A sample of a checkpoint's tensors is hashed in float32, bfloat16 and float16. A tensor counts as changed only
// if it differs in all three, so a step that rounds away passes. A replica fails in these cases:
//
//   - A changed tensor still has the values of the earlier checkpoint.
//   - A tensor has changed since the last load, but no checksum has, and the server does not quantise.
//   - No checksum has changed, a tensor equals the checkpoint's in one layer but not in another, and the server
//     does not quantise.
//   - It had the same checksums as another replica or rank, and now differs. Both fail, unless the checkpoint
//     shows which is right. Replicas with different tensor parallelism are not compared.
//
// A training goes on asking for checksums while an update has a replica that has lost one, and has not proven one since.
// Otherwise it stops asking when two updates have changed the checksums, or after eight updates.
package weights
