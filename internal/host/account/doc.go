// Package account divides the wall time of a rollout among the parts of [rollout.Seconds].
//
// The engine gives each expansion a clock, and code below it says what it is doing:
//
//	defer account.Begin(ctx, account.Environment).End()
//
// Invariants:
//
//  1. A moment counts for one activity: of those that are open, the last in the order of the constants. So a tool
//     that asks the policy counts for the server meanwhile, and two tools that run at once count once.
//  2. A moment without an open activity is not counted.
//  3. [Charge] moves time between activities, and never changes the total.
//  4. Without a clock in the context, Begin does nothing. No row depends on a clock.
package account
