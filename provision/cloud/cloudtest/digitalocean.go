package cloudtest

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
)

// Token is the access token that the played DigitalOcean takes.
const Token = "dop_v1_example"

const dropletPage = 2 // droplets on a page, whatever is asked for

// DigitalOcean plays DigitalOcean, and leads the commands there by the environment.
func DigitalOcean(t *testing.T) *Server {
	t.Helper()
	s := &Server{t: t}
	mux := http.NewServeMux()
	for pattern, answer := range map[string]func(w http.ResponseWriter, r *http.Request) (int, any){
		"GET /v2/sizes":                          s.sizes,
		"GET /v2/droplets":                       s.droplets,
		"GET /v2/droplets/{id}":                  s.droplet,
		"POST /v2/droplets":                      s.newDroplet,
		"DELETE /v2/droplets/{id}":               s.deleteDroplet,
		"GET /v2/account/keys/{print}":           s.oneKey,
		"POST /v2/account/keys":                  s.newKey,
		"GET /v2/monitoring/metrics/droplet/cpu": s.dropletCPU,
	} {
		mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
			s.mu.Lock()
			defer s.mu.Unlock()
			s.calls = append(s.calls, pattern)
			w.Header().Set("Content-Type", "application/json")
			status, body := http.StatusUnauthorized, any(object{"id": "Unauthorized", "message": "Unable to authenticate you"})
			if r.Header.Get("Authorization") == "Bearer "+Token {
				status, body = 0, nil
				if s.Refuse != nil {
					var id, text string
					if status, id, text = s.Refuse(pattern, ""); status != 0 {
						w.Header().Set("Retry-After", "0")
						body = object{"id": id, "message": text}
					}
				}
				if status == 0 {
					status, body = answer(w, r)
				}
			}
			w.WriteHeader(status)
			if body != nil {
				_ = json.NewEncoder(w).Encode(body)
			}
		})
	}
	s.Server = httptest.NewServer(mux)
	t.Cleanup(s.Close)
	t.Setenv("DIGITALOCEAN_ACCESS_TOKEN", Token)
	t.Setenv("DIGITALOCEAN_API_URL", s.URL+"/")
	return s
}

func (s *Server) sizes(http.ResponseWriter, *http.Request) (int, any) {
	size := func(slug string, price float64, memory int, regions ...string) object {
		return object{"slug": slug, "memory": memory, "vcpus": 1, "disk": 10, "transfer": 0.5, "price_monthly": price, "price_hourly": price / 672, "regions": regions, "available": true, "description": "Basic"}
	}
	return http.StatusOK, object{"sizes": []object{size("s-1vcpu-512mb-10gb", 4, 512, "fra1", "nyc3"), size("s-1vcpu-1gb", 6, 1024, "nyc3")}, "links": object{}, "meta": object{"total": 2}}
}

func dropletOf(n int, i *Instance) object {
	networks := object{"v4": []object{}, "v6": []object{}}
	status := map[string]string{"pending": "new", "running": "active", "stopped": "off"}[i.State]
	if i.State != "pending" {
		networks["v4"] = []object{{"ip_address": "10.114.0.2", "netmask": "255.255.240.0", "gateway": "", "type": "private"}, {"ip_address": i.Address, "netmask": "255.255.255.0", "gateway": "127.0.0.1", "type": "public"}}
	}
	return object{"id": n, "name": i.Name, "memory": 512, "vcpus": 1, "disk": 10, "locked": false, "status": status, "created_at": i.Created.UTC().Format(time.RFC3339),
		"image": object{"id": 1, "slug": i.Image}, "size": object{"slug": i.Plan, "price_monthly": 4.0, "price_hourly": 0.00595}, "size_slug": i.Plan, "networks": networks, "region": object{"slug": i.Region}, "tags": slices.Sorted(maps.Keys(i.Tags))}
}

// firstDroplet is the ID of the first machine; the others count on.
const firstDroplet = 3164444

func (s *Server) droplets(_ http.ResponseWriter, r *http.Request) (int, any) {
	page, _ := strconv.Atoi(r.URL.Query().Get("page"))
	all := []object{}
	for n, i := range s.list {
		if i != nil && strings.HasPrefix(i.Plan, "gpu-") == (r.URL.Query().Get("type") == "gpus") {
			all = append(all, dropletOf(firstDroplet+n, i))
		}
	}
	from, to := min((max(page, 1)-1)*dropletPage, len(all)), min(max(page, 1)*dropletPage, len(all))
	links := object{}
	if to < len(all) {
		links = object{"pages": object{"last": fmt.Sprintf("%s/v2/droplets?page=%d", s.URL, (len(all)+1)/dropletPage), "next": fmt.Sprintf("%s/v2/droplets?page=%d", s.URL, max(page, 1)+1)}}
	}
	return http.StatusOK, object{"droplets": all[from:to], "links": links, "meta": object{"total": len(all)}}
}

