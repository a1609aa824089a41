// Package howto knows the commands that stop and start a daemon and show its log, for the
// installation that this process runs under. Advice takes them from here.
//
// A machine is named as `status` names it: "n2", "web" or "n2 (web)".
package howto

import (
	"cmp"
	"os"
	"strings"

	"github.com/honeyant/honeyant/internal/lazyregexp"
)

// Two machines without a name.
const (
	Here = ""     // this one
	Any  = "NODE" // the reader fills it in
)

// Installation is a way to run the daemon.
type Installation int

// The installations. A host without a service manager gets the advice for systemd.
const (
	Systemd Installation = iota
	OpenRC
	Compose
	Kubernetes
)

// Current returns this process's installation.
func Current() Installation {
	switch {
	case InImage() && os.Getenv("KUBERNETES_SERVICE_HOST") != "":
		return Kubernetes
	case InImage():
		return Compose
	case exists("/run/openrc") && !exists(systemdRuns):
		return OpenRC
	}
	return Systemd
}

// InImage reports whether this program runs in the project's image, which sets the variable.
func InImage() bool { return os.Getenv("HONEYANT_IMAGE") != "" }

const systemdRuns = "/run/systemd/system" // sd_booted(3)

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// nodeName matches only what Kubernetes allows, since people paste it into a shell.
var nodeName = lazyregexp.New(`^(?:n\d+ \(([a-z\d.-]+)\)|([a-z\d.-]+))$`)

// pod returns a shell word for the daemon's pod on a machine.
func pod(machine string) string {
	name := Any
	found := nodeName.FindStringSubmatch(cmp.Or(machine, os.Getenv("HONEYANT_NAME")))
	if found != nil {
		name = found[1] + found[2]
	}
	return "$(kubectl get pods -n honeyant -l app=honeyant-daemon --field-selector spec.nodeName=" + name + " -o name)"
}

const composeExec = "docker compose exec honeyant honeyant "

// daemon returns the line that starts or stops a machine's daemon.
func daemon(machine, verb string) string {
	switch Current() {
	case OpenRC:
		return "rc-service honeyant " + verb
	case Compose:
		return composeExec + "daemon " + verb
	case Kubernetes:
		return "kubectl exec -n honeyant " + pod(machine) + " -- honeyant daemon " + verb
	}
	return "systemctl " + verb + " honeyant"
}

// Stop returns the line that stops this machine's daemon.
func Stop() string { return daemon(Here, "stop") }

// Start returns the line that starts this machine's daemon.
func Start() string { return daemon(Here, "start") }

// StartFor is Start for the daemon that has a file, which may be one that no service runs.
func StartFor(path string) string {
	managed := Current() != Systemd || exists(systemdRuns)
	if managed && strings.HasPrefix(path+"/", "/var/lib/honeyant/") {
		return Start()
	}
	return "honeyant serve"
}

// Log returns the line that shows the log of a machine's daemon.
func Log(machine string) string {
	switch Current() {
	case OpenRC:
		return "cat /var/log/honeyant.log"
	case Compose:
		return "docker compose logs honeyant"
	case Kubernetes:
		return "kubectl logs -n honeyant " + pod(machine)
	}
	return "journalctl -u honeyant"
}

// GatewayLog returns the line that shows the log of a machine's gateway.
func GatewayLog(machine string) string {
	switch Current() {
	case OpenRC:
		return "cat /var/log/honeyant-gateway.log"
	case Compose, Kubernetes: // it runs beside the daemon
		return Log(machine)
	}
	return "journalctl -u honeyant-gateway"
}

// Revive says what to do about a machine that is on, and whose daemon does not answer.
func Revive(machine string) string {
	switch Current() {
	case Compose:
		return "run there: docker compose start && " + Start()
	case Kubernetes: // the kubelet starts it, if it can
		return "read its daemon's log: " + Log(machine)
	}
	return "run there: " + Start()
}

// Replace says how a new machine takes the place of a dead one, which is given by its ID.
func Replace(id string) string {
	switch Current() {
	case Compose:
		return "add a machine, and remove the dead one: honeyant node remove " + id
	case Kubernetes:
		return "add a node, and delete the dead one with kubectl"
	}
	return "name the other machines and a new one: honeyant up --replace " + id + " USER@OTHER USER@NEW. " +
		"Or go on without it: honeyant node remove " + id
}

// WhileStopped returns the line that runs a command, such as "node promote", on a machine whose
// daemon it stops meanwhile.
func WhileStopped(machine, command string) string {
	switch Current() {
	case Compose:
		return Stop() + " && " + composeExec + command + " && " + Start()
	case Kubernetes:
		const exec = " && kubectl exec -it -n honeyant $pod -- honeyant "
		return "pod=" + pod(machine) + exec + "daemon stop" + exec + command + exec + "daemon start"
	}
	return Stop() + " && honeyant " + command + " && " + Start()
}

// On says where to type a machine's line: "on n2". kubectl runs anywhere.
func On(machine string) string {
	if Current() == Kubernetes {
		return "for " + machine
	}
	return "on " + machine
}

// Promote says where and how to promote a machine. It follows the word "run".
func Promote(machine string) string {
	return On(machine) + ": " + WhileStopped(machine, "node promote")
}

// Restore is Promote for the restore of a backup.
func Restore(machine string) string {
	return On(machine) + ": " + WhileStopped(machine, "backup restore")
}

// FreeInodes says what to do about a disk whose inodes run out.
const FreeInodes = "Find the directories with the most files on that disk, and delete some: du -x --inodes MOUNTPOINT | sort -n | tail"

// SendKeyToHost is SendKey outside the image.
const SendKeyToHost = "Send the key from the machine that has it: honeyant up --key-file FILE USER@HOST..."

// SendKey says what to do about machines that wait for their disk key.
func SendKey() string {
	if InImage() {
		return "Put the key into the file that HONEYANT_KEY_FILE names there."
	}
	return SendKeyToHost
}

// JoinAnew says how a refused copy of a member becomes a new one. where is "here" or "on it".
func JoinAnew(where string) string {
	return "take the address and token that `honeyant token create` prints on a member, and run " + where + ": " +
		WhileStopped(Any, "join ADDRESS --token TOKEN --name NAME")
}

// Rejoin says what to do with a machine that was removed from its colony.
func Rejoin() string {
	switch Current() {
	case Compose:
		return "To add it again, run the line that `honeyant token create` prints on a member with `docker compose exec honeyant` before it, and then: " + Start() +
			". To uninstall it: docker compose down --volumes"
	case Kubernetes:
		return "It joins anew when its pod starts again, and moves its old data aside."
	}
	return "To add it again, name it and a member in `honeyant up`, or run the line here that `honeyant token create` prints on a member. " +
		"To uninstall it: honeyant down --force USER@HOST"
}
