// Package child starts processes that answer on their standard output, such as scorers and
// Python workers, and ends them for certain.
//
// Invariants:
//
//  1. The process is killed when focus ends, however that happens.
//  2. When the process ends, for any reason, the processes that it started are killed too,
//     unless they left its process group. So are those of a process that is killed by rule 1.
//  3. [Process.Done] does not wait for the end of the output, because a process that was left
//     behind could hold the output open.
//  4. Ctrl-C in a terminal does not reach the process, so focus can end it in order.
//
// Example:
//
//	p, err := child.Start(exec.Command("node", "score.js"), &log)
//	fmt.Fprintln(p.In, request)
//	answer, err := bufio.NewReader(p.Out).ReadString('\n')
//	err = p.Close(time.Second)
//
// [StartTree] is for a command that runs once, such as an agent program. On Linux it also kills the
// processes that have left the process group.
//
// The package does not know what is sent, and it does not start a process again.
package child
