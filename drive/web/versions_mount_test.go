package web

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/drive/access"
	"github.com/honeyant/honeyant/drive/webdav"
	"github.com/honeyant/honeyant/provision/localcluster"
)

// colonyUser is a pastUser whose drive lies in a colony.
type colonyUser struct {
	pastUser
	machine *localcluster.Machine
	taken   *int // snapshots
}

func TestVersionsOnAMount(t *testing.T) {
	if testing.Short() {
		t.Skip("needs a colony: make suite NAME=mounts")
	}
	m := localcluster.Start(t, localcluster.Options{Machines: 1}).Machines[0]
	defer func(was int) { snapshotsAtOnce = was }(snapshotsAtOnce)
	snapshotsAtOnce = 5
	taken := 0
	for i, c := range []struct {
		name string
		test func(colonyUser)
	}{
		{"a file", colonyUser.readAFile}, {"a folder", colonyUser.readAFolder}, {"rights", colonyUser.hideWhatWasAnothers},
		{"the present", colonyUser.keepThePresent}, {"a quota", colonyUser.restoreInAQuota}, {"a part of the volume", colonyUser.serveABindMount},
		{"a later user", colonyUser.succeedAnother}, {"not root", colonyUser.restoreWithoutTheTrash}, {"crashes", colonyUser.surviveCrashes},
	} {
		t.Run(c.name, func(t *testing.T) {
			m.Colony.T = t
			c.test(colonyUser{newPastUser(t, fmt.Sprint(m.Mount, "/files", i)), m, &taken})
		})
	}
}

// snapshot takes one of a name in the drive, and returns what it is called.
func (u colonyUser) snapshot(name string) string {
	*u.taken++
	called := fmt.Sprint("s: ", *u.taken)
	u.machine.OK("snapshot", "create", u.path+"/"+name, "--name", called)
	return called
}

// overwrite changes a file in place, which the trash does not see, and keeps its time.
func (u colonyUser) overwrite(name, content string) {
	at := u.path + "/" + name
	was := must(os.Stat(at)).ModTime()
	must(0, errors.Join(os.WriteFile(at, []byte(content), 0), os.Chtimes(at, was, was)))
}

func (u colonyUser) readAFile() {
	const name = "team/\xff.txt"
	u.save(name, "one")
	first := u.snapshot(".")
	u.texts(name)
	u.overwrite(name, "two")
	for range 6 { // more than a page
		u.snapshot("team")
	}
	u.overwrite(name, "six")
	u.snapshot(".")
	u.save(name, "ten") // six is in the trash too
	u.save(name, "now")
	ids := u.texts(name, "one", "two", "six", "ten")
	for _, text := range []string{"one", "ten"} {
		u.want("206 "+text[1:], "GET", versionURL("version", name, ids[text]), "Range", "bytes=1-")
		u.want(`{"path":"team/%FF.txt"}`, "POST", versionURL("revert", name, ids[text]))
		u.holds(name, text)
	}
	u.texts(name, "one", "two", "six", "ten", "now", "one")

	u.machine.OK("snapshot", "rm", first, "--yes")
	u.machine.OK("snapshot", "create", u.path, "--name", first)
	u.want("404", "GET", versionURL("version", name, ids["one"]))
	u.machine.OK("trash", "empty", u.path, "--yes")
	u.want("404", "GET", versionURL("version", name, ids["ten"]))
	u.texts(name, "two", "six")
}

