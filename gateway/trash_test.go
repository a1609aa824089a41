package gateway_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/caddyserver/caddy/v2"

	"github.com/honeyant/honeyant/drive/users"
	"github.com/honeyant/honeyant/provision/localcluster"
)

// office is a house on a colony's mount. anna has her folder and team, boss has everything.
type office struct {
	*testing.T
	*house
	machine *localcluster.Machine
}

func TestTheDoorsOnAMount(t *testing.T) {
	if testing.Short() {
		t.Skip("needs a colony: make suite NAME=mounts")
	}
	m := localcluster.Start(t, localcluster.Options{Machines: 1}).Machines[0]
	h := &house{top: m.Mount + "/files", users: t.TempDir() + "/users", drive: free(t), sftp: free(t)}
	check(t, os.MkdirAll(h.top+"/team", 0o755))
	check(t, os.WriteFile(h.users, []byte(strings.ReplaceAll(folderLines, "$", h.top)), 0o600))
	check(t, errors.Join(users.Set(h.users, anna, "secret"), users.Set(h.users, boss, "secret")))
	office{t, h, m}.leaveOldTrash()
	config, err := adapt(fmt.Sprintf(`{
		admin off
		log {
			output discard
		}
		default_bind 127.0.0.1
		storage file_system %s
		sftp %s {
			listen %s
			users %s
		}
	}
	http://%s {
		s3 %[2]s {
			users %[4]s
			pass_unsigned
		}
		dav %[2]s {
			users %[4]s
		}
	}`, t.TempDir(), h.top, h.sftp, h.users, h.drive))
	check(t, err)
	check(t, caddy.Load(config, true))
	defer stopCaddy(t)
	for name, test := range map[string]func(office){
		"one trash": office.shareOneTrash, "old trash": office.carryTheOldTrash, "others' trash": office.hideOthersTrash, "quota": office.workInAQuota,
		"a part": office.restoreAPart, "links": office.keepLinksAcrossSaves, "unfinished uploads": office.tellOfUnfinishedUploads,
		"albums": office.moveAnAlbumAcrossAQuota, "overwritten by SFTP": office.keepWhatSFTPOverwrites,
	} {
		t.Run(name, func(t *testing.T) { test(office{t, h, m}) })
	}
}

// want makes a request as a user, and looks for a text in "STATUS BODY".
func (o office) want(text, who, method, name, body string, headers ...string) string {
	o.Helper()
	status, answer, _ := client(o.T, method, "http://"+who+":secret@"+o.drive+name, body, append(headers, "X-Drive", "1")...)
	if got := fmt.Sprint(status, " ", answer); !strings.Contains(got, text) {
		o.Errorf("%s %s: got %.300s, want %s", method, name, got, text)
	}
	return answer
}

func (o office) holds(name, want string) {
	o.Helper()
	if got, err := os.ReadFile(o.top + "/" + name); string(got) != want {
		o.Errorf("%s has %.20q, %v; want %.20q", name, got, err, want)
	}
}

type deleted struct{ Name, ID string }

func (o office) trash(who, filter string) []deleted {
	var list struct{ Entries []deleted }
	check(o.T, json.Unmarshal([]byte(o.want(`"partial":false`, who, "POST", "/?drive=trash&filter="+filter, "")), &list))
	return list.Entries
}

// await returns the ID of a name for a query. A file enters the trash after its last close, which
// the kernel reports a moment later.
func (o office) await(who, name string) (id string) {
	o.machine.Colony.Until(time.Minute, name+" in the trash", func() bool {
		list := o.trash(who, name)
		i := slices.IndexFunc(list, func(d deleted) bool { return d.Name == name })
		if i >= 0 {
			id = url.QueryEscape(list[i].ID)
		}
		return i >= 0
	})
	return id
}

