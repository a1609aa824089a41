package systemd_test

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/test/internal/shown"
)

// recipes are the sections of the manual that the tests run.
var recipes = map[string]struct {
	page, heading string
	blocks        int
}{
	"clouds":      {"doc/guides/layouts.md", "Machines in different clouds", 1},
	"wireguard":   {"doc/guides/layouts.md", "A colony inside WireGuard or Tailscale", 2},
	"cloud-init":  {"doc/guides/install.md", "A machine that joins at its first boot, by cloud-init", 2},
	"moving":      {"doc/guides/files.md", "Move in from NFS, GlusterFS or MinIO", 4},
	"witness":     {"doc/guides/layouts.md", "Two stores and a witness", 1},
	"swarm":       {"doc/access/docker.md", "A database that survives its machine", 2},
	"new machine": {"doc/guides/disaster.md", "1. Put the program on one new machine", 1},
	"restore":     {"doc/guides/disaster.md", "2. Restore", 1},
}

// recipe returns the code blocks of a section, with pairs of words replaced.
func recipe(t *testing.T, name string, replace ...string) (blocks []string) {
	t.Helper()
	r := recipes[name]
	_, section, _ := strings.Cut(document(t, r.page), "\n## "+r.heading+"\n")
	section, _, _ = strings.Cut(section, "\n##")
	for _, block := range shown.Blocks(section) {
		blocks = append(blocks, strings.NewReplacer(replace...).Replace(block.Script()))
	}
	if len(blocks) != r.blocks {
		t.Fatalf("%q in %s has %d blocks, and the test runs %d", r.heading, r.page, len(blocks), r.blocks)
	}
	return blocks
}

// It needs no container, so a page cannot lose a recipe unnoticed.
func TestTheManualHasEveryRecipe(t *testing.T) {
	for name := range recipes {
		recipe(t, name)
	}
}

func needRecipes(t *testing.T, tools ...string) {
	t.Helper()
	if os.Getenv("HONEYANT_SYSTEMD") != "recipes" {
		t.Skip("needs other systems: run make suite NAME=recipes")
	}
	for _, tool := range tools {
		if _, err := exec.LookPath(tool); err != nil {
			t.Fatalf("needs %s; test/suites.txt names the packages", tool)
		}
	}
}

// shell runs a script on the person's machine, where honeyant and ssh need no flags.
func (f *fleet) shell(script string) string {
	f.t.Helper()
	dir := filepath.Dir(f.config)
	ssh, err := exec.LookPath("ssh")
	check(f.t, err)
	bin, err := filepath.Abs("../../bin")
	check(f.t, err)
	check(f.t, os.WriteFile(filepath.Join(dir, "ssh"), fmt.Appendf(nil, "#!/bin/sh\nexec %s -F %s \"$@\"\n", ssh, f.config), 0o755))
	ctx, cancel := context.WithTimeout(f.t.Context(), installLimit)
	defer cancel()
	cmd := f.person.Command(ctx, "env", "PATH="+dir+":"+bin+":"+os.Getenv("PATH"), "sh", "-ec", script)
	cmd.Dir = dir
	out, err := cmd.CombinedOutput()
	if f.t.Logf("%s\n%s", script, out); err != nil {
		f.t.Fatal(err)
	}
	return string(out)
}

// sh runs a script in the container.
func (c *container) sh(script string) string {
	c.t.Helper()
	out := c.do("sh", "-ec", script)
	c.t.Logf("%s\n%s", script, out)
	return out
}

// Three machines whose private networks lead nowhere become a colony, which then moves into a
// tunnel.
func TestRecipesForNetworks(t *testing.T) {
	needRecipes(t, "wg-quick", "wireguard-go", "nft")
	f := newFleet(t, 3)
	for i, m := range f.places {
		for _, line := range []string{"link add own up type veth peer name far", "link set far up",
			fmt.Sprintf("addr add 172.26.%d.5/24 dev own", i), fmt.Sprintf("route replace default via 172.26.%d.1", i)} {
			run(t, "ip", append([]string{"-n", m.Namespace()}, strings.Fields(line)...)...)
		}
		f.addSystem("/", "--capability=CAP_NET_ADMIN", "--boot").do("systemctl", "start", "ssh") // for wg0 in its namespace
	}
	hosts := []string{"203.0.113.1", f.hosts[0], "198.51.100.2", f.hosts[1], "192.0.2.3", f.hosts[2]}
	works := func(network, file string) {
		t.Helper()
		var s api.Status
		f.machines[0].until(2*time.Minute, "a machine to spare", func() bool { s = f.machines[0].status(); return s.CanLose == 1 })
		for i, n := range s.Nodes {
			if n.Address != fmt.Sprintf("%s.%d:7268", network, i+1) || n.Zone == "" {
				t.Errorf("%+v", n)
			}
		}
		f.machines[1].sh("dd if=/dev/urandom of=" + file + " bs=1M count=3 conv=fsync")
		if sum := f.machines[1].do("sha256sum", file); f.machines[0].do("sha256sum", file) != sum || f.machines[2].do("sha256sum", file) != sum {
			t.Errorf("the machines read %s differently", file)
		}
	}
	f.shell(recipe(t, "clouds", hosts...)[0])
	works(subnet, "/srv/colony/public")

	for _, block := range recipe(t, "wireguard", hosts...) {
		f.shell(block)
	}
	for _, m := range f.places {
		run(t, "ip", "netns", "exec", m.Namespace(), "nft", `add table inet provider; add chain inet provider in { type filter hook input priority 0; }; `+
			`add rule inet provider in iifname != { "wg0", "lo" } tcp dport 7268 reject with tcp reset`)
	}
	works("10.8.0", "/srv/colony/tunnel")
}

