package gateway_test

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/api/accounts"
	"github.com/honeyant/honeyant/api/registry/registrytest"
	"github.com/honeyant/honeyant/drive/users"
)

func TestOnlyAGrantOpensADriveOrASite(t *testing.T) {
	ctx, store, mount, file := t.Context(), accounts.Store{Registry: registrytest.New()}, t.TempDir(), t.TempDir()+"/users"
	h := &household{T: t}
	follow := func(errs ...error) {
		t.Helper()
		all, err := store.List(ctx)
		h.must(errors.Join(errs...), err, os.WriteFile(file+".new", users.Format(all, mount), 0o600), os.Rename(file+".new", file))
	}
	follow(os.Mkdir(mount+"/family", 0o755), os.Mkdir(mount+"/office", 0o755), store.Add(ctx, "anna", "secret", "/family"), store.Add(ctx, "otto", "secret", "/office"))
	at := "http://" + load(t, fmt.Sprintf(`ADDR {
	handle_path /office/* {
		dav %s/office {
			users %s
			admins otto
			site office.test
		}
	}
	handle /wiki {
		login otto {
			users %[2]s
			site wiki.test
		}
		respond wiki
	}
}`, mount, file))
	const anna, otto = "anna:secret", "otto:secret"
	h.answers("201", otto, "PUT", at+"/office/contract", "terms")
	h.answers("201", otto, "PUT", at+"/office/draft", "terms")
	h.answers("404", anna, "GET", at+"/office/contract", "")
	h.answers("403", anna, "DELETE", at+"/office/contract", "")
	h.answers("200 terms", otto, "GET", at+"/office/contract", "")

	h.answers("200", otto, "POST", at+"/office/draft?drive=delete", "")
	time.Sleep(2 * time.Millisecond) // the trash counts in milliseconds
	_, err := store.Invite(ctx, "anna", accounts.FrontEnds{Dav: true, Dirs: []string{"/office"}})
	follow(err)
	h.answers("200 terms", anna, "GET", at+"/office/contract", "")
	h.answers("draft", otto, "POST", at+"/office/?drive=trash", "")
	if list := h.answers("200", anna, "POST", at+"/office/?drive=trash", ""); strings.Contains(list, "draft") {
		t.Errorf("her trash has what was deleted before she came: %s", list)
	}

	h.answers("200", otto, "GET", at+"/office/.dashboard/", "")
	h.answers("200 wiki", otto, "GET", at+"/wiki", "")
	follow(store.Remove(ctx, "otto"), store.Add(ctx, "otto", "secret"))
	h.answers("404", otto, "GET", at+"/office/contract", "")
	h.answers("403", otto, "GET", at+"/office/.dashboard/", "")
	h.answers("401", otto, "GET", at+"/wiki", "")
	follow(store.NameAt(ctx, "otto", []string{"wiki.test"}))
	h.answers("200 wiki", otto, "GET", at+"/wiki", "")
	h.answers("403", otto, "GET", at+"/office/.dashboard/", "")
}
