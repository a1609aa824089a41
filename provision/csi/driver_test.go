package csi

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	spec "github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/grpc/codes"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/volumes"
	"github.com/honeyant/honeyant/filesystem/snapshot"
)

func TestSanity(t *testing.T) {
	program := os.Getenv("HONEYANT_CSI_SANITY")
	if program == "" {
		t.Skip("make suite NAME=csi-sanity runs this")
	}
	m := startMachines(t, 1)[0]
	out, err := exec.Command(program, "--ginkgo.no-color", "--csi.endpoint", m.socket, "--csi.mountdir", m.at("target"), "--csi.stagingdir", m.at("staging")).CombinedOutput()
	if t.Logf("%s", out); err != nil || strings.Contains(string(out), "-- 0 Passed") {
		t.Error("csi-sanity has not passed:", err)
	}
}

func TestOnAColony(t *testing.T) {
	all := startMachines(t, 2)
	for _, test := range []struct {
		name string
		run  func(t *testing.T, a, b *machine)
	}{
		{"ManyWriters", manyWriters}, {"OneWriter", oneWriter}, {"ALostVolumeStaysLost", aLostVolumeStaysLost}, {"OtherUsers", otherUsers},
		{"MountsThatSeemDeleted", mountsThatSeemDeleted}, {"HiddenUses", hiddenUses}, {"UsedVolumesStay", usedVolumesStay},
		{"SizeAndUsage", sizeAndUsage}, {"Snapshots", snapshots}, {"AnInterruptedRestore", anInterruptedRestore}, {"AStoppedDaemon", aStoppedDaemon},
		{"OwnCopiesInherit", ownCopiesInherit}, {"AClaimIsRecordedBesideItsPod", aClaimIsRecordedBesideItsPod},
	} {
		t.Run(test.name, func(t *testing.T) { test.run(t, all[0], all[1]) })
	}
}

func manyWriters(t *testing.T, a, b *machine) {
	must(t, a.create(request("many", many, 0)))
	withGroup := capability(many, "noexec")
	withGroup.GetMount().VolumeMountGroup = "2000"
	must(t, errors.Join(a.publish("many", "p", withGroup), b.publish("many", "p", capability(many))))
	must(t, errors.Join(write(a.at("p", "a"), "from a"), write(b.at("p", "b"), "from b")))
	holds(t, b.at("p", "a"), "from a")
	holds(t, a.at("p", "b"), "from b")
	var made syscall.Stat_t
	var flags syscall.Statfs_t
	must(t, errors.Join(syscall.Stat(b.at("p", "b"), &made), syscall.Statfs(a.at("p"), &flags)))
	if made.Gid != 2000 || flags.Flags&syscall.MS_NOEXEC == 0 || a.owner(t, "many") != "" {
		t.Errorf("group %d, flags %#x, owner %q", made.Gid, flags.Flags, a.owner(t, "many"))
	}
	must(t, errors.Join(a.unpublish("many", "p"), a.unpublish("many", "p"), b.unpublish("many", "p")))
	if _, err := os.Lstat(a.at("p")); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the target is left: %v", err)
	}
}

func oneWriter(t *testing.T, a, b *machine) {
	must(t, b.create(request("one", once, 0)))
	must(t, errors.Join(a.publish("one", "p", capability(once)), a.publish("one", "p", capability(once)), a.publish("one", "q", capability(once))))
	refused(t, a.publish("one", "r", capability(onePod)), codes.FailedPrecondition, "is for one pod")
	must(t, write(a.at("p", "f"), "from a"))

	// Asking for many writers does not get round the owner.
	waiting := make(chan error, 1)
	go func() {
		err := b.publish("one", "p", capability(many))
		for err != nil && strings.Contains(err.Error(), "in use on n1") {
			err = b.publish("one", "p", capability(many))
		}
		waiting <- err
	}()
	_, err := a.DeleteVolume(t.Context(), &spec.DeleteVolumeRequest{VolumeId: "one"})
	refused(t, err, codes.FailedPrecondition, "in use on n1")

	// A new driver knows from the mounts that a pod is left. Readers do not count.
	must(t, a.publish("one", "backup", capability(readers)))
	_, err = New(a.Name, a.Mount, api.NewClient(a.Dir)).NodeUnpublishVolume(t.Context(), &spec.NodeUnpublishVolumeRequest{VolumeId: "one", TargetPath: a.at("p")})
	must(t, errors.Join(err, write(a.at("q", "f"), "still from a")))
	if err := write(a.at("backup", "f"), "x"); !errors.Is(err, syscall.EROFS) || len(waiting) > 0 {
		t.Errorf("a reader's write: %v; %d others have the volume", err, len(waiting))
	}
	must(t, a.unpublish("one", "q"))
	must(t, <-waiting)
	holds(t, b.at("p", "f"), "still from a")
	must(t, write(b.at("p", "f"), "from b"))
	holds(t, a.at("backup", "f"), "from b")
	must(t, errors.Join(a.unpublish("one", "backup"), b.unpublish("one", "p")))
	for range 2 {
		_, err = a.DeleteVolume(t.Context(), &spec.DeleteVolumeRequest{VolumeId: "one"})
		must(t, err)
	}
	refused(t, b.publish("one", "p", capability(once)), codes.NotFound, "no such volume")
}

