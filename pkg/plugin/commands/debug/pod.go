// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package debug

import (
	"context"
	"errors"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	corev1client "k8s.io/client-go/kubernetes/typed/core/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/cluster"
	"example.io/coredump/pkg/plugin/dumpfiles"
)

// openInPod runs the debugger in a pod with the crashed image, and deletes the pod afterwards.
func openInPod(ctx context.Context, d *dumpfiles.Downloader, dump *v1alpha1.CoreDump, o *options) (err error) {
	image := crashedImage(dump)
	if image == "" {
		return fmt.Errorf("container image of dump %s is unknown; use --executable to debug on your machine", dump.Name)
	}
	if err := d.RequirePermissions(ctx, d.Namespace, cluster.PodPermissions...); err != nil {
		return err
	}
	if o.program == "" {
		o.program = dump.Spec.Process.Executable
	}
	executable := ""
	switch {
	case path.IsAbs(o.program):
		executable = rootPlaceholder + path.Clean(o.program)
	case o.debugger == "delve":
		return cli.Usagef("delve requires the path of the executable, which is unknown; specify it with --program")
	default:
		fmt.Fprintln(d.App.ErrOut, "warning: path of the executable is unknown; specify --program to see function names")
	}
	o.pullSecrets = append(slices.Clone(o.pullSecrets), pullSecretsOf(ctx, d, dump)...)
	if o.imageAccess == accessAuto {
		o.imageAccess = supportedAccess(d)
	}
	pods := d.Core.CoreV1().Pods(d.Namespace)
	pod, err := createPod(ctx, pods, newPod(dump, image, o))
	if err != nil {
		return err
	}
	fmt.Fprintf(d.App.ErrOut, "debug pod %s: crashed image %s, debugger image %s\n", pod.Name, cli.Line(image), o.image)
	defer func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), deleteTimeout)
		defer cancel()
		if e := pods.Delete(ctx, pod.Name, metav1.DeleteOptions{GracePeriodSeconds: new(int64(0))}); e != nil {
			e = fmt.Errorf("failed to delete the debug pod; run kubectl delete pod %s %s: %w", pod.Name, d.App.Scope(d.Namespace), e)
			err = errors.Join(err, e)
		}
	}()
	if err := waitForPod(ctx, d, pod.Name, o); err != nil {
		return err
	}
	if err := copyCore(ctx, d, dump, pod.Name); err != nil {
		return fmt.Errorf("copy core to the debug pod: %w", err)
	}
	selection, err := ScriptOptions(ctx, d, dump, o.debugger, o.origin, func(name, content string) (string, error) {
		file := path.Join(coreDir, name)
		return file, writeInPod(ctx, d, pod.Name, file, strings.NewReader(content))
	})
	if err != nil {
		return fmt.Errorf("copy script to the debug pod: %w", err)
	}
	args := commandLine(o.debugger, rootPlaceholder, executable, coreFile, append(selection, o.debuggerArgs...))
	// On a terminal, kubectl passes Ctrl-C to the debugger as input. Signals end the session.
	err = d.App.RunDebugger(ctx, cli.Program{Args: execCommand(d, pod.Name, args)})
	if ctx.Err() != nil {
		return ctx.Err() // instead of the exit code of kubectl
	}
	return err
}

// createPod creates a pod of newPod. If admission refuses its user or its groups, createPod tries
// once more without them, because OpenShift then assigns IDs from the range of the namespace. The
// pod keeps runAsNonRoot, so the kubelet never starts it as root.
func createPod(ctx context.Context, pods corev1client.PodInterface, pod *corev1.Pod) (*corev1.Pod, error) {
	created, err := pods.Create(ctx, pod, metav1.CreateOptions{})
	if refusesIDs(err) {
		s := pod.Spec.SecurityContext
		s.RunAsUser = nil
		s.RunAsGroup = nil
		s.FSGroup = nil
		created, err = pods.Create(ctx, pod, metav1.CreateOptions{})
	}
	// RBAC allows the pod, so a quota, a LimitRange or a policy has refused it. By default, a
	// ValidatingAdmissionPolicy answers 422, and a webhook 400.
	refused := apierrors.IsForbidden(err) || apierrors.IsInvalid(err) || apierrors.IsBadRequest(err)
	if refused && !refusesIDs(err) {
		return nil, fmt.Errorf("create debug pod: %w\n"+
			"If its resources are the reason, specify others with --requests and --limits.\n"+
			"If it lacks labels, add them with --labels", err)
	}
	if err != nil {
		return nil, fmt.Errorf("create debug pod: %w", err)
	}
	return created, nil
}

// idFields matches the names of the fields with the user and the groups of a pod.
var idFields = regexp.MustCompile(`runAsUser|runAsGroup|fsGroup`)

