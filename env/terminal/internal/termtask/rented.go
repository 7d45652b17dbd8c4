package termtask

import (
	"context"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strings"

	"focus/internal/client/downloads"
	"focus/internal/fault/blame"
	"focus/internal/sandbox"
	"focus/internal/task/taskfolder"
	"focus/rollout"
)

// ReadRented is [Read] for the sandboxes of sandbox.harbor. Harbor itself then starts the containers of its own
// tasks, so these can have several, GPUs, and a verifier in a sandbox of its own.
func ReadRented(from rollout.Task) (*Task, error) { return (&Task{rented: true}).read(from) }

// separateVerifier describes the container of a verifier that does not run in the model's sandbox. It is the section
// verifier.environment of task.toml, or else a copy of the section environment.
type separateVerifier struct {
	harborEnvironment
	// own says that task.toml has a section verifier.environment.
	own bool
}

// readSeparateVerifier reads whether the verifier has a container of its own. It follows _resolve_mode in
// harbor/models/task/verifier_mode.py. It returns nil if the tests run in the model's sandbox.
func readSeparateVerifier(verifier *table, shared harborEnvironment) *separateVerifier {
	mode := verifier.text("environment_mode")
	own := verifier.values["environment"] != nil
	switch {
	case mode != "" && mode != "shared" && mode != "separate" || mode == "shared" && own:
		verifier.bad("environment_mode", mode, "separate, or shared without verifier.environment")
	case own:
		return &separateVerifier{readHarborEnvironment(verifier.section("environment")), true}
	case mode == "separate":
		return &separateVerifier{harborEnvironment: shared}
	}
	return nil
}

// rentContainer reads the container of a task for sandbox.harbor, in place of [Task.readHarborContainer]. Harbor itself
// then handles its healthcheck and its files.
func (t *Task) rentContainer(files fs.FS, folder string, e harborEnvironment) (err error) {
	t.environment = &sandbox.Environment{Section: maps.Clone(e.section)}
	if taskfolder.Has(files, folder) {
		t.environment.Files, err = fs.Sub(files, folder)
	}
	// Pass the variables resolved, because Harbor would resolve them with the variables of the host.
	variables := map[string]string{}
	for _, variable := range e.env {
		name, value, _ := strings.Cut(variable, "=")
		variables[name] = value
	}
	t.environment.Section["env"] = variables
	t.setImage(e.image)
	t.env = e.env
	t.dir = e.workdir
	t.addHarborFolders()
	return err
}

func (t *Task) setImage(ref string) {
	delete(t.environment.Section, "docker_image")
	if ref != "" {
		t.environment.Section["docker_image"] = ref
	}
}

// readVerifierTask makes a second task that describes the sandbox of a separate verifier. It follows
// resolve_verifier_environment_definition in harbor/models/task/verifier_mode.py.
func (t *Task) readVerifierTask(files fs.FS, c harborConfig) error {
	v := &Task{Kind: Harbor, rented: true, key: t.key, id: t.id, testTimeout: t.testTimeout, testEnv: t.testEnv}
	v.network.setUp = c.separate.network
	v.network.agent = c.verifier.network
	v.network.verifier = c.verifier.network
	folder := "environment"
	image := c.environment.image
	if c.testsInImage(files) {
		folder = "tests"
		image = ""
		if c.separate.own {
			image = c.separate.image
		}
	}
	if err := v.rentContainer(files, folder, c.separate.harborEnvironment); err != nil {
		return err
	}
	v.setImage(image)
	v.environment.Verifier = true
	v.environment.HasTests = folder == "tests"
	hooks := c.hooks
	c.hooks = nil // the hooks run in the model's sandbox, not in the verifier's
	v.test = func(ctx context.Context, box *sandbox.Box) (report, error) {
		v := *v
		v.RewardKey = t.RewardKey // the job sets the reward key after the task is read
		return v.testHarbor(ctx, box, files, c)
	}
	t.verifier = &verifierTask{v, hooks, c.artifacts}
	return nil
}

// testsInImage reports whether the verifier has an image of its own, which has the tests.
func (c harborConfig) testsInImage(files fs.FS) bool {
	if c.separate == nil {
		return false
	}
	namesImage := c.separate.own && c.separate.image != ""
	return namesImage || taskfolder.Has(files, "tests/Dockerfile") || taskfolder.Has(files, "tests/docker-compose.yaml")
}

// verifierTask is a verifier in a sandbox of its own, which gets only the artifacts of the model.
type verifierTask struct {
	*Task
	hooks     []harborHook
	artifacts []any
}