func missing() (int, any) {
	return http.StatusNotFound, object{"id": "not_found", "message": "The resource you were accessing could not be found."}
}

func (s *Server) byID(r *http.Request) (n int, i *Instance) {
	id, _ := strconv.Atoi(r.PathValue("id"))
	if n = id - firstDroplet; n < 0 || n >= len(s.list) {
		return 0, nil
	}
	return n, s.list[n]
}

func (s *Server) droplet(_ http.ResponseWriter, r *http.Request) (int, any) {
	n, i := s.byID(r)
	if i == nil {
		return missing()
	}
	s.look(i)
	return http.StatusOK, object{"droplet": dropletOf(firstDroplet+n, i)}
}

func (s *Server) newDroplet(_ http.ResponseWriter, r *http.Request) (int, any) {
	var q struct {
		Name, Region, Size, Image string
		UserData                  string   `json:"user_data"`
		SSHKeys                   []string `json:"ssh_keys"`
		Monitoring                bool
		Tags                      []string
	}
	if err := json.NewDecoder(r.Body).Decode(&q); err != nil {
		s.t.Error(err)
	}
	if !slices.Contains([]string{"fra1", "nyc3"}, q.Region) || !strings.HasPrefix(q.UserData, "#!/bin/sh\n") || !q.Monitoring {
		return http.StatusUnprocessableEntity, object{"id": "unprocessable_entity", "message": "You specified an invalid region for Droplet creation."}
	}
	i := &Instance{Name: q.Name, Region: q.Region, Plan: q.Size, Image: q.Image, Script: q.UserData, Created: time.Now(), State: "pending", Address: "127.0.0.1", Tags: map[string]string{}}
	for _, tag := range q.Tags {
		i.Tags[tag] = ""
	}
	s.list = append(s.list, i)
	if s.Made != nil {
		s.Made(*i)
	}
	return http.StatusAccepted, object{"droplet": dropletOf(firstDroplet+len(s.list)-1, i), "links": object{}}
}

func (s *Server) deleteDroplet(_ http.ResponseWriter, r *http.Request) (int, any) {
	n, i := s.byID(r)
	if i == nil {
		return missing()
	}
	s.list[n] = nil
	return http.StatusNoContent, nil
}

// oneKey returns the only key that the account may have.
func (s *Server) oneKey(http.ResponseWriter, *http.Request) (int, any) {
	if s.key == nil {
		return missing()
	}
	return http.StatusOK, s.key
}

func (s *Server) newKey(_ http.ResponseWriter, r *http.Request) (int, any) {
	var q struct {
		Name      string `json:"name"`
		PublicKey string `json:"public_key"`
	}
	if err := json.NewDecoder(r.Body).Decode(&q); err != nil || q.Name == "" || !strings.HasPrefix(q.PublicKey, "ssh-") {
		return http.StatusUnprocessableEntity, object{"id": "unprocessable_entity", "message": "Key invalid"}
	}
	if s.key != nil {
		return http.StatusUnprocessableEntity, object{"id": "unprocessable_entity", "message": "SSH Key is already in use on your account"}
	}
	s.key = object{"ssh_key": object{"id": 512189, "fingerprint": "3b:16:bf:e4:8b:00:8b:b8:59:8c:a9:d3:f0:19:45:fa", "name": q.Name, "public_key": q.PublicKey}}
	return http.StatusCreated, s.key
}

// dropletCPU returns counters of seconds by mode, a sample each half hour.
func (s *Server) dropletCPU(_ http.ResponseWriter, r *http.Request) (int, any) {
	id, _ := strconv.Atoi(r.URL.Query().Get("host_id"))
	i := s.list[id-firstDroplet]
	idle, user := [][]any{}, [][]any{}
	now, idles, users := time.Now().Unix(), 1000.0, 10.0
	add := func(at int64) {
		idle = append(idle, []any{at, fmt.Sprintf("%.2f", idles)})
		user = append(user, []any{at, fmt.Sprintf("%.2f", users)})
	}
	add(now - int64(len(i.Busy))*3600)
	for n, percent := range i.Busy {
		for half := range 2 {
			idles, users = idles+1800*(1-percent/100), users+1800*percent/100
			add(now - int64(len(i.Busy)-n)*3600 + int64(half+1)*1800)
		}
	}
	stream := func(mode string, values [][]any) object {
		return object{"metric": object{"host_id": fmt.Sprint(id), "mode": mode}, "values": values}
	}
	return http.StatusOK, object{"status": "success", "data": object{"resultType": "matrix", "result": []object{stream("idle", idle), stream("user", user)}}}
}
