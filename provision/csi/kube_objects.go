package csi

import (
	"fmt"
	"math/big"
	"regexp"
	"slices"
	"strings"

	"github.com/honeyant/honeyant/provision/kubeapi"
)

// The collections, and those parts of their objects that the controller reads.
const (
	claimsPath   = "/api/v1/persistentvolumeclaims"
	volumesPath  = "/api/v1/persistentvolumes"
	classesPath  = "/apis/storage.k8s.io/v1/storageclasses"
	snapshotAPI  = "snapshot.storage.k8s.io"
	contentsPath = "/apis/" + snapshotAPI + "/v1/volumesnapshotcontents"
)

// fields is an object, or a change of one, as it is sent.
type fields = map[string]any

type list[T any] struct {
	Metadata metadata
	Items    []*T
}

type metadata struct {
	Name, Namespace, UID, ResourceVersion string
	DeletionTimestamp                     string
	Annotations                           map[string]string
	Finalizers                            []string
}

func (m *metadata) deleted() bool { return m.DeletionTimestamp != "" }

// without returns the patch that removes a finalizer. It fails if the object has changed.
func (m *metadata) without(finalizer string) fields {
	rest := slices.DeleteFunc(slices.Clone(m.Finalizers), func(f string) bool { return f == finalizer })
	return fields{"metadata": fields{"resourceVersion": m.ResourceVersion, "finalizers": rest}}
}

func (m *metadata) as(apiVersion, kind string) reference {
	return reference{APIVersion: apiVersion, Kind: kind, Namespace: m.Namespace, Name: m.Name, UID: m.UID}
}

type reference = kubeapi.Reference

type resources struct{ Storage quantity }

// claim is a PersistentVolumeClaim.
type claim struct {
	Metadata metadata
	Spec     struct {
		AccessModes                              []string
		StorageClassName, VolumeName, VolumeMode string
		Resources                                struct{ Requests resources }
		Selector                                 *struct{}
		DataSourceRef                            *struct{ APIGroup, Kind, Name, Namespace string }
	}
	Status struct {
		Phase    string
		Capacity resources
	}
}

// volume is a PersistentVolume.
type volume struct {
	Metadata metadata
	Spec     struct {
		Capacity                      resources
		ClaimRef                      reference
		CSI                           struct{ Driver, VolumeHandle string }
		PersistentVolumeReclaimPolicy string
	}
	Status struct{ Phase string }
}

// class is a StorageClass.
type class struct {
	Provisioner, ReclaimPolicy string
	Parameters                 map[string]string
	MountOptions               []string
}

// content is a VolumeSnapshotContent.
type content struct {
	Metadata metadata
	Spec     struct {
		Driver, DeletionPolicy string
		Source                 struct{ VolumeHandle, SnapshotHandle string }
		VolumeSnapshotRef      reference
	}
	Status struct {
		SnapshotHandle string
		ReadyToUse     bool
	}
}

// quantity is a size as Kubernetes writes it, such as 10Gi, 500M or 1e9.
type quantity string

// The exponent is short, so that a claim cannot ask for an endless calculation.
var quantityForm = regexp.MustCompile(`^([0-9.]+(?:[eE][-+]?[0-9]{1,2})?)(m|[kMGTPE]|[KMGTPE]i)?$`)

// bytes rounds up.
func (q quantity) bytes() (int64, error) {
	if m := quantityForm.FindStringSubmatch(string(q)); m != nil {
		if n, ok := new(big.Rat).SetString(m[1]); ok {
			n.Mul(n, unit(m[2]))
			whole, rest := new(big.Int).QuoRem(n.Num(), n.Denom(), new(big.Int))
			if whole.Add(whole, big.NewInt(int64(rest.Sign()))); whole.IsInt64() {
				return whole.Int64(), nil
			}
		}
	}
	return 0, fmt.Errorf("%q is no possible size; write one like 10Gi", q)
}

func unit(suffix string) *big.Rat {
	if suffix == "m" {
		return big.NewRat(1, 1000)
	}
	n, step := int64(1), int64(1000)
	if len(suffix) == 2 {
		step = 1024
	}
	if suffix != "" {
		for range 1 + strings.Index("KMGTPE", strings.ToUpper(suffix[:1])) {
			n *= step
		}
	}
	return big.NewRat(n, 1)
}
