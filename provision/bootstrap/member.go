package bootstrap

import (
	"context"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/provision/kubeapi"
)

const (
	// tokenLife has no practical end: a node may be added at any time.
	tokenLife = 100 * 365 * 24 * time.Hour
	// lookEvery is how often a member looks whether the Secret has lost its token.
	lookEvery = time.Minute
	// checkDeadline bounds Check, for which the programs on the mount wait.
	checkDeadline = 3 * time.Second
)

// Member is a daemon that is in a colony.
type Member struct {
	*Daemon
	Pin  [sha256.Size]byte // of the colony's authority
	Call func(ctx context.Context, method string, params, result any) error
}

// Check returns an error if the Secret names another colony: pods on this node would get other
// files than those on the others. A member can start without the Secret.
func (m Member) Check(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, checkDeadline)
	defer cancel()
	s, _ := m.read(ctx) // Keep logs that
	return m.foreign(s)
}

func (m Member) foreign(s secret) error {
	if t, err := s.token(); err != nil || t.Pin == m.Pin {
		return nil
	}
	return &honeyant.Error{Kind: honeyant.Conflict, Err: fmt.Errorf("%s on this node belongs to another colony than the Secret colony. "+
		"Move that directory's content away, and the node joins the Secret's", m.Dir)}
}

// Keep puts a token into the Secret whenever that has no valid one, until ctx ends. It makes up for
// a Check that saw no token: if the first that it sees is another colony's, it returns that error.
func (m Member) Keep(ctx context.Context) (refusal error) {
	var made api.Join // it may be in the Secret although the answer was an error
	first := true
	step := func() error {
		s, err := m.read(ctx)
		switch {
		case err != nil:
			return err
		case len(s.Data.Token) == 0:
			return m.publish(ctx, s, &made)
		case made.Token != "" && made.Token != string(s.Data.Token): // another member was faster
			if err := api.TokenRevokeMethod.Call(ctx, m.Call, api.RevokeRequest{Token: made.Token}, nil); err != nil && !errors.Is(err, honeyant.NotExist) {
				return err
			}
		}
		made = api.Join{}
		if _, err := s.token(); err != nil {
			return err
		}
		err = m.foreign(s)
		if first && err != nil {
			refusal = err
			return nil
		}
		first = false
		if err == nil && m.revoked(ctx, s) {
			return m.publish(ctx, s, &made)
		}
		return err
	}
	for m.repeat(ctx, "the Secret has no token of this colony", step) == nil && refusal == nil && wait.For(ctx, lookEvery) == nil {
	}
	return refusal
}

// revoked reports whether the colony says that it lacks the Secret's token. That also happens when
// the node that made it is removed.
func (m Member) revoked(ctx context.Context, s secret) bool {
	var valid []api.TokenStatus
	token, err := s.token()
	if err != nil || api.TokenLsMethod.Query(ctx, m.Call, &valid) != nil {
		return false
	}
	return !slices.ContainsFunc(valid, func(t api.TokenStatus) bool { return t.Name == token.Name() })
}

func (m Member) publish(ctx context.Context, s secret, made *api.Join) error {
	if made.Token == "" {
		if err := api.TokenCreateMethod.Call(ctx, m.Call, api.TokenRequest{TTLSeconds: tokenLife.Seconds()}, made); err != nil {
			return err
		}
	}
	token := []byte(made.Token)
	err := m.swap(ctx, s, secretData{Token: token})
	if err == nil {
		*made = api.Join{}
	}
	if kubeapi.Unless(http.StatusConflict, err) == nil {
		return err
	}
	// A refusal may quote the request.
	return errors.New(strings.NewReplacer(string(token), "TOKEN", base64.StdEncoding.EncodeToString(token), "TOKEN").Replace(err.Error()))
}
