// Package cloudtest plays providers' APIs for tests: servers that answer in the forms that the
// providers document, with machines that take their time, pages, and faults on demand.
package cloudtest

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

// Instance is a machine at the provider.
type Instance struct {
	Name, Region, Plan, Image, Script string
	Created                           time.Time
	State                             string
	Address                           string
	Busy                              []float64 // processor use in percent, by the hour until now
	Ports                             []int
	Tags                              map[string]string
	looks                             int
}

// Server is an account at a provider. Fields are set before it is used.
type Server struct {
	*httptest.Server
	// Slow is how often a new machine is looked at before it runs.
	Slow int
	// Refuse answers a call instead of the server, unless status is 0.
	Refuse func(call, region string) (status int, code, text string)
	// Made is told of each new machine.
	Made func(i Instance)

	t     *testing.T
	mu    sync.Mutex // guards what follows
	list  []*Instance
	key   object // of DigitalOcean
	calls []string
}

// Add puts a machine there.
func (s *Server) Add(i Instance) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.list = append(s.list, &i)
}

// Instances are the machines there now.
func (s *Server) Instances() (all []Instance) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, i := range s.list {
		if i != nil {
			all = append(all, *i)
		}
	}
	return all
}

// Calls are what was asked so far, by the API's names.
func (s *Server) Calls() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.calls)
}

func (s *Server) find(name, region string) *Instance {
	for _, i := range s.list {
		if i.Name == name && (region == "" || i.Region == region) {
			return i
		}
	}
	return nil
}

// look is a machine as it is at this look: new ones come up after Slow of them.
func (s *Server) look(i *Instance) {
	if i.State == "pending" {
		if i.looks++; i.looks > s.Slow {
			i.State = "running"
		}
	}
}

const lightsailPage = 2 // machines on a page

// Lightsail plays Amazon Lightsail, and leads the library's calls there by the environment.
func Lightsail(t *testing.T) *Server {
	t.Helper()
	s := &Server{t: t}
	s.Server = httptest.NewServer(http.HandlerFunc(s.lightsail))
	t.Cleanup(s.Close)
	for name, value := range map[string]string{"AWS_ENDPOINT_URL": s.URL, "AWS_ACCESS_KEY_ID": "AKIDEXAMPLE", "AWS_SECRET_ACCESS_KEY": "secret", "AWS_REGION": "eu-central-1",
		"AWS_PROFILE": "", "AWS_SESSION_TOKEN": "", "AWS_EC2_METADATA_DISABLED": "true", "AWS_CONFIG_FILE": t.TempDir() + "/none", "AWS_SHARED_CREDENTIALS_FILE": t.TempDir() + "/none",
		"DIGITALOCEAN_ACCESS_TOKEN": "", "DIGITALOCEAN_TOKEN": "", "XDG_CONFIG_HOME": t.TempDir()} { // the only account
		t.Setenv(name, value)
	}
	return s
}

var regions = []string{"us-east-1", "eu-central-1", "ap-southeast-3"}

var scope = regexp.MustCompile(`Credential=AKIDEXAMPLE/\d{8}/([a-z0-9-]+)/lightsail/aws4_request`)

type object = map[string]any

func (s *Server) lightsail(w http.ResponseWriter, r *http.Request) {
	s.mu.Lock()
	defer s.mu.Unlock()
	w.Header().Set("Content-Type", "application/x-amz-json-1.1")
	fail := func(status int, code, text string) {
		w.WriteHeader(status)
		_ = json.NewEncoder(w).Encode(object{"__type": code, "message": text})
	}
	call, ok := strings.CutPrefix(r.Header.Get("X-Amz-Target"), "Lightsail_20161128.")
	signed := scope.FindStringSubmatch(r.Header.Get("Authorization"))
	if !ok || signed == nil || r.Method != http.MethodPost {
		s.t.Errorf("no call of Lightsail: %s %s %v", r.Method, r.URL, r.Header)
		fail(http.StatusBadRequest, "UnauthenticatedException", "not signed")
		return
	}
	region := signed[1]
	if !slices.Contains(regions, region) {
		s.t.Errorf("%s went to %s, which has no address in reality", call, region)
	}
	s.calls = append(s.calls, call)
	if s.Refuse != nil {
		if status, code, text := s.Refuse(call, region); status != 0 {
			fail(status, code, text)
			return
		}
	}
	var q struct {
		InstanceName, AvailabilityZone, BlueprintID, BundleID, UserData, PageToken string
		InstanceNames                                                              []string
		IncludeInactive, IncludeAvailabilityZones                                  bool
		PortInfo                                                                   struct {
			FromPort, ToPort int
			Protocol         string
		}
		Tags               []struct{ Key, Value string }
		StartTime, EndTime float64
		Period             int
		MetricName, Unit   string
	}
	if err := json.NewDecoder(r.Body).Decode(&q); err != nil {
		s.t.Error(err)
	}
	var answer any
	one := s.find(q.InstanceName, region)
	if q.InstanceName != "" && one == nil {
		fail(http.StatusBadRequest, "NotFoundException", "The Instance does not exist: "+q.InstanceName)
		return
	}
	switch call {
	case "GetRegions":
		answer = regionList(region, q.IncludeAvailabilityZones)
	case "GetBundles":
		answer = bundles(q.PageToken, q.IncludeInactive)
	case "GetInstances":
		answer = s.page(region, q.PageToken)
	case "GetInstance":
		s.look(one)
		answer = object{"instance": lightsailInstance(one)}
	case "CreateInstances":
		i := &Instance{Name: q.InstanceNames[0], Region: region, Plan: q.BundleID, Image: q.BlueprintID, Script: q.UserData, Created: time.Now(), State: "pending", Address: "127.0.0.1", Tags: map[string]string{}}
		for _, tag := range q.Tags {
			i.Tags[tag.Key] = tag.Value
		}
		if s.find(i.Name, region) != nil {
			fail(http.StatusBadRequest, "InvalidInputException", "Some names are already in use: "+i.Name)
			return
		}
		if q.AvailabilityZone != region+"b" {
			fail(http.StatusBadRequest, "InvalidInputException", "no room in "+q.AvailabilityZone)
			return
		}
		s.list = append(s.list, i)
		if s.Made != nil {
			s.Made(*i)
		}
		answer = operation("CreateInstance", i.Name)
	case "OpenInstancePublicPorts":
		if one.State != "running" || q.PortInfo.Protocol != "tcp" || q.PortInfo.FromPort != q.PortInfo.ToPort {
			fail(http.StatusBadRequest, "OperationFailureException", "not now")
			return
		}
		one.Ports = append(one.Ports, q.PortInfo.FromPort)
		answer = operation("OpenInstancePublicPorts", one.Name)
	case "GetInstanceMetricData":
		if q.MetricName != "CPUUtilization" || q.Unit != "Percent" || q.Period != 3600 {
			s.t.Errorf("asked for %+v", q)
		}
		answer = metricData(one, q.StartTime)
	case "DeleteInstance":
		s.list = slices.DeleteFunc(s.list, func(i *Instance) bool { return i == one })
		answer = operation("DeleteInstance", one.Name)
	default:
		s.t.Errorf("unexpected call %s", call)
	}
	_ = json.NewEncoder(w).Encode(answer)
}