// Without its record, a claim would get an empty volume after a restore.
func aClaimIsRecordedBesideItsPod(t *testing.T, a, b *machine) {
	for name, pair := range map[string][2]*machine{"claimed-a": {a, b}, "claimed-b": {b, a}} {
		controller, node := pair[0], pair[1]
		must(t, controller.create(request(name, once, 0)))
		must(t, node.publish(name, "p", capability(once)))
		must(t, write(node.at("p", "f"), "before"))
		claim := volumes.Claim{Namespace: "ns", Name: "data", Installation: "first"}
		must(t, controller.driver.volumes.SetClaim(t.Context(), name, claim))
		for _, m := range pair {
			if v, err := m.driver.find(t.Context(), name); err != nil || v.Claim != claim {
				t.Errorf("%s finds the claim %+v, %v", m.Name, v.Claim, err)
			}
		}
		must(t, write(node.at("p", "f"), "after"))
		if err := write(controller.driver.volumes.Path(name)+"/f", "x"); !errors.Is(err, syscall.EROFS) {
			t.Errorf("a write beside the owner: %v", err)
		}
		must(t, node.unpublish(name, "p"))
	}
}

func aLostVolumeStaysLost(t *testing.T, a, b *machine) {
	must(t, errors.Join(a.create(request("lost", once, 0)), a.publish("lost", "old", capability(once))))
	b.OK("owner", "take", "--force", b.driver.volumes.Path("lost"))
	must(t, errors.Join(b.publish("lost", "p", capability(once)), write(b.at("p", "f"), "from b"), b.unpublish("lost", "p")))
	for _, pod := range []string{"old", "new"} {
		refused(t, a.publish("lost", pod, capability(once)), codes.FailedPrecondition, "delete the pod that has it at "+a.at("old"))
	}
	if write(a.at("old", "f"), "too late") == nil {
		t.Error("the old pod has written")
	}
	must(t, errors.Join(a.unpublish("lost", "old"), a.publish("lost", "new", capability(once))))
	holds(t, a.at("new", "f"), "from b")
	must(t, errors.Join(write(a.at("new", "f"), "again"), a.unpublish("lost", "new")))
}

func otherUsers(t *testing.T, a, _ *machine) {
	must(t, errors.Join(a.create(request("first", once, 0)), a.create(request("second", once, 0)), a.publish("first", "p", capability(once))))
	refused(t, a.publish("second", "p", capability(once)), codes.AlreadyExists, "another mount")
	refused(t, a.publish("first", "p", capability(once, "ro")), codes.AlreadyExists, "another mount")
	refused(t, a.unpublish("second", "p"), codes.FailedPrecondition, "not this volume")
	refused(t, a.publish("..", "q", capability(once)), codes.NotFound, "no volume")
	refused(t, a.publish("second", "no/parent", capability(once)), codes.Internal, "no such file")
	if owner := a.owner(t, "second"); owner != "" {
		t.Errorf("%s owns a volume that it could not mount", owner)
	}
	a.OK("owner", "take", "--holder", "run", a.driver.volumes.Path("second"))
	refused(t, a.publish("second", "q", capability(once)), codes.FailedPrecondition, `by "run"`)
	must(t, errors.Join(a.unpublish("second", "q"), a.unpublish("first", "p")))
	if a.owner(t, "second") != "n1" {
		t.Error("the driver has released what it had not taken")
	}
	_, err := New(a.Name, t.TempDir(), api.NewClient(a.Dir)).NodePublishVolume(t.Context(), a.publishing("first", "p", capability(once)))
	refused(t, err, codes.FailedPrecondition, "not mounted at")
}

