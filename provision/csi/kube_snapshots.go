package csi

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"

	spec "github.com/container-storage-interface/spec/lib/go/csi"

	"github.com/honeyant/honeyant/provision/kubeapi"
)

// The cluster's snapshot controller makes a VolumeSnapshotContent for each VolumeSnapshot, and
// sets these on it. The driver's part is to fill its status and to let it go.
const (
	contentFinalizer = "snapshot.storage.kubernetes.io/volumesnapshotcontent-bound-protection"
	beingDeleted     = "snapshot.storage.kubernetes.io/volumesnapshot-being-deleted"
)

// snapshot makes, finds or deletes the snapshot that a content stands for.
func (c *KubeController) snapshot(ctx context.Context, s *content) error {
	m, source, path := &s.Metadata, s.Spec.Source, contentsPath+"/"+s.Metadata.Name
	id := cmp.Or(s.Status.SnapshotHandle, source.SnapshotHandle, "snapshot-"+s.Spec.VolumeSnapshotRef.UID)
	_, released := m.Annotations[beingDeleted]
	var made *spec.Snapshot
	switch {
	case m.deleted() && (released || s.Spec.VolumeSnapshotRef.UID == ""):
		if !slices.Contains(m.Finalizers, contentFinalizer) {
			return nil
		}
		if s.Spec.DeletionPolicy == "Delete" {
			if _, err := c.Driver.DeleteSnapshot(ctx, &spec.DeleteSnapshotRequest{SnapshotId: id}); err != nil {
				return err
			}
		}
		return kubeapi.Unless(http.StatusNotFound, c.API.Patch(ctx, path, m.without(contentFinalizer)))
	case s.Status.ReadyToUse:
		return nil
	case source.VolumeHandle != "":
		r, err := c.Driver.CreateSnapshot(ctx, &spec.CreateSnapshotRequest{Name: id, SourceVolumeId: source.VolumeHandle})
		if err != nil {
			return err
		}
		made = r.Snapshot
	default:
		r, err := c.Driver.ListSnapshots(ctx, &spec.ListSnapshotsRequest{SnapshotId: id})
		if err != nil {
			return err
		}
		if len(r.Entries) == 0 {
			return fmt.Errorf("no volume has a snapshot %q; `honeyant snapshot ls` lists them", id)
		}
		made = r.Entries[0].Snapshot
	}
	return c.API.Patch(ctx, path+"/status", fields{"status": fields{"snapshotHandle": made.SnapshotId, "readyToUse": made.ReadyToUse,
		"creationTime": made.CreationTime.AsTime().UnixNano(), "restoreSize": made.SizeBytes}})
}

// sourceOf returns the snapshot that a claim names as its source.
func (c *KubeController) sourceOf(ctx context.Context, cl *claim) (*spec.VolumeContentSource, error) {
	source, namespace := cl.Spec.DataSourceRef, cl.Metadata.Namespace
	if source.Kind != "VolumeSnapshot" || cmp.Or(source.Namespace, namespace) != namespace {
		return nil, fmt.Errorf("the source must be a VolumeSnapshot in the namespace %s", namespace)
	}
	var named struct {
		Metadata metadata
		Status   struct{ BoundVolumeSnapshotContentName string }
	}
	err := c.API.Get(ctx, fmt.Sprintf("/apis/%s/v1/namespaces/%s/volumesnapshots/%s", snapshotAPI, namespace, url.PathEscape(source.Name)), &named)
	var s content
	if name := named.Status.BoundVolumeSnapshotContentName; err == nil && name != "" {
		err = c.API.Get(ctx, contentsPath+"/"+url.PathEscape(name), &s)
	}
	switch {
	case err != nil:
		return nil, err
	case !s.Status.ReadyToUse:
		return nil, fmt.Errorf("the snapshot %s is not ready yet", source.Name)
	case s.Spec.VolumeSnapshotRef.UID != named.Metadata.UID: // or one namespace could read another's
		return nil, fmt.Errorf("the snapshot %s names the content of another one", source.Name)
	case s.Spec.Driver != c.Name:
		return nil, fmt.Errorf("the snapshot %s belongs to the driver %s; use a storage class of that driver", source.Name, s.Spec.Driver)
	}
	return &spec.VolumeContentSource{Type: &spec.VolumeContentSource_Snapshot{
		Snapshot: &spec.VolumeContentSource_SnapshotSource{SnapshotId: s.Status.SnapshotHandle}}}, nil
}