// regionList has the zones of the region that is asked, and of no other.
func regionList(asked string, zones bool) object {
	var list []object
	for _, name := range regions {
		r := object{"name": name, "displayName": name}
		if zones && name == asked {
			r["availabilityZones"] = []object{{"zoneName": name + "a", "state": "unavailable"}, {"zoneName": name + "b", "state": "available"}}
		}
		list = append(list, r)
	}
	return object{"regions": list}
}

func operation(kind, name string) object {
	op := object{"id": "344acdc9-f9c3-4eda-8232-12345EXAMPLE", "resourceName": name, "resourceType": "Instance", "createdAt": 1569863193.329, "isTerminal": false, "operationType": kind, "status": "Started"}
	return object{"operations": []object{op}, "operation": op}
}

func bundles(token string, old bool) object {
	bundle := func(id string, price, ram float64, disk, ipv4 int, platform string) object {
		return object{"price": price, "cpuCount": 2, "diskSizeInGb": disk, "bundleId": id, "instanceType": "nano", "isActive": true, "name": "Nano", "power": 298,
			"ramSizeInGb": ram, "transferPerMonthInGb": 1024, "supportedPlatforms": []string{platform}, "publicIpv4AddressCount": ipv4}
	}
	if token == "" {
		return object{"nextPageToken": "more", "bundles": []object{bundle("nano_3_0", 5, 0.5, 20, 1, "LINUX_UNIX"), bundle("nano_ipv6_3_0", 3.5, 0.5, 20, 0, "LINUX_UNIX")}}
	}
	list := []object{bundle("micro_3_0", 7, 1, 40, 1, "LINUX_UNIX"), bundle("nano_win_3_0", 9.5, 0.5, 30, 1, "WINDOWS")}
	if old {
		list = append(list, bundle("nano_1_0", 5, 0.5, 20, 1, "LINUX_UNIX"))
	}
	return object{"bundles": list}
}

func (s *Server) page(region, token string) object {
	var from int
	_, _ = fmt.Sscan(token, &from)
	var here []object
	for _, i := range s.list {
		if i.Region == region {
			here = append(here, lightsailInstance(i))
		}
	}
	answer := object{"instances": here[min(from, len(here)):min(from+lightsailPage, len(here))]}
	if from+lightsailPage < len(here) {
		answer["nextPageToken"] = fmt.Sprint(from + lightsailPage)
	}
	return answer
}

func lightsailInstance(i *Instance) object {
	o := object{
		"name": i.Name, "arn": "arn:aws:lightsail:us-west-2:111122223333:Instance/EXAMPLE", "createdAt": float64(i.Created.UnixMilli()) / 1000, "resourceType": "Instance",
		"location": object{"availabilityZone": i.Region + "b", "regionName": i.Region}, "blueprintId": i.Image, "bundleId": i.Plan, "isStaticIp": false,
		"privateIpAddress": "172.26.1.2", "username": "ubuntu", "sshKeyName": "LightsailDefaultKeyPair", "state": object{"code": 16, "name": i.State},
	}
	if i.State == "running" {
		o["publicIpAddress"] = i.Address
	}
	tags := []object{}
	for key, value := range i.Tags {
		tags = append(tags, object{"key": key, "value": value})
	}
	o["tags"] = tags
	return o
}

func metricData(i *Instance, since float64) object {
	var data []object
	now := time.Now()
	for n, percent := range i.Busy {
		at := float64(now.Add(-time.Duration(len(i.Busy)-n) * time.Hour).Unix())
		if at >= since {
			data = append(data, object{"average": percent, "timestamp": at, "unit": "Percent"})
		}
	}
	if len(data) > 1 { // the API does not promise an order
		data[0], data[len(data)-1] = data[len(data)-1], data[0]
	}
	return object{"metricName": "CPUUtilization", "metricData": data}
}