func sizeAndUsage(t *testing.T, a, b *machine) {
	const size = 1 << 20
	content := strings.Repeat("x", 2*size)
	must(t, errors.Join(a.create(request("sized", once, size)), b.create(request("sized", once, size/2)), a.publish("sized", "p", capability(once))))
	refused(t, a.create(request("sized", once, 2*size)), codes.AlreadyExists, "other options")
	refused(t, a.create(request("sized", many, size)), codes.AlreadyExists, "other options")
	if err := write(a.at("p", "f"), content); !errors.Is(err, syscall.EDQUOT) {
		t.Errorf("a write beyond the size: %v", err)
	}
	for _, wanted := range []int64{8 * size, size} { // it never shrinks
		r, err := b.ControllerExpandVolume(t.Context(), &spec.ControllerExpandVolumeRequest{VolumeId: "sized", CapacityRange: &spec.CapacityRange{RequiredBytes: wanted}})
		if err != nil || r.CapacityBytes != 8*size {
			t.Fatalf("%v, %v", r, err)
		}
	}
	must(t, write(a.at("p", "f"), content))
	holds(t, b.driver.volumes.Path("sized")+"/f", content) // it is stored now
	r, err := a.NodeGetVolumeStats(t.Context(), &spec.NodeGetVolumeStatsRequest{VolumeId: "sized", VolumePath: a.at("p")})
	must(t, err)
	if bytes, files := r.Usage[0], r.Usage[1]; bytes.Total != 8*size || bytes.Used != 2*size || bytes.Available == 0 || bytes.Available > 6*size || files.Used != 1 {
		t.Error(r)
	}
	must(t, a.unpublish("sized", "p"))
}

func restoring(name, from string, mode spec.VolumeCapability_AccessMode_Mode, size int64) *spec.CreateVolumeRequest {
	req := request(name, mode, size)
	req.VolumeContentSource = &spec.VolumeContentSource{Type: &spec.VolumeContentSource_Snapshot{Snapshot: &spec.VolumeContentSource_SnapshotSource{SnapshotId: from}}}
	return req
}

func snapshots(t *testing.T, a, b *machine) {
	before := strings.Repeat("before", 10_000)
	must(t, errors.Join(a.create(request("source", once, 1<<20)), a.publish("source", "p", capability(once)), write(a.at("p", "f"), before)))
	made, err := b.CreateSnapshot(t.Context(), &spec.CreateSnapshotRequest{Name: "月曜日/1", SourceVolumeId: "source"})
	must(t, errors.Join(err, write(a.at("p", "f"), "after"), a.unpublish("source", "p")))
	_, err = b.DeleteVolume(t.Context(), &spec.DeleteVolumeRequest{VolumeId: "source"})
	must(t, err)
	id := made.Snapshot.SnapshotId
	refused(t, b.create(restoring("copy", id, many, 1000)), codes.OutOfRange, "ask for 60000 bytes")
	for name, size := range map[string]int64{"copy": 5 << 20, "unlimited": 0} {
		must(t, errors.Join(b.create(restoring(name, id, many, size)), a.create(restoring(name, id, many, size))))
		v, err := a.driver.volumes.Get(t.Context(), name)
		if must(t, err); v.Options != (volumes.Options{Size: size, Shared: true}) {
			t.Errorf("%s has %v", name, v.Options)
		}
		holds(t, v.Path+"/f", before)
	}
	must(t, a.create(request("empty", many, 0)))
	for _, req := range []*spec.CreateVolumeRequest{restoring("empty", id, many, 0), restoring("empty", "missing", many, 0),
		restoring("unlimited", "missing", many, 0), request("unlimited", many, 0)} {
		refused(t, b.create(req), codes.AlreadyExists, "another source")
	}
	older := volumes.Volume{Name: "older"} // from before level 4
	must(t, errors.Join(b.driver.checkOrigin(t.Context(), older, id), b.driver.checkOrigin(t.Context(), older, "")))
	refused(t, b.driver.checkOrigin(t.Context(), older, "missing"), codes.AlreadyExists, "another source")
	a.OK("snapshot", "create", a.Mount, "--name", "everything")
	refused(t, b.create(restoring("stolen", "everything", once, 0)), codes.NotFound, "no volume has a snapshot")
	for _, name := range []string{id, id, "everything"} {
		_, err = b.DeleteSnapshot(t.Context(), &spec.DeleteSnapshotRequest{SnapshotId: name})
		must(t, err)
	}
	if left := a.OK("snapshot", "ls").Out; strings.Contains(left, id) || !strings.Contains(left, "everything") {
		t.Errorf("left: %s", left)
	}
}

