// This file polls the engine for a service's containers, mounts and images, since the project's
// files do not tell everything. A failed poll is repeated, and removes nothing from the record.

package supervisor

import (
	"context"
	"slices"
	"time"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/compose"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/internal/worker"
)

func (r *run) watchContainers(ctx context.Context) {
	k := r.data
	if k.line() != nil {
		go r.serveImages(ctx)
	}
	var layers layerWatch
	for wait.For(ctx, worker.Align(checkPace)) == nil {
		if f := r.known(); k.line() == nil && f.client == "" && f.Unwatched == "" {
			continue
		}
		k.noteMounts(ctx, k.record.Load())
		r.followTags(ctx)
		if k.line() != nil {
			r.watchLayers(ctx, &layers)
		}
	}
}

// noteMounts finds those that Launch has not foreseen.
func (k *DataWatch) noteMounts(ctx context.Context, r *spec.DataRecord) {
	stores, _ := k.project().Stores(ctx) // it is asked again
	for _, s := range stores {
		item := spec.DataItem{On: k.Self, Path: resolved(s.Path), Volume: s.Volume, Name: s.Name, Fixed: true}
		listed := r.Find(k.Self, item.Key())
		inUse := func(other compose.Store) bool { return other.Name == listed.Name }
		if listed != nil && listed.Fixed && !slices.ContainsFunc(stores, inUse) { // each start makes a new one
			listed = nil
		}
		known := listed != nil || spec.KeyWithin(item.Key(), r.Ignored...) ||
			slices.ContainsFunc(r.On(k.Self), func(i spec.DataItem) bool { return i.Path == s.Path })
		if !known && (s.Volume != "" || onDisk(item.Path)) {
			k.note(item)
		}
	}
}

// followTags pins an image that a person has pulled or built here, for the next start anywhere.
func (r *run) followTags(ctx context.Context) {
	k := r.data
	for key, tag := range r.known().Tags {
		image, _ := compose.FindImage(ctx, tag) // it is asked again
		pin := k.record.Load().Images[key]
		if image == nil || image.Has(pin.Tagged) {
			continue
		}
		if err := image.Tag(ctx, k.pinnedName(key)); err != nil {
			continue
		}
		_ = k.edit(ctx, func(record *spec.DataRecord) { // as above
			if record.Last.ID == k.Self.ID {
				record.Images[key] = k.pinOf(image)
			}
		})
	}
}

// serveImages saves those that the others ask for.
func (r *run) serveImages(ctx context.Context) {
	var served *spec.DataRecord
	for pause := time.Second; wait.For(ctx, pause) == nil; {
		if r.data.record.Load() == served {
			continue
		}
		err := r.data.refresh(ctx) // a copy from before the last save would repeat that
		if err != nil {
			continue
		}
		record := r.data.record.Load()
		err = imageStore{&r.data.Service}.serve(ctx, record)
		r.learn(func(f *facts) { f.unsaved = err })
		pause = wait.Next(pause, checkPace, longestFetchPause)
		if err == nil {
			served, pause = record, time.Second
		}
	}
}

// restartForMove follows a person's request.
func (r *run) restartForMove(ctx context.Context) {
	k := r.data
	defer r.moving.Store(false)
	err := k.refresh(ctx)
	if err != nil || !k.record.Load().Move {
		return
	}
	k.Say("stopping the command, to move its data")
	k.Restart()
	<-ctx.Done()
}