func (u colonyUser) readAFolder() {
	u.makeTrip("team/trip")
	write(u.path+"/team/trip/users", "secret")
	access.Protect(u.path + "/team/trip/users")
	u.snapshot(".")
	u.snapshot("team/trip")
	u.overwrite("team/trip/deep/b +&\xff", "change")
	u.snapshot("team/trip/deep") // is no state of the folders above
	u.snapshot("team")
	all := u.versions("team/trip")
	if len(all) != 2 {
		u.Fatalf("%+v", all)
	}
	u.want("404", "GET", versionURL("version", "team/trip/users", all[1].Version))
	u.sameTree(u.oldTree("team/trip", all[1].Version), oldTrip)

	u.makeTrip("team/kept")
	u.snapshot(".")
	id := u.versions("team/kept")[0].Version
	must(0, os.RemoveAll(u.path+"/team/kept"))
	u.save("team/kept/a", "newer")
	u.checkTrip("team/kept", id)

	u.makeTrip("team/deleted")
	u.snapshot("home") // stores the files
	must(0, os.RemoveAll(u.path+"/team/deleted"))
	u.save("team/deleted/a", "newer")
	u.texts("team/deleted/a", "first")
	u.checkTrip("team/deleted", u.versions("team/deleted")[0].Version)

	u.save("home/anna/f", "hers")
	u.snapshot("home")
	u.want(`"path":"home/anna/anna"`, "POST", versionURL("revert", "home/anna", u.versions("home/anna")[0].Version))
	u.holds("home/anna/anna/f", "hers")
}

func (u colonyUser) hideWhatWasAnothers() {
	u.checkRefusals(func() {})
	boss := u.as("boss")
	hidden := func(name string, ids map[string]string) {
		u.Helper()
		u.texts(name)
		for _, id := range ids {
			u.want("404", "GET", versionURL("version", name, id))
			u.want("404", "POST", versionURL("revert", name, id))
		}
	}
	twoVersions := func(name string) {
		boss.save(name, "in a snapshot")
		u.snapshot(".")
		u.overwrite(name, "in the trash")
		boss.save(name, "harmless")
	}
	twoVersions("home/boss/project/pay")
	ids := boss.texts("home/boss/project/pay", "in a snapshot", "in the trash")
	must(0, os.Rename(u.path+"/home/boss/project", u.path+"/team/project"))
	hidden("team/project/pay", ids)

	twoVersions("home/anna/diary") // of an earlier anna
	ids = u.texts("home/anna/diary", "in a snapshot", "in the trash")
	must(0, os.Rename(u.path+"/home/anna", u.path+"/home/former"))
	hidden("home/anna/diary", ids)
	if all := u.versions("home/anna"); len(all) > 0 {
		u.Errorf("%+v", all)
	}
	boss.texts("home/anna/diary", "in a snapshot", "in the trash")

	must(0, os.Symlink("../home/boss", u.path+"/team/way"))
	boss.save("home/boss/f", "secret")
	u.snapshot(".")
	id := boss.versions("home/boss")[0].Version
	must(0, os.Remove(u.path+"/team/way"))
	hidden("team/way/f", map[string]string{"": id})
}

func (u colonyUser) keepThePresent() {
	for _, dir := range []string{"off", "brief", "linked"} {
		u.save("team/"+dir+"/f", "old")
	}
	u.machine.OK("policy", "set", u.path+"/team/off", "trash=off")
	u.machine.OK("policy", "set", u.path+"/team/brief", "trash=1h")
	must(0, os.Link(u.path+"/team/linked/f", u.path+"/team/other"))
	u.snapshot(".")
	for _, dir := range []string{"off", "brief", "linked"} {
		name := "team/" + dir + "/f"
		u.overwrite(name, "present")
		u.want(`"beside":"`+name+`%20%282%29"`, "POST", versionURL("revert", name, u.texts(name, "old")["old"]))
		u.holds(name, "old")
		u.holds(name+" (2)", "present")
	}
}

// stored returns the bytes of all chunks.
func (u colonyUser) stored() uint64 {
	var volumes []api.VolumeStatus
	must(0, api.NewClient(u.machine.Dir).Call(u.Context(), "volume.ls", nil, &volumes))
	return volumes[0].ChunkBytes
}