func (o office) shareOneTrash() {
	for _, name := range []string{"page", "dav", "sftp", "mount", "replaced", "covered/f", "cover/g"} {
		o.want("200", anna, "POST", "/team/"+name+"?drive=upload&size=3&offset=0&time=1", "old")
	}
	var undo deleted
	check(o.T, json.Unmarshal([]byte(o.want("200", anna, "POST", "/team/page?drive=delete", "")), &undo))
	o.want("204", anna, "DELETE", "/team/dav", "")
	check(o.T, errors.Join(o.dialSFTP(o.T, anna).Remove("team/sftp"), os.Remove(o.top+"/team/mount")))
	o.want("200", anna, "POST", "/team/replaced?drive=upload&size=3&offset=0&time=1&replace", "new")
	o.want("204", anna, "MOVE", "/team/cover", "", "Destination", "/team/covered")
	o.want("200", anna, "POST", "/team/half?drive=upload&size=9&offset=0&time=1", "new")
	o.want("200", anna, "POST", "/team/half?drive=cancel&size=9&time=1", "")
	o.await(anna, "team/page")
	o.await(anna, "team/replaced")
	if all := fmt.Sprint(o.machine.OK("trash", "ls", o.top+"/team")); !strings.Contains(all, "team/page") || !strings.Contains(all, "team/replaced") ||
		strings.Count(all, ".honeyant-dav-") != strings.Count(all, ".honeyant-dav-old-") {
		o.Errorf("trash ls: %s", all)
	}
	o.want("200", anna, "POST", "/?drive=restore&id="+url.QueryEscape(undo.ID), "")
	for _, name := range []string{"dav", "sftp", "replaced", "covered"} {
		o.want("200", anna, "POST", "/?drive=restore&id="+o.await(anna, "team/"+name), "")
	}
	for _, name := range []string{"page", "dav", "sftp", "replaced (2)", "covered (2)/f"} {
		o.holds("team/"+name, "old")
	}
	o.holds("team/replaced", "new")
	id := o.await(anna, "team/mount")
	o.want("200", anna, "POST", "/?drive=purge&id="+id, "")
	o.want("404", anna, "POST", "/?drive=restore&id="+id, "")
}

var oldTrash = []string{"team/earlier", "team/by command", "gone/diary", "cache/stays"}

// leaveOldTrash makes what version 0.2.0 left behind.
func (o office) leaveOldTrash() {
	check(o.T, os.Mkdir(o.top+"/cache", 0o755))
	o.machine.OK("policy", "set", o.top+"/cache", "trash=off")
	for n, name := range oldTrash {
		slot := o.top + "/.honeyant-trash/" + time.Now().UTC().AddDate(0, 0, -20-n).Format("20060102-150405.000") + "-AAAAAAAA"
		check(o.T, errors.Join(os.MkdirAll(slot, 0o700), os.Symlink(name, slot+"/origin"), os.WriteFile(slot+"/item", []byte("kept"), 0o644)))
	}
}

func (o office) carryTheOldTrash() {
	o.machine.Colony.Until(time.Minute, "the old trash to be carried over", func() bool {
		left, err := os.ReadDir(o.top + "/.honeyant-trash")
		return err == nil && len(left) == 1
	})
	all := fmt.Sprint(o.machine.OK("trash", "ls", o.top))
	if !strings.Contains(all, "team/earlier") || !strings.Contains(all, "team/by command") || strings.Contains(all, "cache/stays") {
		o.Errorf("trash ls: %s", all)
	}
	o.machine.OK("restore", o.top+"/team/by command")
	o.want("200", anna, "POST", "/?drive=restore&id="+o.await(anna, "team/earlier"), "")
	if list := o.trash(anna, "diary"); len(list) > 0 {
		o.Errorf("anna sees %v", list)
	}
	for _, name := range []string{"gone/diary", "cache/stays"} {
		o.want("200", boss, "POST", "/?drive=restore&id="+o.await(boss, name), "")
	}
	for _, name := range oldTrash {
		o.holds(name, "kept")
	}
}

