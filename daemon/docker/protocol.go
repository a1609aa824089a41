package docker

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/volumes"
	"github.com/honeyant/honeyant/internal/human"
	"github.com/honeyant/honeyant/internal/lazyregexp"
)

const maxRequest = 64 << 10

// request and reply have the fields of all calls of Docker's volume plugin protocol.
type (
	request struct {
		Name, ID string
		Opts     map[string]string
	}
	reply struct {
		Err          string            `json:",omitempty"`
		Implements   []string          `json:",omitempty"`
		Capabilities map[string]string `json:",omitempty"`
		Mountpoint   string            `json:",omitempty"`
		Volume       *described        `json:",omitempty"`
		Volumes      []*described      `json:",omitempty"`
	}
	described struct {
		Name       string
		Mountpoint string         `json:",omitempty"`
		CreatedAt  time.Time      `json:",omitzero"`
		Status     map[string]any `json:",omitempty"`
	}
)

const (
	getCall  = "/VolumeDriver.Get"
	listCall = "/VolumeDriver.List"
)

// introductions are the answers with which an engine loads the driver.
var introductions = map[string]reply{
	"/Plugin.Activate":           {Implements: []string{"VolumeDriver"}},
	"/VolumeDriver.Capabilities": {Capabilities: map[string]string{"Scope": "global"}},
}

// anonymous matches the random names of volumes that nobody has named.
var anonymous = lazyregexp.New(`^[0-9a-f]{64}$`)

// Why a call ends early.
var (
	errStopped = errors.New("the daemon of this machine is stopped, or has no mount; see `honeyant status`")
	errLeaving = errors.New("the daemon restarts")
	errCut     = errors.New("the daemon of this machine ended during this call; try again")
)

// ServeHTTP answers one call of the engine.
func (d *driver) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var req request
	var answer reply
	call := r.URL.Path
	err := json.NewDecoder(http.MaxBytesReader(w, r.Body, maxRequest)).Decode(&req)
	switch empty := errors.Is(err, io.EOF); {
	case empty && call == getCall && !d.unused():
		panic(http.ErrAbortHandler) // the engine would take an error for "no such volume"
	case empty && slices.Contains([]string{"Create", "Remove", "Mount", "Unmount", "Path", "Get"}, strings.TrimPrefix(call, "/VolumeDriver.")):
		err = errCut // the engine repeats it without saying for which volume
	case call == getCall && anonymous.MatchString(req.Name) && d.unused():
		err = honeyant.NotExist // the engine has just drawn this name
	case empty || err == nil:
		answer, err = d.answer(r.Context(), call, req)
	}
	switch cause := context.Cause(r.Context()); {
	case err != nil && cause == errLeaving:
		panic(http.ErrAbortHandler) // the next daemon answers
	case err != nil && cause == errStopped:
		err = cause
	}
	respond(w, answer, err)
}

func respond(w http.ResponseWriter, answer reply, err error) {
	w.Header().Set("Content-Type", "application/vnd.docker.plugins.v1+json")
	if err != nil {
		answer = reply{Err: honeyant.Plain(err)}
		w.WriteHeader(http.StatusInternalServerError)
	}
	_ = json.NewEncoder(w).Encode(answer) // the engine has hung up
}

func (d *driver) answer(ctx context.Context, call string, req request) (r reply, err error) {
	if r, ok := introductions[call]; ok {
		return r, nil
	}
	switch call {
	case "/VolumeDriver.Create":
		err = d.create(ctx, req.Name, req.Opts)
	case "/VolumeDriver.Remove":
		err = d.remove(ctx, req.Name)
	case "/VolumeDriver.Mount":
		r.Mountpoint, err = d.mount(ctx, req.Name, req.ID)
	case "/VolumeDriver.Unmount":
		err = d.unmount(ctx, req.Name, req.ID)
	case "/VolumeDriver.Path":
		if err = volumes.CheckName(req.Name); err == nil {
			err = d.once(func(_ string, c *volumes.Client) error { r.Mountpoint = c.Path(req.Name); return nil })
		}
	case getCall:
		var v volumes.Volume
		v, err = d.get(ctx, req.Name)
		r.Volume = describe(v)
	case listCall:
		var all []volumes.Volume
		all, err = d.list(ctx)
		for _, v := range all {
			r.Volumes = append(r.Volumes, &described{Name: v.Name, Mountpoint: v.Path, CreatedAt: v.Created})
		}
	default:
		err = fmt.Errorf("the volume driver has no call %.100q", call)
	}
	return r, err
}

// describe returns what `docker volume inspect` shows.
func describe(v volumes.Volume) *described {
	status := map[string]any{"shared": v.Shared}
	if v.Copies > 0 {
		status["copies"] = v.Copies
	}
	if v.Size > 0 {
		status["size"], status["used"] = human.Size(v.Size), human.Size(v.UsedBytes)
	}
	if v.Warning != "" {
		status["warning"] = v.Warning
	}
	if v.Removing {
		status["problem"] = "its removal is not finished"
	}
	if v.Path == "" {
		status = map[string]any{"problem": "the colony does not answer"}
	}
	return &described{Name: v.Name, Mountpoint: v.Path, CreatedAt: v.Created, Status: status}
}
