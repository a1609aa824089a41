package csi

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync"
	"testing"

	spec "github.com/container-storage-interface/spec/lib/go/csi"

	"github.com/honeyant/honeyant/api/volumes"
	"github.com/honeyant/honeyant/provision/kubeapi"
)

// recorder is an API server with fixed objects, and a driver. It notes all that would change
// something. test/kubernetes has the real ones.
type recorder struct {
	spec.UnimplementedControllerServer
	objects map[string]string
	stock   []volumes.Volume
	mu      sync.Mutex
	notes   []string
}

func (r *recorder) note(words ...any) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.notes = append(r.notes, fmt.Sprintln(words...))
}

func (r *recorder) ServeHTTP(w http.ResponseWriter, req *http.Request) {
	if body, _ := io.ReadAll(req.Body); req.Method != http.MethodGet {
		r.note(req.Method, req.URL.Path, strings.ReplaceAll(string(body), `"`, ""))
		fmt.Fprint(w, "{}")
	} else if object, ok := r.objects[req.URL.Path]; ok {
		fmt.Fprint(w, strings.ReplaceAll(object, "'", `"`))
	} else {
		http.NotFound(w, req)
	}
}

func (r *recorder) CreateVolume(_ context.Context, req *spec.CreateVolumeRequest) (*spec.CreateVolumeResponse, error) {
	r.note("create", req.Name, req.CapacityRange.RequiredBytes, req.Parameters, req.VolumeContentSource.GetSnapshot().GetSnapshotId())
	return &spec.CreateVolumeResponse{Volume: &spec.Volume{VolumeId: req.Name}}, nil
}

func (r *recorder) DeleteVolume(_ context.Context, req *spec.DeleteVolumeRequest) (*spec.DeleteVolumeResponse, error) {
	r.note("delete", req.VolumeId)
	return nil, nil
}

func (r *recorder) ControllerExpandVolume(_ context.Context, req *spec.ControllerExpandVolumeRequest) (*spec.ControllerExpandVolumeResponse, error) {
	r.note("expand", req.VolumeId, req.CapacityRange.RequiredBytes)
	return nil, nil
}

func (r *recorder) ValidateVolumeCapabilities(_ context.Context, req *spec.ValidateVolumeCapabilitiesRequest) (*spec.ValidateVolumeCapabilitiesResponse, error) {
	if req.VolumeId == "narrow" {
		return &spec.ValidateVolumeCapabilitiesResponse{Message: "it is for one machine"}, nil
	}
	return &spec.ValidateVolumeCapabilitiesResponse{Confirmed: &spec.ValidateVolumeCapabilitiesResponse_Confirmed{}}, nil
}

func (r *recorder) List(context.Context) ([]volumes.Volume, error) { return r.stock, nil }

func (r *recorder) SetClaim(_ context.Context, name string, claim volumes.Claim) error {
	r.note("claim", name, claim)
	return nil
}

func (r *recorder) CreateSnapshot(_ context.Context, req *spec.CreateSnapshotRequest) (*spec.CreateSnapshotResponse, error) {
	r.note("snapshot", req.SourceVolumeId, req.Name)
	return &spec.CreateSnapshotResponse{Snapshot: &spec.Snapshot{SnapshotId: req.Name, ReadyToUse: true}}, nil
}

func (r *recorder) DeleteSnapshot(_ context.Context, req *spec.DeleteSnapshotRequest) (*spec.DeleteSnapshotResponse, error) {
	r.note("drop", req.SnapshotId)
	return nil, nil
}

func (r *recorder) ListSnapshots(_ context.Context, req *spec.ListSnapshotsRequest) (*spec.ListSnapshotsResponse, error) {
	if req.SnapshotId != "nightly" {
		return &spec.ListSnapshotsResponse{}, nil
	}
	return &spec.ListSnapshotsResponse{Entries: []*spec.ListSnapshotsResponse_Entry{{Snapshot: &spec.Snapshot{SnapshotId: "nightly"}}}}, nil
}