func (o office) restoreAPart() {
	o.want("200", anna, "POST", "/team/part/in&use?drive=upload&size=3&offset=0&time=1", "old")
	f, err := os.Open(o.top + "/team/part/in&use")
	check(o.T, err)
	defer f.Close()
	check(o.T, os.RemoveAll(o.top+"/team/part"))
	status, _, header := client(o.T, "POST", "http://"+anna+":secret@"+o.drive+"/?drive=restore&id="+o.await(anna, "team/part"), "", "X-Drive", "1")
	if got := header.Get("Honeyant-Missing"); status != 410 || got != "count=1&name=in%26use" {
		o.Errorf("%d, missing: %q", status, got)
	}
}

func (o office) hideOthersTrash() {
	o.want("201", boss, "PUT", "/home/boss/salaries", "secret")
	o.want("200", boss, "POST", "/home/boss/salaries?drive=delete", "")
	id := o.await(boss, "home/boss/salaries")
	if list := o.trash(anna, "salaries"); len(list) > 0 {
		o.Errorf("anna sees %v", list)
	}
	for _, id := range []string{id, strings.Replace(id, "boss", "anna", 1), strings.Replace(id, "boss", "anna%252F..%252Fboss", 1)} {
		o.want("404", anna, "POST", "/?drive=restore&id="+id, "")
		o.want("404", anna, "POST", "/?drive=purge&id="+id, "")
	}
	o.await(boss, "home/boss/salaries")
}

func (o office) workInAQuota() {
	const home, full = "/home/anna", "the quota of /home/anna has no room"
	o.want("201", anna, "MKCOL", home+"/folder", "")
	o.machine.OK("quota", "set", o.top+home, "10MiB")
	six := func(letter string) string { return strings.Repeat(letter, 6<<20) }
	upload := func(name string, offset int) string {
		return fmt.Sprintf("%s/%s?drive=upload&size=%d&time=1&replace&offset=%d", home, name, 6<<20, offset)
	}
	o.want("201", anna, "PUT", home+"/folder/f", six("a"))
	check(o.T, errors.Join(os.Chmod(o.top+home+"/folder/f", 0o640), os.Chmod(o.top+home+"/folder", 0o750)))
	o.want("204", anna, "PUT", home+"/folder/f", six("b"))
	for _, offset := range []int{0, 3 << 20} {
		o.want("200", anna, "POST", upload("folder/f", offset), six("c")[:3<<20])
	}

	o.want(full, anna, "POST", upload("g", 0), "")
	o.want(full, anna, "COPY", home+"/folder/f", "", "Destination", home+"/g")
	check(o.T, os.Link(o.top+home+"/folder/f", o.top+home+"/linked"))
	o.want("border of the quota of /home/anna", anna, "MOVE", home+"/folder", "", "Destination", "/team/folder")
	check(o.T, os.Remove(o.top+home+"/linked"))
	sftp := o.dialSFTP(o.T, anna)
	f, err := sftp.Create(home + "/g")
	check(o.T, err)
	if _, err := f.WriteAt([]byte("x"), 11<<20); err == nil || !strings.Contains(err.Error(), full) {
		o.Errorf("SFTP: %v", err)
	}
	check(o.T, errors.Join(f.Close(), sftp.Remove(home+"/g")))

	o.want("200", anna, "POST", home+"/folder?drive=delete", "")
	// Her folder is empty now, and keeps its quota.
	o.want("403", anna, "DELETE", home, "")
	o.want("403", anna, "POST", home+"?drive=delete", "")
	if sftp.RemoveDirectory(home) == nil {
		o.Error("SFTP removed the folder")
	}
	o.machine.Colony.Until(time.Minute, "the deleted file to leave the quota", func() bool {
		var s syscall.Statfs_t
		return syscall.Statfs(o.top+home, &s) == nil && s.Bfree == s.Blocks
	})
	o.want("200", anna, "POST", "/?drive=restore&id="+o.await(anna, "home/anna/folder"), "")
	o.holds("home/anna/folder/f", six("c"))
	for name, mode := range map[string]os.FileMode{"": 0o700, "/folder": 0o750, "/folder/f": 0o640} {
		if info, err := os.Stat(o.top + home + name); err != nil || info.Mode().Perm() != mode {
			o.Errorf("%s: %v, %v; want %v", name, info, err, mode)
		}
	}
}