// Two stores and a witness are upgraded while a laptop is off.
func TestRecipesForLayouts(t *testing.T) {
	needRecipes(t)
	f := newFleet(t, 4)
	for range 4 {
		f.add(true)
	}
	said := ""
	for _, r := range shownRuns(document(t, recipes["witness"].page)) {
		printed := toPage.Replace(f.shell(strings.ReplaceAll(r.command, "10.0.0.", subnet+".")))
		r.compare(t, printed)
		said += printed
	}
	if !strings.Contains(said, "Any one machine can fail") {
		t.Error("up has not waited for the witness")
	}
	laptop := f.machines[3]
	run(t, "install", "../../bin/honeyant", laptop.root+"/usr/local/bin/")
	laptop.sh(strings.TrimSpace(f.machines[0].do("honeyant", "token", "create")) + " --laptop; systemctl enable --now honeyant; honeyant mount /srv/colony; echo honey >/srv/colony/pot")
	laptop.halt()
	f.machines[0].until(time.Minute, "the laptop to be off", func() bool { return f.machines[0].status().Nodes[3].State != "up" })
	// One more byte makes another program.
	f.shell(`cp "$(command -v honeyant)" newer; echo >>newer; ./newer upgrade ` + strings.Join(f.hosts[:3], " ") + "; honeyant status")
	if s := f.machines[2].status(); s.Health != "ok" || f.machines[2].do("cat", "/srv/colony/pot") != "honey\n" {
		t.Errorf("%q", s.Summary)
	}
}

