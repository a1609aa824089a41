package csi

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/honeyant/honeyant/api/volumes"
)

// stock is what the colony knows of the claims. It outlives the cluster's objects.
type stock struct {
	installation string
	volumes      []volumes.Volume
	used         map[string]int // by volume: how many PersistentVolumes name it
}

// takeStock returns an empty stock with its error.
func (c *KubeController) takeStock(ctx context.Context, pvs []*volume) (s *stock, err error) {
	ctx, cancel := context.WithTimeout(ctx, stepDeadline)
	defer cancel()
	s = &stock{used: map[string]int{}}
	for _, v := range pvs {
		if v.Spec.CSI.Driver == c.Name {
			s.used[v.Spec.CSI.VolumeHandle]++
		}
	}
	s.installation, err = c.API.Installation(ctx)
	if err == nil {
		s.volumes, err = c.Volumes.List(ctx)
	}
	return s, err
}

// recordClaim writes a claim's name into its volume. A volume that several claims name keeps the
// first.
func (c *KubeController) recordClaim(ctx context.Context, s *stock, cl *claim, v *volume) error {
	i := slices.IndexFunc(s.volumes, func(one volumes.Volume) bool { return one.Name == v.Spec.CSI.VolumeHandle })
	if i < 0 || v.Spec.ClaimRef.UID != cl.Metadata.UID {
		return nil
	}
	name, has := s.volumes[i].Name, s.volumes[i].Claim
	now := volumes.Claim{Namespace: cl.Metadata.Namespace, Name: cl.Metadata.Name, Installation: s.installation}
	if has == now || has.Name != "" && has.Installation == now.Installation && s.used[name] > 1 {
		return nil
	}
	return c.Volumes.SetClaim(ctx, name, now)
}

// earlierVolume returns the volume that a claim of this name had in an earlier installation, or "".
// Within one installation a new claim wants a new volume. A cluster without the DaemonSet may share
// the colony with others, so it neither takes volumes nor loses its own.
func (s *stock) earlierVolume(cl *claim) (string, error) {
	var found []string
	for _, v := range s.volumes {
		same := v.Claim.Namespace == cl.Metadata.Namespace && v.Claim.Name == cl.Metadata.Name
		earlier := s.installation != "" && v.Claim.Installation != "" && v.Claim.Installation != s.installation
		if same && earlier && s.used[v.Name] == 0 && !v.Removing {
			found = append(found, v.Name)
		}
	}
	if len(found) > 1 {
		return "", fmt.Errorf("the volumes %s all had a claim of this name; write a PersistentVolume for the right one, or move the others out of the colony's directory volumes", strings.Join(found, ", "))
	}
	return strings.Join(found, ""), nil
}
