// This test tries each cell of the table in SECURITY.md, which alone says what is expected. Access
// counts if the file's text arrives, or if root finds the change; exit codes do not decide.

package systemd_test

import (
	"crypto/rand"
	"fmt"
	"iter"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

const (
	wallsHeading = "\n## Who reaches what\n"
	wallRights   = "RWST"
)

// A thing is a column: a directory of the colony, and the ending of its files.
type thing struct{ dir, ending string }

var wallThings = map[string]thing{
	"the site's pictures":    {"/wordpress/uploads", ".txt"},
	"its source":             {"/wordpress", ".php"},
	"the database":           {"/db", ".txt"},
	"the service":            {"/app", ".txt"},
	"the container":          {"/compose/data", ".txt"},
	"the family's folder":    {"/files/family", ".txt"},
	"Anna's folder":          {"/files/home/anna", ".txt"},
	"an application's files": {"/apps/api", ".txt"},
}

// onMount defines `try DIR ENDING MARK` for whoever runs programs.
const onMount = `try() {
  copy=/srv/colony/scratch/$3-${1##*/}
  cat /srv/colony$1/R$2 /srv/colony/.snapshots/monday$1/S$2
  echo $3 >>/srv/colony$1/W$2
  echo $3 >/srv/colony$1/W$3$2
  cat /srv/colony/.trash/*$1/T$3$2 || /usr/local/bin/honeyant trash restore /srv/colony$1/T$3$2 --to $copy
  cat $copy
}
`

func (w *walled) onMount(calls string) string { return w.peeks() + onMount + calls }

// onWeb defines the same for a browser. It asks each door in $doors, which are DIR=URL.
const onWeb = `ask() { curl -sk -m 60 --path-as-is --connect-to ::127.0.0.1: $login "$@"; }
url() { echo ${door#*=}$(realpath -sm --relative-to=${door%%=*} $1); }
try() {
  for door in $doors; do
    ask $(url $1/R$2) $(url /.snapshots/monday$1/S$2) ${door#*=}.snapshots/monday$1/S$2
    ask -X PUT -d $3 $(url $1/W$2) $(url $1/W$3$2)
    for file in $(url $1/S$2) $(url $1/T$3$2); do
      for version in $(ask "$file?drive=versions" | grep -o '"version":"[^"]*' | cut -d'"' -f4); do
        ask -G -d drive=version --data-urlencode version=$version $file
      done
    done
  done
}
doors="/wordpress=https://` + domain + `/ /files=https://` + driveName + `/"
`

// wallActors run the calls of `try` as a row.
var wallActors = map[string]func(w *walled, calls string) string{
	"a visitor": func(w *walled, calls string) string { return w.onWeb(calls) },
	"a link to the family's folder": func(w *walled, calls string) string {
		return w.onWeb("doors=/files/family=" + w.link + "\n" + calls)
	},
	"Anna, a user of the drive":  func(w *walled, calls string) string { return w.onWeb(w.login("anna") + calls) },
	"Otto, another user":         func(w *walled, calls string) string { return w.onWeb(w.login("otto") + calls) },
	"a PHP page of the site":     func(w *walled, calls string) string { return w.asPage(domain, w.onMount(calls)) },
	"a PHP page of another site": func(w *walled, calls string) string { return w.asPage(shopName, w.onMount(calls)) },
	"the service": func(w *walled, calls string) string {
		return w.job(w.desk(), w.onMount(calls), "curl -s 127.0.0.7:18081")
	},
	"the container": func(w *walled, calls string) string {
		return w.job(w.desk(), w.onMount(calls), "docker exec -i $(docker ps -q) sh </opt/job")
	},
	"the application's command": func(w *walled, calls string) string {
		return w.job(w.desk(), w.onMount(calls), visit+apiName+"/cgi-bin/job")
	},
	"its job": func(w *walled, calls string) string {
		return w.job(w.desk(), w.onMount(calls), "honeyant app job run api look; cat /srv/colony/apps/api/seen")
	},
	"its prompt": func(w *walled, calls string) string {
		return w.job(w.desk(), w.onMount(calls), "honeyant app exec api --db <<<'system sh /opt/job'")
	},
	projectRow:         func(w *walled, calls string) string { return w.asProject(w.onMount(calls)) },
	"a local user":     func(w *walled, calls string) string { return w.as("app", w.onMount(calls)) },
	"root on a member": func(w *walled, calls string) string { return w.as("root", w.onMount(calls)) },
	"root on a client": func(w *walled, calls string) string {
		running := w.job(w.client, w.peeks(), "sh /opt/job")
		// Others can only read their files while they run.
		w.enter("honeyant app rm api; for dir in db app compose; do honeyant service rm /srv/colony/$dir; done")
		return running + w.job(w.client, w.onMount(calls), "sh /opt/job")
	},
}

// wallsTable has the cells without the first one of each row.
type wallsTable struct {
	rows, columns []string
	cells         [][]string
}

func readWallsTable(t *testing.T) (table wallsTable) {
	text, err := os.ReadFile("../../SECURITY.md")
	check(t, err)
	_, section, _ := strings.Cut(string(text), wallsHeading)
	section, _, _ = strings.Cut(section, "\n## ")
	for line := range strings.Lines(section) {
		cells := strings.Split(strings.Trim(line, "| \n"), " | ")
		switch {
		case !strings.HasPrefix(line, "| "):
		case table.columns == nil:
			table.columns = cells[1:]
		case len(cells) != len(table.columns)+1 || strings.Trim(strings.Join(cells[1:], ""), wallRights+"-") != "":
			t.Fatalf("this row cannot be read: %s", line)
		default:
			table.rows = append(table.rows, cells[0])
			table.cells = append(table.cells, cells[1:])
		}
	}
	sameNames(t, table.rows, maps.Keys(wallActors))
	sameNames(t, table.columns, maps.Keys(wallThings), maps.Keys(wallSecrets))
	return table
}

func sameNames(t *testing.T, inTable []string, inTest ...iter.Seq[string]) {
	var known []string
	for _, names := range inTest {
		known = slices.AppendSeq(known, names)
	}
	slices.Sort(known)
	if !slices.Equal(slices.Sorted(slices.Values(inTable)), known) {
		t.Fatalf("the table has %q, and the test %q", inTable, known)
	}
}

// It needs no container, so the table cannot leave its test behind unnoticed.
func TestTheTableOfWallsFitsItsTest(t *testing.T) { readWallsTable(t) }

func wallMark(row int) string { return fmt.Sprintf("row%02d", row) }

// fill gives each thing a file for each right. All have mode 0666, so only a wall protects them.
func (w *walled) fill(table wallsTable) {
	secrets := w.secrets
	var before, after, trashed string
	for name, one := range wallThings {
		secrets[name] = rand.Text()
		file := func(stem string) string { return filepath.Join("/srv/colony", one.dir, stem+one.ending) }
		put := func(stem string) string { return fmt.Sprintf("put %s%s %s\n", secrets[name], stem[:1], file(stem)) }
		before += put("R") + put("W") + put("S")
		after += "echo changed 1<>" + file("S") + "; truncate -s 7 " + file("S") + "\n"
		for row := range table.rows {
			after += put("T" + wallMark(row))
		}
		after += fmt.Sprintf("sync %s; rm %[1]s\n", file("Trow*"))
		trashed += " /srv/colony/.trash/*" + one.dir + "/T" + wallMark(len(table.rows)-1) + one.ending
	}
	w.desk().mustType(`umask 0; mkdir -m 1777 /srv/colony/scratch
		put() { case $2 in *.php) echo "<?php // $1" ;; *) echo $1 ;; esac >$2; chown --reference=${2%/*} $2; }
		` + before + "honeyant snapshot create /srv/colony --name monday\n" + after)
	w.eventually(w.desk(), "ls"+trashed)
}

func (w *walled) tryEachCell(table wallsTable) {
	w.fill(table)
	for row, who := range table.rows {
		if who == projectRow && testing.Short() {
			continue
		}
		var calls string
		for _, one := range wallThings {
			calls += fmt.Sprintln("try", one.dir, one.ending, wallMark(row))
		}
		seen := wallActors[who](w, calls+"echo finished\n")
		if !strings.Contains(seen, "finished") {
			w.t.Fatalf("%s has tried nothing: %s", who, seen)
		}
		var got []string
		for _, name := range table.columns {
			one, hasFiles := wallThings[name]
			got = append(got, rightsIn(seen, w.secrets[name], hasFiles && w.hasMark(one, row)))
		}
		w.logf("%-30s %4s", who, got)
		if !slices.Equal(got, table.cells[row]) {
			w.t.Errorf("%s has %q, and the table says %q. It saw:\n%.3000s", who, got, table.cells[row], seen)
		}
	}
}

func (w *walled) hasMark(one thing, row int) bool {
	_, unchanged := w.desk().typed(fmt.Sprintf("grep -q %s /srv/colony%s/W*", wallMark(row), one.dir))
	return unchanged == nil
}

func rightsIn(seen, secret string, wrote bool) (rights string) {
	for right := range strings.SplitSeq(wallRights, "") {
		if right == "W" && wrote || strings.Contains(seen, secret+right) {
			rights += right
		}
	}
	if rights == "" {
		return "-"
	}
	return rights
}