// box1 has a colony, box2 joins it at its first boot, and box3 has the old systems.
func TestRecipesForArriving(t *testing.T) {
	needRecipes(t, "glusterd", "minio", "rsync", "rclone", "nfs-cat", "getfattr", "setfacl")
	f := newFleet(t, 3)
	for range 3 {
		f.add(true)
	}
	f.shell("honeyant up --capacity 1GiB " + f.hosts[0])
	member, old := f.machines[0], f.machines[2]
	key, err := os.ReadFile(filepath.Join(filepath.Dir(f.config), "key"))
	check(t, err)
	member.write("/root/.ssh/id_ed25519", string(key))
	for _, c := range []*container{member, old} {
		c.sh("echo " + f.hosts[2] + " old >>/etc/hosts")
	}
	member.sh("chmod 600 /root/.ssh/id_ed25519; ssh-keyscan old >/root/.ssh/known_hosts")
	moving := recipe(t, "moving", "10.0.0.0/24", subnet+".0/24", "USER", "anna", "PASSWORD", "password-of-anna")
	const (
		// sample fills the working directory, and describe lists what a copy must keep.
		sample = `mkdir d; head -c 300000 /dev/urandom >d/large; echo honey >small; echo 1 >gone; ln d/large link; ln -s small symlink
			chown 1234:5678 small; chmod 640 d/large; setfacl -m u:4321:r small; setfattr -n user.colour -v amber small`
		describe = `find . -mindepth 1 ! -type d -printf '%p %y %m %U:%G %n %s %Ts %l\n' | sort; sha256sum d/large small; getfacl -n small; getfattr -d small`
	)
	same := func(c *container, from *container, source, target string) {
		if want, got := from.do("sh", "-ec", "cd "+source+";"+describe), c.do("sh", "-ec", "cd "+target+";"+describe); got != want {
			c.t.Errorf("the copy has\n%s\nand the source\n%s", got, want)
		}
	}
	member.parts(part{"cloud-init", func(c *container) { joinsByCloudInit(c, f.machines[1], f.hosts[0]) }}, part{"NFS", func(c *container) {
		old.sh("mkdir -p /srv/nfs; cd /srv/nfs; " + sample)
		c.sh(moving[0])
		same(c, old, "/srv/nfs", "/srv/colony/data")
		c.sh("echo for clients >/srv/colony/data/new")
		if got := old.sh("nfs-cat 'nfs://" + f.hosts[0] + "/data/new?version=4'"); got != "for clients\n" {
			c.t.Errorf("a client reads %q", got)
		}
	}}, part{"GlusterFS", func(c *container) {
		old.sh(`systemctl start glusterd; gluster --mode=script volume create shared old:/tmp/brick force; gluster volume start shared
			mkdir /mnt/g; mount -t glusterfs -o acl old:/shared /mnt/g; cd /mnt/g; ` + sample)
		c.sh(moving[1])
		old.sh("cd /mnt/g; rm gone; echo more >>small; echo 2 >d/new")
		c.until(time.Minute, "Gluster's client to see the changes", func() bool {
			out, _ := c.try("cat", "/mnt/old/small", "/mnt/old/d/new")
			return out == "honey\nmore\n2\n"
		})
		c.sh(moving[2])
		same(c, old, "/mnt/g", "/srv/colony/shared")
		c.sh("umount /mnt/old")
		old.sh("umount /mnt/g; gluster --mode=script volume stop shared")
	}}, part{"MinIO", func(c *container) {
		minio, _ := exec.LookPath("minio")
		run(c.t, "install", minio, old.root+"/usr/local/bin/")
		old.sh(`systemd-run -E HOME=/root -E MINIO_UPDATE=off -E MINIO_ROOT_USER=anna -E MINIO_ROOT_PASSWORD=password-of-anna minio server /tmp/minio
			curl -fs --retry 60 --retry-delay 1 --retry-all-errors http://old:9000/minio/health/cluster
			mkdir -p /tmp/photos/2025; head -c 9000000 /dev/urandom >'/tmp/photos/2025/a b+c.jpg'; echo honey >/tmp/photos/蜜.txt
			env -u AWS_CA_BUNDLE rclone copy /tmp/photos ":s3,provider=Minio,endpoint='http://old:9000',access_key_id=anna,secret_access_key=password-of-anna:photos"`)
		c.sh(moving[3])
		const sums = "; find . -type f -perm -u+w -exec sha256sum {} + | sort"
		if want, got := old.sh("cd /tmp/photos"+sums), c.sh("cd /srv/colony/photos"+sums); got != want || strings.Count(got, "\n") != 2 {
			c.t.Error("the copy differs")
		}
	}})
}

// joinsByCloudInit gives a bare machine the recipe's user data. cloud-init is unpacked only there,
// and knows no source but a directory, so it asks no metadata service.
func joinsByCloudInit(member, bare *container, address string) {
	t := member.t
	download := exec.Command("apt-get", "download", "cloud-init", "python3-attr", "python3-configobj", "python3-jinja2", "python3-json-pointer",
		"python3-jsonpatch", "python3-jsonschema", "python3-markupsafe", "python3-netifaces", "python3-oauthlib", "python3-pyrsistent", "python3-serial")
	download.Dir = bare.root + "/root"
	if out, err := download.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	bare.sh(`for deb in /root/*.deb; do dpkg-deb --fsys-tarfile $deb | tar -x -C / --keep-directory-symlink --exclude '*/systemd/*'; done`)
	bare.write("/etc/cloud/cloud.cfg", `datasource_list: [NoCloud]
network: {config: disabled}
cloud_init_modules: [write-files]
cloud_config_modules: [runcmd]
cloud_final_modules: [scripts-user]
system_info: {distro: debian}
`)
	said := strings.Fields(member.sh(recipe(t, "cloud-init")[0]))
	member.sh("systemd-run /usr/bin/python3 -m http.server -d /usr/local/bin 8000")
	const seed = "/var/lib/cloud/seed/nocloud/"
	bare.write(seed+"meta-data", "instance-id: box2\n")
	bare.write(seed+"user-data", recipe(t, "cloud-init", "SHA256", said[0], "TOKEN", said[len(said)-1], "URL", "http://"+address+":8000/honeyant", "10.0.0.1", address)[1])
	bare.sh("cloud-init schema --config-file " + seed + "user-data; cloud-init init --local; cloud-init init; cloud-init modules --mode config; cloud-init modules --mode final")
	bare.sh("echo honey >/srv/colony/booted; sync /srv/colony/booted")
	if got := member.do("cat", "/srv/colony/booted"); got != "honey\n" || bare.property(nodeUnit, "UnitFileState") != "enabled" {
		t.Errorf("the member reads %q", got)
	}
}