func (u colonyUser) restoreInAQuota() {
	const name, full = "home/anna/d/f", "507 the quota of /home/anna"
	large := make([]byte, 6<<20)
	rand.NewChaCha8([32]byte{}).Read(large)
	u.save(name, string(large))
	u.machine.OK("quota", "set", u.path+"/home/anna", "10MiB")
	u.snapshot(".")
	present := strings.Repeat("p", len(large))
	u.overwrite(name, present)
	id := u.texts(name, string(large))[string(large)]
	u.want(full, "POST", versionURL("revert", "home/anna/d", id))
	u.hasNoLeftovers("home/anna")

	u.machine.OK("policy", "set", u.path+"/home/anna", "trash=off")
	u.want(full, "POST", versionURL("revert", name, id))
	u.sameTree(u.presentTree("home/anna"), map[string]string{"d/": "", "d/f": present})

	u.machine.OK("policy", "set", u.path+"/home/anna", "trash=auto")
	before := u.stored()
	u.want("200", "POST", versionURL("revert", name, id))
	u.holds(name, string(large))
	u.want("200", "POST", versionURL("revert", name, u.texts(name, string(large), present)[present]))
	u.holds(name, present)
	u.as("boss").want("200", "POST", versionURL("revert", "home/anna", id))
	u.holds("home/anna (2)/d/f", string(large))
	if after := u.stored(); before < 2*uint64(len(large)) || after > before {
		u.Errorf("chunks had %d bytes before the restores, and have %d", before, after)
	}
}

// serveABindMount does what ReadWritePaths of systemd does.
func (u colonyUser) serveABindMount() {
	u.save("team/f", "old")
	u.snapshot(".")
	u.overwrite("team/f", "new")
	u.save("team/f", "now")
	must(0, unix.Mount(u.path, u.path, "", unix.MS_BIND, ""))
	defer syscall.Unmount(u.path, syscall.MNT_DETACH)
	u.want(`{"path":"team/f"}`, "POST", versionURL("revert", "team/f", u.texts("team/f", "old", "new")["old"]))
	u.holds("team/f", "old")
}

// restoreWithoutTheTrash runs a gateway that is not root.
func (u colonyUser) restoreWithoutTheTrash() {
	const nobody = 65534
	temp := u.machine.Colony.Dir + "/nobody"
	must(0, errors.Join(os.Mkdir(temp, 0o755), os.Chown(temp, nobody, nobody), os.Chown(u.path+"/team", nobody, nobody)))
	must(0, os.WriteFile(temp+"/test", must(os.ReadFile(os.Args[0])), 0o755))
	u.save("team/f", "old")
	u.snapshot(".")
	u.overwrite("team/f", "present")
	child := u.restorer(temp+"/test", temp, -1, versionURL("revert", "team/f", u.texts("team/f", "old")["old"]))
	child.Dir, child.SysProcAttr = temp, &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: nobody, Gid: nobody}}
	if out, err := child.CombinedOutput(); err != nil {
		u.Fatalf("%v: %s", err, out)
	}
	u.holds("team/f", "old")
	u.holds("team/f (2)", "present")
}

func (u colonyUser) surviveCrashes() {
	retire := func(name string) {
		u.snapshot(".")
		if must(os.Stat(u.path + "/" + name)).Mode().IsRegular() {
			must(0, os.Remove(u.path+"/"+name))
		}
	}
	must(0, os.Mkdir(u.path+"/team/off", 0o755))
	u.machine.OK("policy", "set", u.path+"/team/off", "trash=off")
	u.checkCrashes("team/off", retire, u.crashRestore)
	u.checkCrashes("team/machine", retire, func(step int, target string) (crashed bool) {
		atRestoreStep(u.T, step, func() {
			crashed = true
			u.machine.Kill()
		})
		w := u.do("POST", target, "")
		if !crashed {
			u.machine.Kill() // what was answered is durable
			if w.Code != 200 {
				u.Fatal(w.Code, w.Body)
			}
		}
		u.machine.Start()
		u.machine.AwaitMount()
		u.dir = webdav.New(u.path)
		return crashed
	})
}
