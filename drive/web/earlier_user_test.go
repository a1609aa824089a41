package web

import (
	"encoding/json"
	"net/url"
	"os"
	"strings"
	"testing"
	"time"
)

func TestANewUserHasNoPastInThePagesTrash(t *testing.T) {
	newPastUser(t, t.TempDir()).succeed(func() {})
}

func (u colonyUser) succeedAnother() { u.succeed(func() { u.snapshot(".") }) }

// succeed gives the name anna to another person.
func (u pastUser) succeed(snapshot func()) {
	const diary, plan = "home/anna/diary", "team/plan"
	u.save(diary, "secret")
	u.save(plan, "old")
	snapshot()
	u.save(plan, "new")
	var deleted struct{ ID string }
	must(0, json.Unmarshal(u.want("200", "POST", "/"+diary+"?drive=delete").Body.Bytes(), &deleted))
	version := u.texts(diary, "secret")["secret"]
	u.want(diary, "POST", "/?drive=trash")

	lines := string(must(os.ReadFile(u.users.Path())))
	write(u.users.Path(), lines+"# user since: anna:"+time.Now().Format(time.RFC3339Nano)+"\n")
	if list := u.want(plan, "POST", "/?drive=trash").Body.String(); strings.Contains(list, "diary") {
		u.Errorf("the trash has %s", list)
	}
	for _, call := range []string{"restore", "purge"} {
		u.want("404", "POST", "/?drive="+call+"&id="+url.QueryEscape(deleted.ID))
	}
	u.want("404", "GET", versionURL("version", diary, version))
	u.texts(diary)
	u.texts("home/anna")
	u.texts(plan, "old")
	u.as("boss").texts(diary, "secret")

	time.Sleep(2 * time.Millisecond) // the trashes count in milliseconds
	u.save(diary, "mine")
	u.save(diary, "now")
	u.texts(diary, "mine")
}