func TestOnePass(t *testing.T) {
	const (
		pending = `{'metadata': {'name': 'c', 'namespace': 'ns', 'uid': 'u', 'annotations': {'` + wantedFrom + `': 'honeyant'}}, 'spec': {'storageClassName': 'sc',
			'accessModes': ['ReadWriteOnce', 'ReadWriteMany'], 'resources': {'requests': {'storage': '2Ki'}}, 'volumeName': ''}, 'status': {}}`
		released = `{'metadata': {'name': 'pvc-u', 'resourceVersion': '1', 'annotations': {'` + provisionedBy + `': 'honeyant'}, 'finalizers': ['other', '` + volumeFinalizer + `']},
			'spec': {'csi': {'driver': 'honeyant', 'volumeHandle': 'h'}, 'capacity': {'storage': '1Ki'}, 'claimRef': {'uid': 'u'}, 'persistentVolumeReclaimPolicy': 'Delete'},
			'status': {'phase': 'Released'}}`
		fresh = `{'metadata': {'name': 'sc1', 'finalizers': ['` + contentFinalizer + `']}, 'spec': {'driver': 'honeyant', 'deletionPolicy': 'Delete',
			'source': {'volumeHandle': 'h'}, 'volumeSnapshotRef': {'namespace': 'ns', 'uid': 's'}}, 'status': {}}`
		going = `'deletionTimestamp': 'now', 'finalizers'`
	)
	with := func(object string, pairs ...string) string { return strings.NewReplacer(pairs...).Replace(object) }
	from := func(source string) string { return with(pending, `'volumeName': ''`, `'dataSourceRef': {`+source+`}`) }
	grown := with(pending, `'volumeName': ''`, `'volumeName': 'pvc-u'`, `'status': {}`, `'status': {'phase': 'Bound', 'capacity': {'storage': '1Ki'}}`)
	bound := with(released, "Released", "Bound")
	ready := with(fresh, `'status': {}`, `'status': {'readyToUse': true, 'snapshotHandle': 'sh'}`)
	letGo := with(ready, `'finalizers'`, `'annotations': {'`+beingDeleted+`': 'yes'}, `+going)
	restored := from(`'apiGroup': '` + snapshotAPI + `', 'kind': 'VolumeSnapshot', 'name': 'monday'`)
	had := func(namespace, installation string, names ...string) (all []volumes.Volume) {
		for _, name := range names {
			all = append(all, volumes.Volume{Name: name, Claim: volumes.Claim{Namespace: namespace, Name: "c", Installation: installation}})
		}
		return all
	}
	served, created := with(grown, "2Ki", "1Ki"), []string{"create pvc-u", "volumeHandle:pvc-u"}

	for name, c := range map[string]struct {
		claim, volume, content string
		volumeNow              string // if it has changed since the listing
		stock                  []volumes.Volume
		onHosts                bool // no DaemonSet runs the colony
		want                   []string
	}{
		"a new claim":                 {claim: pending, want: []string{"create pvc-u 2048 map[copies:3]", "accessModes:[ReadWriteMany,ReadWriteOnce]"}},
		"a claim of another driver":   {claim: with(pending, "honeyant", "other")},
		"a claim with its volume":     {claim: pending, volume: bound},
		"a claim with a selector":     {claim: with(pending, `'volumeName': ''`, `'selector': {}`), want: []string{"remove the selector"}},
		"a claim for a populator":     {claim: from(`'apiGroup': 'example.org', 'kind': 'Import'`)},
		"a claim from a snapshot":     {claim: restored, content: ready, want: []string{"map[copies:3] sh", "POST " + volumesPath}},
		"from an unready snapshot":    {claim: restored, content: with(ready, "true", "false", "honeyant", "other"), want: []string{"not ready yet"}},
		"from another's snapshot":     {claim: restored, content: with(ready, `'uid': 's'`, `'uid': 'x'`), want: []string{"content of another one"}},
		"from another namespace":      {claim: with(restored, `'name': 'monday'`, `'name': 'monday', 'namespace': 'x'`), content: ready, want: []string{"in the namespace ns"}},
		"an expansion":                {claim: grown, volume: bound, want: []string{"expand h 2048", "PATCH " + volumesPath, "status:{capacity:{storage:2Ki"}},
		"an interrupted expansion":    {claim: grown, volume: with(bound, "1Ki", "4Ki"), want: []string{"status:{capacity:{storage:4Ki"}},
		"another claim's volume":      {claim: grown, volume: with(bound, `'uid': 'u'`, `'uid': 'x'`)},
		"a released volume":           {volume: released, want: []string{"delete h", "DELETE " + volumesPath}},
		"its finalizer":               {volume: with(released, `'finalizers'`, going), want: []string{"delete h", "finalizers:[other],resourceVersion:1"}},
		"one that is saved just now":  {volume: released, volumeNow: with(released, "'1'", "'2'", "Delete", "Retain")},
		"one that a person made":      {volume: with(released, provisionedBy, "note")},
		"a retained one":              {volume: with(released, "Delete", "Retain")},
		"a retained one that goes":    {volume: with(released, "Delete", "Retain", `'finalizers'`, going), want: []string{"finalizers:[other]"}},
		"one that goes while in use":  {volume: with(bound, `'finalizers'`, going)},
		"a volume without its claim":  {claim: served, volume: bound, stock: []volumes.Volume{{Name: "h"}}, want: []string{"claim h {ns c now}"}},
		"one that has it":             {claim: served, volume: bound, stock: had("ns", "now", "h")},
		"a claim in a new cluster":    {claim: pending, stock: had("ns", "old", "h"), want: []string{"expand h 2048", "volumeHandle:h"}},
		"with a snapshot that's gone": {claim: restored, stock: had("ns", "old", "h"), want: []string{"expand h 2048", "volumeHandle:h"}},
		"with other access modes":     {claim: pending, stock: had("ns", "old", "narrow"), want: []string{"its former accessModes"}},
		"with two old volumes":        {claim: pending, stock: had("ns", "old", "h", "i"), want: []string{"the volumes h, i all had"}},
		"whose volume is taken":       {claim: pending, volume: with(bound, "pvc-u", "other"), stock: had("ns", "old", "h"), want: created},
		"in another namespace":        {claim: pending, stock: had("other", "old", "h"), want: created},
		"a claim that is made again":  {claim: pending, stock: had("ns", "now", "h"), want: created},
		"another cluster's claim":     {claim: pending, stock: had("ns", "old", "h"), onHosts: true, want: created},
		"one of a cluster on hosts":   {claim: pending, stock: had("ns", "", "h"), want: created},
		"a new snapshot":              {content: fresh, want: []string{"snapshot h snapshot-s", "readyToUse:true"}},
		"an imported snapshot":        {content: with(fresh, `'volumeHandle': 'h'`, `'snapshotHandle': 'nightly'`), want: []string{"snapshotHandle:nightly"}},
		"an import of nothing":        {content: with(fresh, "volumeHandle", "snapshotHandle"), want: []string{"no volume has a snapshot"}},
		"a snapshot that goes":        {content: letGo, want: []string{"drop sh", "finalizers:[]"}},
		"a retained snapshot":         {content: with(letGo, "'Delete'", "'Retain'"), want: []string{"finalizers:[]"}},
		"a snapshot still in use":     {content: with(ready, `'finalizers'`, going)},
	} {
		t.Run(name, func(t *testing.T) {
			r := &recorder{stock: c.stock, objects: map[string]string{
				claimsPath: `{'items': [` + c.claim + `]}`, volumesPath: `{'items': [` + c.volume + `]}`, volumesPath + "/pvc-u": c.volume,
				classesPath + "/sc": `{'provisioner': 'honeyant', 'parameters': {'copies': '3'}}`,
				"/apis/" + snapshotAPI + "/v1/namespaces/ns/volumesnapshots/monday": `{'metadata': {'uid': 's'}, 'status': {'boundVolumeSnapshotContentName': 'sc1'}}`,
			}}
			if !c.onHosts {
				r.objects["/apis/apps/v1/namespaces/honeyant/daemonsets/daemon"] = `{'metadata': {'uid': 'now'}}`
			}
			if c.content != "" {
				r.objects[contentsPath], r.objects[contentsPath+"/sc1"] = `{'items': [`+c.content+`]}`, c.content
			}
			if c.volumeNow != "" {
				r.objects[volumesPath+"/pvc-u"] = c.volumeNow
			}
			server := httptest.NewServer(r)
			defer server.Close()
			api := &kubeapi.API{URL: server.URL, Namespace: "honeyant", HTTP: server.Client(), TokenFile: os.DevNull}
			versions, _ := (&KubeController{API: api, Name: "honeyant", Driver: r, Volumes: r, Log: slog.New(slog.NewTextHandler(t.Output(), nil))}).pass(t.Context())
			if versions == nil {
				t.Fatal("the objects were not read")
			}
			if len(r.notes) != len(c.want) {
				t.Fatalf("done: %q, want %q", r.notes, c.want)
			}
			for i, want := range c.want {
				if !strings.Contains(r.notes[i], want) {
					t.Errorf("step %d is %q, want %q", i, r.notes[i], want)
				}
			}
		})
	}
}

func TestQuantities(t *testing.T) {
	for q, want := range map[quantity]int64{
		"1": 1, "5k": 5000, "10Gi": 10 << 30, "1.5Mi": 3 << 19, "500M": 5e8, "1e9": 1e9, "12E3": 12000, "1E": 1e18, "1100m": 2, "7Ei": 7 << 60,
		"": -1, "8Ei": -1, "-1": -1, "1GB": -1, "1e999999999": -1, "1..": -1,
	} {
		if got, err := q.bytes(); (err != nil) != (want < 0) || err == nil && got != want {
			t.Errorf("%q is %d, %v; want %d", q, got, err, want)
		}
	}
}
