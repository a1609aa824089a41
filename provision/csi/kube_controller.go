// This file does for the CSI driver what Kubernetes leaves to sidecars: it creates, expands and
// deletes the volumes of claims, and makes their snapshots.
//
// It keeps no state. Each pass compares what is asked for with what exists, and each step can be
// repeated. So it may be killed at any moment, and two of it may run at once.

package csi

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"sync/atomic"
	"time"

	spec "github.com/container-storage-interface/spec/lib/go/csi"
	"golang.org/x/sync/errgroup"
	"google.golang.org/grpc/status"

	"github.com/honeyant/honeyant/api/volumes"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/provision/kubeapi"
)

const (
	leastPause   = 500 * time.Millisecond // between passes
	retryPause   = 5 * time.Second        // after a pass in which something failed
	longestPause = time.Minute
	// stepDeadline keeps a slow step, such as a large restore, from holding up the next pass.
	stepDeadline  = 15 * time.Second
	parallelSteps = 8
)

// KubeController serves the claims and snapshots of one driver.
type KubeController struct {
	API     *kubeapi.API
	Name    string // of the driver
	Driver  spec.ControllerServer
	Volumes interface {
		List(context.Context) ([]volumes.Volume, error)
		SetClaim(ctx context.Context, name string, claim volumes.Claim) error
	}
	Log *slog.Logger
}

// Run works until ctx ends.
func (c *KubeController) Run(ctx context.Context) {
	for {
		versions, done := c.pass(ctx)
		if wait.For(ctx, leastPause) != nil {
			return
		}
		pause := longestPause
		if !done {
			pause = retryPause
		}
		c.API.AwaitChange(ctx, versions, pause)
	}
}

// pass takes every step that is due. It returns the versions of the collections that it saw.
func (c *KubeController) pass(ctx context.Context) (versions map[string]string, done bool) {
	var (
		claims   list[claim]
		pvs      list[volume]
		contents list[content]
	)
	// Claims come first: then the volumes include every one that was made for them.
	err := errors.Join(c.API.Get(ctx, claimsPath, &claims), c.API.Get(ctx, volumesPath, &pvs))
	if err != nil {
		c.Log.Warn("cannot list claims and volumes", "error", err)
		return nil, false
	}
	versions = map[string]string{claimsPath: claims.Metadata.ResourceVersion, volumesPath: pvs.Metadata.ResourceVersion}
	if err := c.API.Get(ctx, contentsPath, &contents); err == nil {
		versions[contentsPath] = contents.Metadata.ResourceVersion
	} else if kubeapi.Unless(http.StatusNotFound, err) != nil { // snapshots are an optional part of Kubernetes
		c.Log.Warn("cannot list snapshots", "error", err)
	}

	var steps errgroup.Group
	var failed atomic.Bool
	steps.SetLimit(parallelSteps)
	do := func(about reference, reason string, step func(context.Context) error) {
		steps.Go(func() error {
			limited, cancel := context.WithTimeout(ctx, stepDeadline)
			defer cancel()
			if err := step(limited); err != nil {
				failed.Store(true)
				c.report(ctx, about, reason, err)
			}
			return nil
		})
	}
	stock, unknown := c.takeStock(ctx, pvs.Items)
	if unknown != nil {
		failed.Store(true)
		c.Log.Warn("cannot list the colony's volumes", "error", unknown)
	}
	ours := map[string]*volume{}
	for _, v := range pvs.Items {
		if v.Spec.CSI.Driver == c.Name {
			ours[v.Metadata.Name] = v
			do(v.Metadata.as("v1", "PersistentVolume"), "VolumeFailedDelete", func(ctx context.Context) error { return c.reclaim(ctx, v) })
		}
	}
	for _, cl := range claims.Items {
		if v := ours[cl.Spec.VolumeName]; v != nil {
			do(cl.reference(), "VolumeResizeFailed", func(ctx context.Context) error { return c.expand(ctx, cl, v) })
			do(cl.reference(), "ClaimNotRecorded", func(ctx context.Context) error { return c.recordClaim(ctx, stock, cl, v) })
		} else if c.awaits(cl) && ours[cl.volumeName()] == nil {
			do(cl.reference(), "ProvisioningFailed", func(ctx context.Context) error {
				if unknown != nil { // the colony may have its data
					return unknown
				}
				return c.provision(ctx, stock, cl)
			})
		}
	}
	for _, s := range contents.Items {
		if s.Spec.Driver == c.Name {
			do(s.Spec.VolumeSnapshotRef, "SnapshotFailed", func(ctx context.Context) error { return c.snapshot(ctx, s) })
		}
	}
	_ = steps.Wait() // they have reported their errors
	return versions, !failed.Load()
}

// report shows an error in kubectl describe.
func (c *KubeController) report(ctx context.Context, about reference, reason string, cause error) {
	if kubeapi.Unless(http.StatusConflict, cause) == nil || ctx.Err() != nil {
		return // the object has changed, and the next pass sees how
	}
	text := status.Convert(cause).Message()
	err := c.API.Warn(ctx, about, reason, text)
	if err == nil || kubeapi.Unless(http.StatusConflict, err) != nil {
		c.Log.Warn(reason, "kind", about.Kind, "namespace", about.Namespace, "name", about.Name, "error", text)
	}
}
