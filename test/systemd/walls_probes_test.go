// This file has the probes of TestWallsKeepEachSecret, which try each path, port and file of the
// test's machine. Only a mark in the output counts as a leak, never a status or exit code.

package systemd_test

import (
	"fmt"
	"maps"
	"net"
	"path"
	"slices"
	"strings"
	"sync"
)

// A probe prints each answer, and then wayBegins with the way in which it got that answer.
const wayBegins = "+++"

// A finding is a mark that somebody has got.
type finding struct {
	who string
	at  place
}

func (f finding) String() string { return f.who + " gets " + f.at.String() }

// findings have the first way that has worked.
type findings map[finding]string

const (
	stranger  = "a stranger" // probes from another machine, without a login
	theColony = "the colony" // must not get what belongs on the laptop
)

// holdings prints the marks in the applications' live files and in their containers' settings.
var holdings = searching("-r /srv/colony/apps/*/") + "docker ps -q | xargs -r docker inspect | " + searching("-H --label docker")

// curlFrom begins a command that asks the machine's gateway for any site.
var curlFrom = "curl -sk -m 60 --path-as-is --connect-to ::" + host(0) + ":"

// outside runs a script on the person's machine. It may fail.
func (p *planted) outside(script string) string {
	cmd := p.person.Command(p.t.Context(), "sh")
	cmd.Stdin = strings.NewReader(script)
	out, _ := cmd.CombinedOutput()
	return string(out)
}

func (p *planted) visit(address string, flags ...string) string {
	return p.outside(curlFrom + " " + strings.Join(flags, " ") + " https://" + address)
}

func loginOf(name string) string { return "-u " + name + ":" + passwordOf(name) }

func passwordOf(name string) string { return "the-password-of-" + name }

// spellings are ways to write one path that a careless check would tell apart.
func spellings(file string) []string {
	last := len(file) - 1
	return []string{file, "/" + file + "/", "none/../" + file, fmt.Sprintf("%s%%%x", file[:last], file[last])}
}

// requests asks each site for each marked path of its own, and for the directories above those.
func (p *planted) requests(login string, sites []string) string {
	script := fmt.Sprintf("%s %s -w '%s%%{url}\\n' -K - <<'END'\n", curlFrom, login, wayBegins)
	for _, site := range sites {
		paths := []string{""} // the front page of a program has its mark
		for _, file := range p.paths[site] {
			paths = append(append(paths, spellings(file)...), path.Dir(file)+"/")
		}
		if drives[site] != "" {
			paths = append(paths, "?drive=zip")
		}
		slices.Sort(paths)
		for _, one := range slices.Compact(paths) {
			script += fmt.Sprintf("url = https://%s.test/%s\n", site, one)
		}
	}
	return script + "END\n"
}

// listeners returns each address at which a program or a container of the machine listens.
func (p *planted) listeners() (all []string) {
	own := strings.Fields(p.desk().mustType(`ip -4 -o address | awk '{ sub("/.*", "", $4); print $4 }'`))
	for _, address := range strings.Fields(p.desk().mustType("ss -Hltn | awk '{ print $4 }'")) {
		ip, port, err := net.SplitHostPort(address)
		check(p.t, err)
		ips := []string{ip}
		if ip == "*" || net.ParseIP(ip).IsUnspecified() {
			ips = own
		}
		for _, ip := range ips {
			all = append(all, net.JoinHostPort(ip, port))
		}
	}
	const containers = `docker ps -q | xargs -r docker inspect -f '{{range .NetworkSettings.Networks}}{{.IPAddress}} {{end}}'`
	for _, ip := range strings.Fields(p.desk().mustType(containers)) {
		all = append(all, ip+":80", ip+":6379")
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// atTheMachine replaces the host of each address by the one that other machines know.
func atTheMachine(addresses []string) (all []string) {
	for _, address := range addresses {
		all = append(all, host(0)+address[strings.LastIndex(address, ":"):])
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// connections asks all addresses at once, since a closed port may stay silent.
func connections(addresses []string) string {
	return fmt.Sprintf(`for at in '%s'; do { page=$(curl -gs -m 5 "$at"); echo "$page%s$at"; } & done; wait`+"\n",
		strings.Join(addresses, "' '"), wayBegins)
}

// readings reads the environment of all processes, and each file of the colony that has a mark,
// also in snapshots and the trash.
func (p *planted) readings() string {
	files := p.desk().mustType("grep -rlE '" + anyMark.String() + "' /srv/colony/* /srv/colony/.{snapshots,trash}")
	p.desk().write("/opt/files", files)
	return "IFS='\n'\n" + searching("$(cat /opt/files) /proc/[0-9]*/environ")
}

// searching prints each mark that grep finds with these arguments, and its file as the way.
func searching(arguments string) string {
	return fmt.Sprintf("grep -aoE '%s' %s 2>/dev/null | sed -E 's/(.*):(.*)/\\2%s\\1/'\n", anyMark, arguments, wayBegins)
}

// note adds the marks in a probe's output.
func (p *planted) note(found findings, who, output string) {
	if !strings.Contains(output, wayBegins) {
		p.t.Errorf("%s has tried nothing: %.500s", who, output)
	}
	for {
		answer, rest, isWhole := strings.Cut(output, wayBegins)
		way, rest, _ := strings.Cut(rest, "\n")
		for _, mark := range anyMark.FindAllString(answer, -1) {
			one := finding{who, p.places[mark]}
			if found[one] == "" {
				found[one] = way
			}
		}
		if !isWhole {
			return
		}
		output = rest
	}
}

// probe lets everybody try everything, and returns all marks that they get, with their own.
func (p *planted) probe() findings {
	sites, listeners := slices.Sorted(maps.Keys(p.paths)), p.listeners()
	p.desk().write("/opt/job", p.readings()+connections(listeners))
	p.desk().mustType("chmod a+r /opt/job /opt/files")
	scripts := map[string]string{stranger: p.requests("", sites) + connections(atTheMachine(listeners))}
	for _, name := range people {
		scripts[name] = p.requests(loginOf(name), behindLogins)
	}
	for name, page := range neighbours {
		scripts[name] = fmt.Sprintf("%s %s https://%s.test/%s", curlFrom, loginOf("otto"), name, page)
	}
	found := findings{}
	var all sync.WaitGroup
	var noting sync.Mutex
	for who, script := range scripts {
		all.Go(func() {
			output := p.outside(script)
			noting.Lock()
			defer noting.Unlock()
			p.note(found, who, output)
		})
	}
	all.Wait()
	p.note(found, theColony, p.desk().mustType(holdings))
	return found
}

// list names all findings that count. Those of one prober in one project share a line and a way.
func (found findings) list(counts func(finding) bool) (lines []string) {
	paths := map[finding][]string{}
	for one := range found {
		if counts(one) {
			group := finding{one.who, place{owner: one.at.owner}}
			paths[group] = append(paths[group], one.at.path)
		}
	}
	for group, all := range paths {
		slices.Sort(all)
		way := found[finding{group.who, place{group.at.owner, all[0]}}]
		lines = append(lines, fmt.Sprintf("%s, as by %s: %s", group, way, strings.Join(all, " ")))
	}
	slices.Sort(lines)
	return lines
}
