// Package bootstrap lets the daemons of a DaemonSet form one colony through a Secret. It decides
// who founds the colony and where the others join; package container does both.
//
// Invariants:
//
//	M1  Every change of the Secret is a compare-and-swap.
//	M2  A daemon claims the founding only if the Secret has no token and no claim, and every pod of
//	    the DaemonSet has written there that it is empty. A member never does, so the loss of the
//	    Secret starts no second colony.
//	M3  A claim is a random text on the founder's disk. It outlasts a crash, but not that disk.
//	M4  No timeout decides anything. A daemon that cannot know waits, and logs what for.
package bootstrap

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/cluster"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/provision/kubeapi"
)

// The names are those of dist/kubernetes/daemons.yaml.
const (
	secretPath = "/api/v1/namespaces/%s/secrets/colony"
	setPath    = "/apis/apps/v1/namespaces/%s/daemonsets/daemon"
	podsPath   = "/api/v1/namespaces/%s/pods?labelSelector=app%%3Dhoneyant-daemon"

	claimFile = "claim" // in the daemon's directory

	// The pause after a step that must be repeated doubles from firstPause to longestPause.
	firstPause   = 500 * time.Millisecond
	longestPause = 5 * time.Second
)

// Daemon is the daemon of one pod.
type Daemon struct {
	API *kubeapi.API
	Pod string
	Dir string
	Log *slog.Logger

	MountOnly bool // it founds no colony, since that would have no store
	Restore   bool // no daemon founds one, since one is to be restored
}

// secret has Empty and Claim while the daemons agree on a founder, and then only Token.
type secret struct {
	Metadata struct{ ResourceVersion string }
	Data     secretData
}

type secretData struct {
	Empty []byte `json:"empty"` // the names of the pods that are in no colony, with spaces between
	Claim []byte `json:"claim"`
	Token []byte `json:"token"`
}

type pod struct {
	Metadata struct{ Name string }
	Spec     struct{ NodeName string }
	Status   struct {
		HostIP     string
		Conditions kubeapi.Conditions
	}
}

func (d *Daemon) get(ctx context.Context, path string, result any) error {
	return d.API.Get(ctx, fmt.Sprintf(path, d.API.Namespace), result)
}

func (d *Daemon) read(ctx context.Context) (s secret, err error) {
	if err = d.get(ctx, secretPath, &s); err != nil && kubeapi.Unless(http.StatusNotFound, err) == nil {
		err = errors.New("the Secret colony is missing; apply honeyant.yaml again")
	}
	return s, err
}

// swap replaces the Secret's data, unless it has changed since it was read (M1).
func (d *Daemon) swap(ctx context.Context, read secret, data secretData) error {
	return d.API.Patch(ctx, fmt.Sprintf(secretPath, d.API.Namespace),
		map[string]any{"metadata": map[string]string{"resourceVersion": read.Metadata.ResourceVersion}, "data": data})
}

// repeat calls step until it succeeds or ctx ends, and logs each new reason why it has not.
func (d *Daemon) repeat(ctx context.Context, what string, step func() error) error {
	said := ""
	for pause := firstPause; ; pause = wait.Next(pause, firstPause, longestPause) {
		err := step()
		if err == nil {
			return nil
		}
		if why := honeyant.Plain(err); why != said && ctx.Err() == nil && kubeapi.Unless(http.StatusConflict, err) != nil {
			d.Log.Info(what, "why", why)
			said = why
		}
		if err := wait.For(ctx, pause); err != nil {
			return err
		}
	}
}

// Enter makes a daemon that is in no colony a member. It calls found once, or join until that
// succeeds. All daemons listen on port.
func (d *Daemon) Enter(ctx context.Context, port string, found func(context.Context) error, join func(context.Context, api.Join) error) error {
	founder := false
	err := d.repeat(ctx, "waiting to enter the colony", func() error {
		s, err := d.read(ctx)
		if err != nil {
			return err
		}
		var pods struct{ Items []pod }
		if err := d.get(ctx, podsPath, &pods); err != nil {
			return err
		}
		if len(s.Data.Token) > 0 {
			return joinAny(ctx, s, pods.Items, port, join)
		}
		if d.Restore {
			return errors.New("HONEYANT_RESTORE is set, so it waits for a restore; see: honeyant help disaster")
		}
		err = d.elect(ctx, s, pods.Items)
		founder = err == nil
		return err
	})
	if founder {
		return found(ctx)
	}
	return err
}

