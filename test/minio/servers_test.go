package minio

import (
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/honeyant/honeyant/drive/users"
	"github.com/honeyant/honeyant/internal/host/socket"
	"github.com/honeyant/honeyant/provision/localcluster"
)

const (
	accessKey, secretKey = "anna", "0123456789abcdef01234567"
	startDeadline        = 2 * time.Minute
)

// pair is a MinIO and a gateway on a colony of one machine. Both are empty, and know the same key.
type pair struct {
	minio, honeyant *server
	dir, users      string
	mount           string
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func start(t *testing.T) pair {
	gateway := os.Getenv("HONEYANT_GATEWAY_BIN")
	if gateway == "" || testing.Short() {
		t.Skip("needs MinIO and the built gateway: make suite NAME=minio")
	}
	colony := localcluster.Start(t, localcluster.Options{Machines: 1})
	machine := colony.Machines[0]
	p := pair{dir: t.TempDir(), mount: machine.Mount}
	p.minio, p.honeyant = &server{address: socket.FreeAddressFor(t, "127.0.0.1")}, &server{address: socket.FreeAddressFor(t, "127.0.0.1")}
	p.users = filepath.Join(p.dir, "users")
	colony.Must(users.SetS3Key(p.users, "anna", accessKey, secretKey))
	for name, value := range map[string]string{
		"MINIO_UPDATE": "off", "MINIO_BROWSER": "off", "MINIO_CALLHOME_ENABLE": "off", "MC_UPDATE": "off",
		"MINIO_ROOT_USER": accessKey, "MINIO_ROOT_PASSWORD": secretKey, "HOME": p.dir, "XDG_DATA_HOME": p.dir, "XDG_CONFIG_HOME": p.dir,
	} {
		t.Setenv(name, value)
	}
	for s, cmd := range map[*server]*exec.Cmd{
		p.minio: exec.Command("minio", "server", "--quiet", "--address", p.minio.address, filepath.Join(p.dir, "minio")),
		p.honeyant: exec.Command(gateway, "run", "--site", "http://"+p.honeyant.address, "--s3", p.mount,
			"--users", p.users, "--control", filepath.Join(p.dir, "control")),
	} {
		process := machine.Spawn(cmd, filepath.Join(colony.Dir, filepath.Base(cmd.Path)+".log"))
		t.Cleanup(func() { // before the colony ends, whose mount the gateway uses
			_ = cmd.Process.Kill() // it may have ended
			process.Exited(startDeadline)
		})
		colony.Until(startDeadline, cmd.Path+" answers", func() bool {
			resp, err := http.DefaultClient.Do(s.request("GET /"))
			if err != nil {
				return false
			}
			resp.Body.Close()
			return resp.StatusCode == http.StatusOK
		})
	}
	return p
}
