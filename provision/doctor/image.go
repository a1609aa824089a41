package doctor

import (
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/filesystem/fuse/holder"
	"github.com/honeyant/honeyant/internal/host/howto"
	"github.com/honeyant/honeyant/internal/host/proc"
	"github.com/honeyant/honeyant/internal/lazyregexp"
)

// containerID is the host name that an engine gives a container outside the host's network.
var containerID = lazyregexp.New(`^[0-9a-f]{12}$`)

// rights are what a container was given.
type rights struct {
	volume       bool // the node's directory outlives the container
	hidden       bool // it has a network to itself, and was told no address
	device       bool // /dev/fuse
	capabilities uint32
	apparmor     bool // a profile confines it
	shared       bool // its mounts reach the host
	processes    bool // it sees the host's
	alone        bool // it has a PID namespace to itself
	sys          bool // /sys is writable
}

// Container says what this container lacks for a node in dir that mounts at mount, which may be
// empty. held means that the holder has another container. It asks no daemon.
func Container(dir, mount string, held bool) []Finding {
	table, _ := proc.Self.Mounts() // then nothing is granted
	state, above := proc.MountAt(table, dir), proc.MountAt(table, filepath.Dir(mount))
	var sets [2]unix.CapUserData
	_ = unix.Capget(&unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}, &sets[0]) // likewise
	profile, _ := os.ReadFile(string(proc.Self) + "/attr/current")                           // missing without a security module
	device, err := os.OpenFile("/dev/fuse", os.O_RDWR, 0)
	_ = device.Close()       // it may be nil
	name, _ := os.Hostname() // then nothing is noted
	return rights{
		hidden: containerID.MatchString(name) && os.Getenv("HONEYANT_ADVERTISE") == "",
		volume: len(state.Point) > len("/"), device: err == nil, capabilities: sets[0].Effective,
		apparmor: strings.Contains(string(profile), "(enforce)"), shared: above.Shared,
		alone: proc.Of(1).Name() == "honeyant", processes: proc.SeesAllProcesses(), sys: unix.Access("/sys/class", unix.W_OK) == nil,
	}.check(dir, mount, held)
}

func (r rights) check(dir, mount string, held bool) (all []Finding) {
	need := func(has bool, level Level, text, mend string) {
		if !has {
			all = append(all, Finding{Subject: "container", Level: level, Text: text, Mend: mend})
		}
	}
	need(r.volume, Bad, dir+" is no volume, so the data would go with the container", "add the volume honeyant:"+dir)
	need(!r.hidden, Note, "other machines cannot reach the container's own network", "use the host's network, or publish the ports and set HONEYANT_ADVERTISE")
	if mount == "" {
		return all
	}
	can := func(capability int) bool { return r.capabilities&(1<<capability) != 0 }
	above := filepath.Dir(mount)
	need(r.device, Bad, "the mount needs /dev/fuse", "add the device /dev/fuse, or make the container privileged")
	need(can(unix.CAP_SYS_ADMIN), Bad, "the mount needs the capability SYS_ADMIN", "add it, or make the container privileged")
	need(can(unix.CAP_DAC_READ_SEARCH), Bad, "the mount needs the capability DAC_READ_SEARCH", "add it, or make the container privileged")
	need(!r.apparmor, Bad, "AppArmor forbids the mount", "add the security option apparmor=unconfined, or make the container privileged")
	need(!held || r.shared && !r.alone, Bad, "a holder in another container must share the mount and the processes", "give both the host's PID namespace and the volume "+above+":"+above+":rshared")
	need(r.shared, Note, "the host does not see "+mount, "add the volume "+above+":"+above+":rshared")
	need(r.processes && can(unix.CAP_SYS_PTRACE), Note, "the daemon cannot see the host's programs: they get no inotify events from other machines, and a lost lock fences only its descriptor",
		"use the host's PID namespace, and add the capability SYS_PTRACE")
	need(can(unix.CAP_LINUX_IMMUTABLE), Note, "after a reboot, programs can write into the bare "+mount+" until it is mounted", "add the capability LINUX_IMMUTABLE")
	need(r.sys, Note, "/sys is read-only, so the kernel reads ahead only 128 KiB", "make the container privileged")
	return all
}

// forImage fits the findings to a container, which has no packages and no services.
func forImage(all []Finding, dir string) []Finding {
	mount, held := os.Getenv("HONEYANT_MOUNT"), os.Getenv("HONEYANT_HOLDER") == "yes"
	all = slices.DeleteFunc(all, func(f Finding) bool {
		return f.Subject == "tools" || f.Subject == "mounting" && f.Level == Bad // Container says that
	})
	for i, f := range all {
		if strings.HasPrefix(f.Mend, "honeyant init") {
			all[i].Mend = "its log says why: " + howto.Log(howto.Here)
		}
	}
	lacks := Container(dir, mount, held)
	if mount != "" && (!held || !holder.Listens(dir)) {
		lacks = append(lacks, Finding{Subject: "container", Level: Note, Text: "programs lose their open files when the container is replaced",
			Mend: "run `honeyant container holder` in a second container with the same volumes and privileges, and set HONEYANT_HOLDER=yes"})
	}
	_, noEngine := os.Stat("/run/docker.sock")
	if mount != "" && noEngine != nil && howto.Current() == howto.Compose {
		lacks = append(lacks, Finding{Subject: "container", Level: Note, Text: "other containers that bind " + mount + " stay down after a reboot",
			Mend: "add the volume /run/docker.sock:/run/docker.sock"})
	}
	if len(lacks) == 0 {
		lacks = []Finding{{Subject: "container", Level: Good, Text: "it has all that its settings need"}}
	}
	return append(all, lacks...)
}
