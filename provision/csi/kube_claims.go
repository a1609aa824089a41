package csi

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"

	spec "github.com/container-storage-interface/spec/lib/go/csi"

	"github.com/honeyant/honeyant/provision/kubeapi"
)

// Names that Kubernetes has given for this purpose.
const (
	wantedFrom    = "volume.kubernetes.io/storage-provisioner"
	provisionedBy = "pv.kubernetes.io/provisioned-by"
	// volumeFinalizer keeps a PersistentVolume until its files are deleted.
	volumeFinalizer = "external-provisioner.volume.kubernetes.io/finalizer"
)

// accessModes has the widest first. The kubelet mounts a volume in the first mode that it lists.
var accessModes = []struct {
	name string
	mode spec.VolumeCapability_AccessMode_Mode
}{
	{"ReadWriteMany", spec.VolumeCapability_AccessMode_MULTI_NODE_MULTI_WRITER},
	{"ReadWriteOnce", spec.VolumeCapability_AccessMode_SINGLE_NODE_MULTI_WRITER},
	{"ReadWriteOncePod", spec.VolumeCapability_AccessMode_SINGLE_NODE_SINGLE_WRITER},
	{"ReadOnlyMany", spec.VolumeCapability_AccessMode_MULTI_NODE_READER_ONLY},
}

func (cl *claim) reference() reference { return cl.Metadata.as("v1", "PersistentVolumeClaim") }
func (cl *claim) volumeName() string   { return "pvc-" + cl.Metadata.UID }

// awaits reports whether Kubernetes has left a claim to this driver.
func (c *KubeController) awaits(cl *claim) bool {
	return cl.Metadata.Annotations[wantedFrom] == c.Name && cl.Spec.VolumeName == "" && !cl.Metadata.deleted()
}

// provision makes the volume of a claim. Kubernetes then binds the two.
func (c *KubeController) provision(ctx context.Context, stock *stock, cl *claim) error {
	var sc class
	if err := c.API.Get(ctx, classesPath+"/"+cl.Spec.StorageClassName, &sc); err != nil || sc.Provisioner != c.Name {
		return err
	}
	size, err := cl.Spec.Resources.Requests.Storage.bytes()
	if err != nil {
		return err
	}
	earlier, err := stock.earlierVolume(cl)
	if err != nil {
		return err
	}
	req := &spec.CreateVolumeRequest{Name: cl.volumeName(), Parameters: sc.Parameters, CapacityRange: &spec.CapacityRange{RequiredBytes: size}}
	switch source := cl.Spec.DataSourceRef; {
	case cl.Spec.Selector != nil:
		return errors.New("a claim with a selector needs an existing volume; remove the selector to get a new one")
	case cl.Spec.VolumeMode == "Block":
		return errors.New("a volume is a directory; use volumeMode: Filesystem")
	case source == nil, earlier != "":
	case source.APIGroup == "":
		return errors.New("a claim cannot be cloned; make a VolumeSnapshot of it, and name that as dataSource")
	case source.APIGroup != snapshotAPI:
		return nil // a volume populator fills it, by way of a claim of its own
	default:
		if req.VolumeContentSource, err = c.sourceOf(ctx, cl); err != nil {
			return err
		}
	}
	var modes []string
	for _, m := range accessModes {
		if slices.Contains(cl.Spec.AccessModes, m.name) {
			modes = append(modes, m.name)
			req.VolumeCapabilities = append(req.VolumeCapabilities, &spec.VolumeCapability{
				AccessMode: &spec.VolumeCapability_AccessMode{Mode: m.mode},
				AccessType: &spec.VolumeCapability_Mount{Mount: &spec.VolumeCapability_MountVolume{MountFlags: sc.MountOptions}}})
		}
	}
	handle, err := c.obtain(ctx, req, earlier)
	if err != nil {
		return err
	}
	c.Log.Info("a claim has its volume", "volume", handle, "namespace", cl.Metadata.Namespace, "claim", cl.Metadata.Name, "new", earlier == "")
	return kubeapi.Unless(http.StatusConflict, c.API.Call(ctx, http.MethodPost, volumesPath, fields{
		"metadata": fields{"name": req.Name, "annotations": fields{provisionedBy: c.Name}, "finalizers": []string{volumeFinalizer}},
		"spec": fields{
			"accessModes": modes, "capacity": fields{"storage": cl.Spec.Resources.Requests.Storage}, "claimRef": cl.reference(),
			"csi":              fields{"driver": c.Name, "volumeHandle": handle},
			"storageClassName": cl.Spec.StorageClassName, "mountOptions": sc.MountOptions, "persistentVolumeReclaimPolicy": sc.ReclaimPolicy,
		}}, nil))
}