// The driver ends when the copy has begun. Another one finishes the volume.
func anInterruptedRestore(t *testing.T, a, b *machine) {
	must(t, errors.Join(a.create(request("origin", many, 0)), write(a.driver.volumes.Path("origin")+"/f", "kept")))
	_, err := a.CreateSnapshot(t.Context(), &spec.CreateSnapshotRequest{Name: "half", SourceVolumeId: "origin"})
	must(t, err)
	wanted := snapshot.Wanted{Path: a.driver.volumes.Path("origin"), Name: "half", To: a.driver.volumes.Staging("whole"), Exact: true}
	must(t, a.driver.daemon.Call(t.Context(), "snapshot.restore", wanted, nil))
	refused(t, b.publish("whole", "p", capability(once)), codes.NotFound, "no such volume")
	must(t, b.create(restoring("whole", "half", once, 0)))
	holds(t, b.driver.volumes.Path("whole")+"/f", "kept")

	// A call that comes a moment late must not put a second copy into the first.
	wanted.To = a.driver.volumes.Path("whole")
	if err := a.driver.daemon.Call(t.Context(), "snapshot.restore", wanted, nil); !errors.Is(err, honeyant.Exist) {
		t.Errorf("a restore onto a directory: %v", err)
	}
}

func aStoppedDaemon(t *testing.T, _, b *machine) {
	must(t, errors.Join(b.create(request("stopped", once, 0)), b.publish("stopped", "p", capability(once)), b.publish("stopped", "q", capability(once))))
	must(t, write(b.at("p", "f"), "kept"))
	b.Stop()
	refused(t, b.publish("stopped", "p", capability(once)), codes.Unavailable, "no daemon answers")
	refused(t, b.unpublish("stopped", "q"), codes.Unavailable, "no daemon answers")
	if write(b.at("p", "g"), "x") == nil {
		t.Error("a write without the daemon has succeeded")
	}
	b.Start()
	b.AwaitMount()
	must(t, errors.Join(b.publish("stopped", "p", capability(once)), b.unpublish("stopped", "q")))
	holds(t, b.at("p", "f"), "kept")
	must(t, errors.Join(write(b.at("p", "g"), "x"), b.unpublish("stopped", "p")))
	if owner := b.owner(t, "stopped"); owner != "" {
		t.Errorf("%s has kept the volume", owner)
	}
}

func TestBadRequestsNeedNoDaemon(t *testing.T) {
	dir := t.TempDir()
	c := spec.NewControllerClient(serve(t, New("n", dir, api.NewClient(dir)), dir+"/s", t.Output()))
	for text, change := range map[string]func(*spec.CreateVolumeRequest){
		`unknown parameter "size"`:    func(r *spec.CreateVolumeRequest) { r.Parameters = map[string]string{"size": "1GB"} },
		"want 1 to 8":                 func(r *spec.CreateVolumeRequest) { r.Parameters = map[string]string{"copies": "many"} },
		`unknown mount option "suid"`: func(r *spec.CreateVolumeRequest) { r.VolumeCapabilities[0] = capability(once, "suid") },
		"block device":                func(r *spec.CreateVolumeRequest) { r.VolumeCapabilities[0].AccessType = nil },
		"access mode":                 func(r *spec.CreateVolumeRequest) { r.VolumeCapabilities[0].AccessMode = nil },
		"no size lies between":        func(r *spec.CreateVolumeRequest) { r.CapacityRange.LimitBytes = 1 },
		"no other source":             func(r *spec.CreateVolumeRequest) { r.VolumeContentSource = &spec.VolumeContentSource{} },
	} {
		req := request("data", once, 100)
		change(req)
		_, err := c.CreateVolume(t.Context(), req)
		refused(t, err, codes.InvalidArgument, text)
	}
	_, err := c.CreateVolume(t.Context(), request("data", once, 1<<60))
	refused(t, err, codes.OutOfRange, "below 1PiB")
	_, err = c.CreateVolume(t.Context(), request("data", once, 100))
	refused(t, err, codes.Unavailable, "no daemon answers")
}

func TestCallsOnAVolumeTakeTurns(t *testing.T) {
	d := New("n", "/", nil)
	unlock, err := d.lock(t.Context(), "v")
	must(t, err)
	ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
	defer cancel()
	_, err = d.lock(ctx, "v")
	refused(t, err, codes.Aborted, "another call")
	go unlock()
	_, err = d.lock(t.Context(), "v")
	must(t, err)
}
