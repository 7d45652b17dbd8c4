package termtask

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"strings"

	"focus/internal/sandbox"
	"focus/internal/task/taskfolder"
)

// harborFolders are the folders that Harbor makes in every container.
var harborFolders = []string{harborLogs, "/logs/agent", "/logs/artifacts"}

func (t *Task) readHarbor(files fs.FS) error {
	c, err := readHarborConfig(files, &table{rented: t.rented})
	if err != nil {
		return fmt.Errorf("%s: %w", taskfolder.HarborFile, err)
	}
	if taskfolder.Has(files, "trajectory.json") {
		return unsupported("a conversation from which the agent goes on (trajectory.json)")
	}
	if err := checkScript(files, "tests/test.sh"); err != nil && !c.testsInImage(files) {
		return err
	}
	for _, key := range c.unknownKeys {
		t.Warnings = append(t.Warnings, fmt.Sprintf("%s: the key %s is ignored, as in Harbor 0.32, which does not know it", taskfolder.HarborFile, key))
	}
	t.Kind = Harbor
	t.AgentTime = c.agent.timeout
	t.testTimeout = c.verifier.timeout
	t.testEnv = c.verifier.env
	t.network.setUp = c.environment.network
	t.network.agent = c.agent.network
	t.network.verifier = c.verifier.network
	if err := t.readHarborContainer(files, c.environment); err != nil {
		return err
	}
	t.user = cmp.Or(c.agent.user, t.serviceUser)
	t.test = func(ctx context.Context, box *sandbox.Box) (report, error) {
		return t.testHarbor(ctx, box, files, c)
	}
	if c.separate != nil {
		t.network.verifier = t.network.agent // with a separate verifier, no test runs in the model's sandbox
		if err := t.readVerifierTask(files, c); err != nil {
			return err
		}
	}
	return t.readHarborSolution(files, c.solutionEnv)
}

// readHarborContainer reads a Harbor task's folder `environment`, and then the section `environment` of task.toml,
// which takes precedence.
func (t *Task) readHarborContainer(files fs.FS, e harborEnvironment) error {
	if t.rented {
		return t.rentContainer(files, "environment", e)
	}
	if err := t.readHarborImage(files, e.image); err != nil {
		return err
	}
	t.Limits.Memory = cmp.Or(e.limits.Memory, t.Limits.Memory)
	t.Limits.Disk = e.limits.Disk
	// Harbor puts the task's compose file after its own (harbor/environments/docker/docker.py), so that file decides.
	t.Limits.CPUs = cmp.Or(t.Limits.CPUs, e.limits.CPUs)
	t.env = append(t.env, e.env...)
	t.dir = cmp.Or(e.workdir, t.dir)
	if e.health.command != "" {
		t.health = append(t.health, e.health)
	}
	t.addHarborFolders()
	return nil
}

func (t *Task) addHarborFolders() {
	t.folders = append(t.folders, harborFolders...)
	t.setUp = func(ctx context.Context, box *sandbox.Box) error {
		// The image can already have these folders, writable only by root. See ensure_dirs in
		// harbor/environments/base.py.
		chmod := sandbox.Cmd{Args: append([]string{"chmod", "777"}, harborFolders...), AsRoot: true, Time: setUpTimeout}
		_, err := mustRun(ctx, box, "chmod of the folders in /logs", chmod)
		return err
	}
}

// readHarborSolution reads the reference solution of a Harbor task, which is run as in harbor/agents/oracle.py.
func (t *Task) readHarborSolution(files fs.FS, variables map[string]string) error {
	const script = "solution/solve.sh"
	if !taskfolder.Has(files, script) {
		return nil
	}
	if err := checkScript(files, script); err != nil {
		return err
	}
	t.Solution, _ = taskfolder.Text(files, script) // a script that is not UTF-8 can still be played
	env, errEnv := resolveHarborVariables(variables)
	if errEnv != nil {
		// Only the reference solution needs a variable of the host, such as an API key. So the task goes without a
		// reference solution, and the model can still play it.
		return nil
	}
	t.solve = func(ctx context.Context, box *sandbox.Box) error {
		if err := errors.Join(putFolder(ctx, box, "/solution", files, "solution"), putScript(ctx, box, "/"+script, files, script)); err != nil {
			return err
		}
		solve := bash("(/"+script+") >/logs/agent/oracle.txt 2>&1", t.solveTimeout())
		solve.Env = append([]string{"DEBIAN_FRONTEND=noninteractive"}, env...)
		_, err := box.Run(ctx, solve)
		return err
	}
	return nil
}

// checkScript returns an error if a script is missing, or cannot run because of its line ends.
func checkScript(files fs.FS, name string) error {
	text, err := fs.ReadFile(files, name)
	if errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%s: %w", name, fs.ErrNotExist)
	}
	if first, _, _ := strings.Cut(string(text), "\n"); strings.HasSuffix(first, "\r") {
		// The script is not converted, because the same checkout has also changed the data that the tests compare with.
		return fmt.Errorf("%s has the line ends of Windows (CRLF), which bash cannot read: "+
			"get the task again with `git -c core.autocrlf=false clone`, or convert its files with dos2unix", name)
	}
	return err
}

// readHarborImage reads the image from a Harbor task's folder `environment`. ref is the key docker_image, which takes
// precedence over a Dockerfile.
func (t *Task) readHarborImage(files fs.FS, ref string) error {
	// This is the command in harbor/environments/docker/docker-compose-build.yaml. It replaces the command of the
	// image.
	t.command = []string{"sh", "-c", keepAlive}
	hasDockerfile := taskfolder.Has(files, "environment/Dockerfile")
	hasCompose := taskfolder.Has(files, "environment/docker-compose.yaml")
	if hasDockerfile {
		folder, err := fs.Sub(files, "environment")
		if err != nil {
			return err
		}
		t.Image = Image{Context: folder, Dockerfile: "Dockerfile"}
	}
	if hasCompose {
		if err := t.readCompose(files, "environment/docker-compose.yaml"); err != nil {
			return err
		}
	}
	if ref != "" {
		t.Image = Image{Ref: ref}
	}
	if !hasDockerfile && !hasCompose && taskfolder.Has(files, "environment") {
		// No build puts these files into the image, so they are copied into the working folder.
		t.copies = append(t.copies, fileCopy{files, "environment", "."})
	}
	return nil
}