// obtain makes the requested volume, or fits an earlier one to the request. It returns the handle.
func (c *KubeController) obtain(ctx context.Context, req *spec.CreateVolumeRequest, earlier string) (string, error) {
	if earlier == "" {
		made, err := c.Driver.CreateVolume(ctx, req)
		return made.GetVolume().GetVolumeId(), err
	}
	fits, err := c.Driver.ValidateVolumeCapabilities(ctx, &spec.ValidateVolumeCapabilitiesRequest{VolumeId: earlier, VolumeCapabilities: req.VolumeCapabilities})
	if err != nil {
		return "", err
	}
	if fits.Confirmed == nil {
		return "", fmt.Errorf("the volume %s has this claim's data, but %s; give the claim its former accessModes", earlier, fits.Message)
	}
	_, err = c.Driver.ControllerExpandVolume(ctx, &spec.ControllerExpandVolumeRequest{VolumeId: earlier, CapacityRange: req.CapacityRange})
	return earlier, err
}

// expand gives a claim the size that it asks for now. Pods see it at once.
func (c *KubeController) expand(ctx context.Context, cl *claim, v *volume) error {
	if cl.Status.Phase != "Bound" || v.Spec.ClaimRef.UID != cl.Metadata.UID {
		return nil
	}
	size := cl.Spec.Resources.Requests.Storage
	wanted, err1 := size.bytes()
	shown, err2 := cl.Status.Capacity.Storage.bytes()
	has, err3 := v.Spec.Capacity.Storage.bytes()
	if err := errors.Join(err1, err2, err3); err != nil || wanted <= shown {
		return err
	}
	if wanted <= has {
		size = v.Spec.Capacity.Storage
	} else {
		_, err := c.Driver.ControllerExpandVolume(ctx, &spec.ControllerExpandVolumeRequest{
			VolumeId: v.Spec.CSI.VolumeHandle, CapacityRange: &spec.CapacityRange{RequiredBytes: wanted}})
		if err == nil {
			err = c.API.Patch(ctx, volumesPath+"/"+v.Metadata.Name, fields{
				"metadata": fields{"resourceVersion": v.Metadata.ResourceVersion}, "spec": fields{"capacity": fields{"storage": size}}})
		}
		if err != nil {
			return err
		}
	}
	return c.API.Patch(ctx, fmt.Sprintf("/api/v1/namespaces/%s/persistentvolumeclaims/%s/status", cl.Metadata.Namespace, cl.Metadata.Name),
		fields{"metadata": fields{"resourceVersion": cl.Metadata.ResourceVersion}, "status": fields{"capacity": fields{"storage": size}}})
}

// reclaim deletes a volume that it has made once its claim is gone, if its policy says so.
func (c *KubeController) reclaim(ctx context.Context, v *volume) error {
	m, path := &v.Metadata, volumesPath+"/"+v.Metadata.Name
	unwanted := v.Status.Phase == "Released" && v.Spec.PersistentVolumeReclaimPolicy == "Delete" && m.Annotations[provisionedBy] == c.Name
	if unwanted {
		// A person may have saved it since it was listed.
		var now volume
		if err := c.API.Get(ctx, path, &now); err != nil || now.Metadata.ResourceVersion != m.ResourceVersion {
			return kubeapi.Unless(http.StatusNotFound, err)
		}
		if _, err := c.Driver.DeleteVolume(ctx, &spec.DeleteVolumeRequest{VolumeId: v.Spec.CSI.VolumeHandle}); err != nil {
			return err
		}
	}
	var err error
	inUse := v.Status.Phase == "Bound" || v.Status.Phase == "Pending"
	switch {
	case unwanted && !m.deleted(): // the next pass removes the finalizer
		c.Log.Info("deleted a volume", "volume", v.Spec.CSI.VolumeHandle)
		err = c.API.Call(ctx, http.MethodDelete, path, fields{"preconditions": fields{"uid": m.UID}}, nil)
	case m.deleted() && !inUse && slices.Contains(m.Finalizers, volumeFinalizer):
		err = c.API.Patch(ctx, path, m.without(volumeFinalizer))
	}
	return kubeapi.Unless(http.StatusNotFound, err)
}
