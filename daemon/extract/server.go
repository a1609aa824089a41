package extract

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/internal/endpoint"
	"github.com/honeyant/honeyant/internal/syncx"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/storage/backup"
	"github.com/honeyant/honeyant/storage/retention"
)

// The calls on the daemon's socket, which only its own user can open.
const (
	pointPath                                         = "/backup/point"
	chunkMethod endpoint.Method[chunkRequest, []byte] = "backup.chunk"
)

const (
	maxRequest = 4096
	// lineDeadline ends the answer to a command that has stopped reading.
	lineDeadline = 10 * time.Minute
)

// Request selects a point of the colony's own.
type Request struct {
	Place string    `json:"place,omitempty"` // empty: the only one
	At    time.Time `json:"at"`
}

// line is a part of the answer to a Request: first the head, then the records, then the end.
type line struct {
	Head    Head              `json:"head,omitzero"`
	Place   honeyant.FarPlace `json:"place,omitzero"`
	Records [][2][]byte       `json:"records,omitempty"`
	End     bool              `json:"end,omitempty"`
	Error   *api.Remote       `json:"error,omitempty"`
}

type chunkRequest struct {
	Place  honeyant.FarPlace `json:"place"`
	Ref    honeyant.ChunkRef `json:"ref"`
	Offset uint32            `json:"offset"`
	Length uint32            `json:"length"`
}

// Server hands the colony's recovery points to a command on its machine, which so needs no keys.
type Server struct {
	Self    honeyant.NodeID
	Map     func() *honeyant.Map
	Buckets func(context.Context) (map[string]honeyant.StoreID, error) // by name
	Meta    meta.Doer
	Chunks  backup.Chunks
	Reading syncx.Turn // bounds the memory for points that are being read
}

// Routes are the server's part of the socket.
func (s *Server) Routes() []api.Route {
	chunks := api.Handler(api.NewMethods(api.Bind(chunkMethod, s.readChunk)))
	return []api.Route{
		{Pattern: "POST " + pointPath, Serve: s.serve},
		{Pattern: "POST /v1/" + string(chunkMethod), Serve: chunks.ServeHTTP},
	}
}

func (s *Server) serve(w http.ResponseWriter, r *http.Request) {
	control := http.NewResponseController(w)
	send := func(l line) error {
		if err := control.SetWriteDeadline(time.Now().Add(lineDeadline)); err != nil {
			return err
		}
		return errors.Join(json.NewEncoder(w).Encode(l), control.Flush())
	}
	var req Request
	body, err := io.ReadAll(io.LimitReader(r.Body, maxRequest))
	if err == nil {
		err = json.Unmarshal(body, &req)
	}
	if err == nil {
		err = s.sendPoint(r.Context(), req, send)
	}
	if err != nil { // if this fails too, the command misses the end
		_ = send(line{Error: &api.Remote{Kind: honeyant.KindOf(err), Text: honeyant.Plain(err)}})
	}
}

func (s *Server) sendPoint(ctx context.Context, req Request, send func(line) error) error {
	m, err := s.members()
	if err != nil {
		return err
	}
	place, err := s.place(ctx, m, req.Place)
	if err != nil {
		return err
	}
	if err := s.Reading.Take(ctx); err != nil {
		return err
	}
	defer s.Reading.Give()
	f, err := s.find(ctx, m, place, req.At)
	if err != nil {
		return err
	}
	if err := send(line{Head: Head{Made: f.Made, Bytes: f.Holds.Bytes}, Place: place}); err != nil {
		return err
	}
	var records [][2][]byte
	size := 0
	err = f.Read(func(key, value []byte) error {
		records = append(records, [2][]byte{bytes.Clone(key), bytes.Clone(value)})
		size += len(key) + len(value)
		if size < batchBytes {
			return nil
		}
		err := send(line{Records: records})
		records, size = nil, 0
		return err
	})
	if err != nil {
		return err
	}
	return send(line{Records: records, End: true})
}

// members returns the map, unless this machine may not read backups.
func (s *Server) members() (*honeyant.Map, error) {
	m := s.Map()
	if m == nil {
		return nil, honeyant.E("", honeyant.Unavailable, "", errors.New("this machine has not reached the colony yet"))
	}
	if self, _ := m.Node(s.Self); self.Client {
		return nil, honeyant.E("", honeyant.Permission, "", errors.New("a client cannot read backups; run this on another machine"))
	}
	return m, nil
}

// place finds a bucket or a far zone by the name that far= takes.
func (s *Server) place(ctx context.Context, m *honeyant.Map, name string) (none honeyant.FarPlace, _ error) {
	buckets, err := s.Buckets(ctx)
	if err != nil {
		return none, err
	}
	kept, err := retention.Load(ctx, s.Meta) // it outlasts far=off
	if err != nil {
		return none, err
	}
	all := map[string]honeyant.FarPlace{}
	for name, id := range buckets {
		all[name] = honeyant.FarPlace{Bucket: id}
	}
	for _, p := range append(m.FarPlaces(), kept.Places()...) {
		if p.Zone != "" {
			all["zone:"+p.Zone] = p
		}
	}
	names := slices.Sorted(maps.Keys(all))
	if len(names) == 0 {
		return none, honeyant.E("", honeyant.Invalid, "", errors.New("the colony has no bucket and no far zone; to read another colony's bucket, use `backup extract` with --from s3://BUCKET/PREFIX"))
	}
	if name == "" && len(names) == 1 {
		name = names[0]
	}
	for _, key := range []string{name, "zone:" + strings.TrimPrefix(strings.ToLower(name), "zone:")} {
		if p, ok := all[key]; ok {
			return p, nil
		}
	}
	return none, honeyant.E("", honeyant.Invalid, "", fmt.Errorf("name one of these with --place: %s", strings.Join(names, ", ")))
}

// readChunk prefers the near copies that are left, which cost no download.
func (s *Server) readChunk(ctx context.Context, req chunkRequest) ([]byte, error) {
	m, err := s.members()
	if err != nil {
		return nil, err
	}
	if req.Length > maxRead {
		return nil, honeyant.E(string(chunkMethod), honeyant.TooBig, req.Ref.ID.String(), nil)
	}
	data := make([]byte, req.Length)
	if s.Chunks.Read(ctx, req.Ref, data, req.Offset) == nil {
		return data, nil
	}
	// A near copy that is gone hides whether the far one is gone too, or only does not answer.
	req.Ref.Replicas = slices.DeleteFunc(req.Ref.Replicas, func(r honeyant.Replica) bool {
		return r.Store != req.Place.Bucket && m.FarPlaceOf(r.Store) != req.Place
	})
	err = s.Chunks.Read(ctx, req.Ref, data, req.Offset)
	if err == nil || errors.Is(err, honeyant.Unavailable) {
		return data, err
	}
	return data, s.readRepaired(ctx, req, data, err)
}

// readRepaired reads the copy that has taken the place of a lost one, or returns damage.
func (s *Server) readRepaired(ctx context.Context, req chunkRequest, data []byte, damage error) error {
	kept, err := retention.Load(ctx, s.Meta)
	if err != nil {
		return err
	}
	now, err := retention.ReplicasOf(ctx, s.Meta, kept.In(req.Place), req.Ref.ID)
	if err != nil {
		return err
	}
	req.Ref.Replicas = slices.DeleteFunc(now, func(r honeyant.Replica) bool { return slices.Contains(req.Ref.Replicas, r) })
	if len(req.Ref.Replicas) == 0 {
		return damage
	}
	return s.Chunks.Read(ctx, req.Ref, data, req.Offset)
}