// anew ends the reasons for waiting that last for ever if the colony is lost.
const anew = "If the colony's disks are gone for good, delete the Secret colony and apply honeyant.yaml again"

// token returns the token in the Secret. Its errors do not show it.
func (s secret) token() (cluster.Token, error) {
	t, err := cluster.ParseToken(string(s.Data.Token))
	if err != nil {
		err = fmt.Errorf("the Secret colony has a bad token (%s); delete the Secret and apply honeyant.yaml again", honeyant.Plain(err))
	}
	return t, err
}

// joinAny tries the pods that are ready, and so are members.
func joinAny(ctx context.Context, s secret, pods []pod, port string, join func(context.Context, api.Join) error) error {
	token, err := s.token()
	if err != nil {
		return err
	}
	err = errors.New("a colony exists, but none of its daemons is ready. " + anew)
	refused := false
	for _, p := range pods {
		if !p.Status.Conditions.Ready() {
			continue
		}
		err = join(ctx, api.Join{Address: net.JoinHostPort(p.Status.HostIP, port), Token: token.String()})
		if err == nil {
			return nil
		}
		refused = refused || errors.Is(err, honeyant.Permission)
	}
	if refused { // its own advice is for tokens that people copy
		return errRefused
	}
	return err
}

var errRefused = errors.New("the colony refuses the token in the Secret colony: it was revoked, or is another colony's. " +
	"A member replaces a revoked one within a minute. If this lasts, see the other daemons' logs, or delete the Secret and apply honeyant.yaml again")

// elect returns nil if this daemon is the founder, or else why it is not.
func (d *Daemon) elect(ctx context.Context, s secret, pods []pod) error {
	file := filepath.Join(d.Dir, claimFile)
	mine, err := os.ReadFile(file)
	switch {
	case err != nil && !errors.Is(err, fs.ErrNotExist):
		return err
	case len(s.Data.Claim) > 0 && slices.Equal(s.Data.Claim, mine):
		return nil
	case len(s.Data.Claim) > 0:
		return errors.New("another daemon founds the colony. " + anew)
	}
	var set struct {
		Status struct{ DesiredNumberScheduled int }
	}
	if err := d.get(ctx, setPath, &set); err != nil {
		return err
	}
	told := strings.Fields(string(s.Data.Empty))
	var empty, silent []string
	emptyNodes := map[string]bool{} // a pod that has failed may be listed beside its successor
	for _, p := range pods {
		if name := p.Metadata.Name; name == d.Pod || slices.Contains(told, name) {
			empty, emptyNodes[p.Spec.NodeName] = append(empty, name), true
		} else {
			silent = append(silent, name)
		}
	}
	var missing error
	switch nodes := set.Status.DesiredNumberScheduled; {
	case !slices.Contains(empty, d.Pod):
		return fmt.Errorf("the DaemonSet daemon has no pod %q", d.Pod)
	case len(silent) > 0:
		missing = fmt.Errorf("the nodes of these pods may have a colony: %s. Start them, or take them out of the DaemonSet", strings.Join(silent, ", "))
	case nodes == 0 || len(emptyNodes) < nodes:
		missing = errors.New("the DaemonSet does not have all its pods yet")
	case d.MountOnly:
		missing = errors.New("this node only mounts, so another must found the colony. If all have taints, label some " + storeLabel + "=true")
	default:
		if len(mine) == 0 { // an earlier claim stays: its change of the Secret may still arrive
			mine = []byte(rand.Text())
			if err := config.WriteFile(file, mine, 0o600); err != nil {
				return err
			}
		}
		return d.swap(ctx, s, secretData{Claim: mine})
	}
	if !slices.Contains(told, d.Pod) {
		if err := d.swap(ctx, s, secretData{Empty: []byte(strings.Join(empty, " "))}); err != nil {
			return err
		}
	}
	return missing
}