// verifySeparately runs the verifier in a sandbox of its own, which gets the artifacts of the model. It follows _run in
// harbor/trial/single_step.py.
func (r *Runner) verifySeparately(ctx context.Context, t *Task, tr *traffic, box *sandbox.Box) (report, error) {
	v := t.verifier
	artifacts := &sandbox.Artifacts{List: v.artifacts}
	defer artifacts.Remove()
	if err := t.collect(ctx, box, artifacts); err != nil {
		return report{}, err
	}
	// Close the model's sandbox first, because under a quota of the provider the verifier's sandbox may need its place.
	box.Close()
	fresh, err := r.open(ctx, v.Task, tr)
	if err != nil {
		return report{}, err
	}
	defer fresh.Close()
	if err := fresh.Rented().Deliver(ctx, artifacts); err != nil {
		return report{}, err
	}
	return r.testLinked(ctx, v.Task, tr, fresh, func() (report, error) { return v.test(ctx, fresh) })
}

// collect runs the hooks of verifier.collect and fetches the artifacts from the model's containers. It follows
// _collect_artifacts_phased in harbor/trial/trial.py.
func (t *Task) collect(ctx context.Context, box *sandbox.Box, artifacts *sandbox.Artifacts) error {
	var own, others []harborHook
	var services []string
	for _, hook := range t.verifier.hooks {
		if hook.inMain() {
			own = append(own, hook)
		} else {
			others = append(others, hook)
			services = appendNew(services, hook.service)
		}
	}
	for _, artifact := range artifacts.List {
		keys, _ := artifact.(map[string]any)
		if service, _ := keys["service"].(string); service != "" && service != sandbox.MainService {
			services = appendNew(services, service)
		}
	}
	if err := t.runHooks(ctx, box, own); err != nil {
		return err
	}
	if err := box.Rented().Collect(ctx, artifacts, sandbox.MainService); err != nil || services == nil {
		return err
	}
	if err := box.Rented().StopMain(ctx); err != nil {
		return err
	}
	if err := t.runHooks(ctx, box, others); err != nil {
		return err
	}
	return box.Rented().Collect(ctx, artifacts, services...)
}

func (h harborHook) inMain() bool { return h.service == "" || h.service == sandbox.MainService }

// rentedSpec adds the networks and the image to the description of a sandbox of sandbox.harbor.
func (r *Runner) rentedSpec(ctx context.Context, t *Task, s *sandbox.Spec) (err error) {
	if err := r.Host.CheckNetwork(r.networkOf(t, modelPhase), r.networkOf(t, verifierPhase)); err != nil {
		return err
	}
	// The order matters: Harbor takes the second network for the model's.
	for _, p := range []phase{setUpPhase, modelPhase, referencePhase, verifierPhase} {
		s.Networks = append(s.Networks, r.networkOf(t, p))
	}
	if t.environment != nil {
		s.Image, err = r.Host.Define(ctx, fmt.Sprint("task ", t.id, " ", t.key, " ", t.environment.Verifier), *t.environment, s.Image)
	}
	if blame.IsBadTask(err) {
		r.leaveOut(t, err)
	}
	return err
}

// networkOf returns the network access of a rented sandbox in a phase: what the task allows, narrowed by
// sandbox.downloads and sandbox.hosts.
func (r *Runner) networkOf(t *Task, p phase) sandbox.Network {
	isVerifier := t.environment != nil && t.environment.Verifier
	if p == modelPhase && r.Host.Downloads == sandbox.DownloadsTests && !isVerifier {
		return sandbox.Network{Restricted: true}
	}
	policy := t.policy(p)
	allowed := downloads.Hosts(r.Host.Hosts)
	switch {
	case allowed == nil:
		return sandbox.Network{Restricted: policy.restricted, Hosts: policy.hosts}
	case !policy.restricted:
		return sandbox.Network{Restricted: true, Hosts: allowed}
	}
	// Keep the hosts that both the task and the job allow. If one has a pattern and the other a name below it, the name
	// stays.
	both := slices.DeleteFunc(slices.Concat(policy.hosts, allowed), func(host string) bool {
		inJob := slices.Contains(allowed, host) || allowed.Has(host)
		inTask := slices.Contains(policy.hosts, host) || policy.allows(host)
		return !inJob || !inTask
	})
	slices.Sort(both)
	return sandbox.Network{Restricted: true, Hosts: slices.Compact(both)}
}

// enterPhase gives a sandbox of sandbox.harbor the network access of a phase of its task.
func (r *Runner) enterPhase(ctx context.Context, t *Task, box *sandbox.Box, p phase) error {
	return box.Rented().SetNetwork(ctx, r.networkOf(t, p))
}
