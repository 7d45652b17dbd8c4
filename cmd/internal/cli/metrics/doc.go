// Package metrics serves /metrics for Prometheus and /healthz from a process that runs a job or works for one.
//
//	process := metrics.New("run", secrets)
//	server, err := metrics.Listen(":9464", process)
//	if err != nil {
//		return err
//	}
//	defer server.Close()
//	_, err = plan.Run(ctx, job.Options{Began: process.Began, Report: process.Report})
//	process.End(err)
//
// These rules hold:
//
//  1. A scrape reads the last report of the job from memory. It reads no file, and its size does not grow with the run.
//  2. Counters begin at 0 in each process and never fall. Prometheus would take a lower value for a restart, and would
//     count all of it as new.
//  3. The routes need no key, so labels have only names: no text of a task or an error, and of a server's address only
//     the scheme, the host and the port.
//  4. /healthz fails only after the job has ended with an error. A restart does not help a process that starts, or that
//     waits for a server or a coordinator.
package metrics