// refusesIDs reports whether admission has refused the user or a group of a pod. OpenShift names
// the fields only in its message, as in "runAsUser: Invalid value: 65532: must be in the ranges".
func refusesIDs(err error) bool {
	return apierrors.IsForbidden(err) && idFields.MatchString(err.Error())
}

// supportedAccess returns the best way to access the crashed image that the cluster supports.
func supportedAccess(d *dumpfiles.Downloader) string {
	v, err := d.Core.Discovery().ServerVersion()
	if err == nil {
		if minor, err := strconv.Atoi(strings.TrimRight(v.Minor, "+")); err == nil && minor < imageVolumesMinor {
			return accessProcess
		}
	}
	return accessImage
}

// pullSecretsOf returns the names of the pull secrets of the crashed pod, if it still exists.
func pullSecretsOf(ctx context.Context, d *dumpfiles.Downloader, dump *v1alpha1.CoreDump) (names []string) {
	pod, err := d.Core.CoreV1().Pods(d.Namespace).Get(ctx, dump.Spec.PodName, metav1.GetOptions{})
	if err != nil || string(pod.UID) != dump.Spec.PodUID {
		return nil
	}
	for _, s := range pod.Spec.ImagePullSecrets {
		names = append(names, s.Name)
	}
	return names
}

// pullAdvice follows a failed pull. Since Kubernetes 1.35, the kubelet also checks the credentials
// for an image that it has already pulled (KEP-2535).
const pullAdvice = "A private image can need --image-pull-secret once the crashed pod is gone, " +
	"even if the node has that image."

// waitForPod waits until all containers of the pod run. Its errors contain advice.
func waitForPod(ctx context.Context, d *dumpfiles.Downloader, name string, o *options) error {
	advice := "The debugger image needs sh and sleep. " +
		"If the container runtime cannot mount images (containerd before 2.1), use --image-access=process."
	if o.imageAccess == accessProcess {
		advice = fmt.Sprintf("The debugger image needs sh, sleep, uname and chmod. "+
			"If %q cannot run in the crashed image, specify another --hold-command, or use --image-access=image.",
			strings.Join(o.holdCommand, " "))
	}
	limited, cancel := context.WithTimeoutCause(ctx, o.wait, fmt.Errorf("the debug pod is not running after %s", o.wait))
	defer cancel()
	var pod *corev1.Pod
	reason := ""
	err := wait.PollUntilContextCancel(limited, min(time.Second, d.App.PollInterval), true, func(context.Context) (running bool, err error) {
		// Not limited, to know the reason at the end.
		got, err := d.Core.CoreV1().Pods(d.Namespace).Get(ctx, name, metav1.GetOptions{})
		if err != nil {
			return false, nil // the next request may succeed
		}
		pod = got
		running, reason, err = podState(pod)
		return running, err
	})
	if err != nil && limited.Err() != nil {
		err = fmt.Errorf("%w%s", context.Cause(limited), cli.Enclose(": ", cli.Line(reason), ""))
		if pod != nil && pod.Spec.NodeName == "" {
			advice = "If the nodes have too few free resources, use smaller --requests."
		} else if strings.Contains(reason, "ImagePull") { // ErrImagePull or ImagePullBackOff
			advice = pullAdvice + "\n" + advice
		}
	}
	if err != nil {
		return fmt.Errorf("%w\n%s", err, advice)
	}
	return nil
}

// podState reports whether all containers run, and otherwise the reason. It returns an error if a
// container has ended.
func podState(pod *corev1.Pod) (running bool, reason string, err error) {
	for _, c := range pod.Status.Conditions {
		if c.Type == corev1.PodScheduled && c.Status == corev1.ConditionFalse {
			reason = c.Reason + " " + c.Message
		}
	}
	running = len(pod.Status.ContainerStatuses) == len(pod.Spec.Containers)
	containers := pod.Status.ContainerStatuses
	unfinished := func(c corev1.ContainerStatus) bool {
		return c.State.Terminated == nil || c.State.Terminated.ExitCode != 0
	}
	if i := slices.IndexFunc(pod.Status.InitContainerStatuses, unfinished); i >= 0 && pod.Status.Phase != corev1.PodRunning {
		containers = pod.Status.InitContainerStatuses[i : i+1] // the others only wait for it
		running = false
	}
	for _, c := range containers {
		switch s := c.State; {
		case s.Terminated != nil:
			return false, "", fmt.Errorf("container %s of the debug pod exited with code %d: %s",
				c.Name, s.Terminated.ExitCode, cli.Line(s.Terminated.Reason+" "+s.Terminated.Message))
		case s.Waiting != nil:
			running = false
			reason = c.Name + ": " + s.Waiting.Reason + " " + s.Waiting.Message
		case s.Running == nil:
			running = false
		}
	}
	if pod.Status.Phase == corev1.PodFailed {
		return false, "", fmt.Errorf("debug pod failed: %s", cli.Line(pod.Status.Reason+" "+pod.Status.Message))
	}
	return running, reason, nil
}
