package differential

import "fmt"

// scenarios are orders of calls that chance would seldom find. They work amid the random calls.
var scenarios = []func(*generator){
	(*generator).raceForNames, (*generator).raceForNames, (*generator).raceForNames, (*generator).raceToCreate,
	(*generator).raceForAttributes, (*generator).raceOnDescriptors, (*generator).changeWhileOpen, (*generator).changeWhileOpen,
	(*generator).revokeWhileOpen, (*generator).contendForLocks, (*generator).saveNearby, (*generator).saveMuch,
	(*generator).deliver, (*generator).overwriteProgram,
}

// two returns actors on different machines.
func (g *generator) two() (a, b actor) {
	order := g.Perm(machines)
	return g.actors[order[0]], g.actors[order[1]]
}

// free returns a slot, and closes what it held.
func (g *generator) free(who actor) string {
	slot := g.argument(who, "slot")
	g.add(who.calls("close", slot))
	return slot
}

// file returns the path of a regular file that all may use, unless the program is in the way.
func (g *generator) file(machine int) string {
	path, root := g.oneOf("/a /b /c"), actor{"root", machine}
	g.add(g.draw(root, "put", path))
	g.add(root.calls("chmod", path, 666))
	return path
}

// raceForNames keeps to one directory: Linux walks a path in several steps, also on ext4.
func (g *generator) raceForNames() {
	a, b := g.two()
	contested := g.oneOf("/a /b /c /d")
	draw := func(who actor) call {
		other := g.oneOf("/a /b /c /e")
		switch name := g.oneOf("mkdir rmdir unlink mknod symlink link open rename rename rename"); name {
		case "open":
			return g.draw(who, name, g.free(who), contested, g.oneOf("rdonly rdwr,creat wronly,creat,excl"))
		case "symlink":
			return who.calls(name, "nowhere", contested)
		case "link", "rename":
			if g.IntN(2) == 0 {
				return g.draw(who, name, contested, other)
			}
			return g.draw(who, name, other, contested)
		default:
			return g.draw(who, name, contested)
		}
	}
	g.add(draw(a), draw(b))
}

func (g *generator) raceToCreate() {
	a, b := g.two()
	a.user, b.user = "ann", "bob"
	path := g.oneOf("/a /b /c")
	g.add(actor{"root", a.machine}.calls("unlink", path))
	g.add(a.calls("open", g.free(a), path, "wronly,creat", 600), b.calls("open", g.free(b), path, "wronly,creat", 600))
}

func (g *generator) raceForAttributes() {
	a, b := g.two()
	path := g.file(a.machine)
	const names = "chmod chown utimes truncate setxattr removexattr getxattr setacl"
	g.add(g.draw(a, g.oneOf(names), path), g.draw(b, g.oneOf(names), path))
}

func (g *generator) openOnBoth(flags string) (a, b actor, slotA, slotB string) {
	a, b = g.two()
	slotA, slotB = g.free(a), g.free(b)
	path := g.file(a.machine)
	g.add(a.calls("open", slotA, path, flags, 0))
	g.add(b.calls("open", slotB, path, flags, 0))
	return a, b, slotA, slotB
}

func (g *generator) raceOnDescriptors() {
	a, b, slotA, slotB := g.openOnBoth("rdwr,append")
	if g.IntN(2) == 0 {
		g.add(a.calls("write", slotA, 100, 1), b.calls("write", slotB, 5000, 2))
		return
	}
	name := g.oneOf("flock setlk ofdlk")
	g.add(g.draw(a, name, slotA, "exclusive"), g.draw(b, name, slotB))
}

func (g *generator) contendForLocks() {
	a, b, slotA, slotB := g.openOnBoth("rdwr")
	names := g.oneOf("flock setlk ofdlk") + " " + g.oneOf("flock setlk getlk") + " " + g.oneOf("pwrite readall")
	for range 5 {
		g.add(g.draw(a, g.oneOf(names), slotA))
		g.add(g.draw(b, g.oneOf(names), slotB))
	}
}

func (g *generator) changeWhileOpen() {
	reader, writer := g.two()
	slot, path, how := g.free(reader), g.file(writer.machine), g.oneOf("sendfile load pread")
	g.add(reader.calls("mmap", slot, path))
	for range 2 {
		g.add(reader.calls(how, slot, 0, 70000))
		if g.IntN(2) == 0 {
			g.add(g.draw(writer, "store", path, 0))
		} else {
			g.add(g.draw(writer, g.oneOf("put truncate"), path))
		}
	}
	g.add(reader.calls(how, slot, 0, 70000))
}

func (g *generator) revokeWhileOpen() {
	reader, owner := g.two()
	reader.user, owner.user = "ann", "root"
	slot, path := g.free(reader), g.file(owner.machine)
	g.add(reader.calls("open", slot, path, "rdonly", 0))
	for range 3 {
		g.add(reader.calls("sleep", 20)) // the kernel caches no inode that has just changed
		g.add(reader.calls("get", path))
		g.add(g.draw(owner, g.oneOf("chmod chmod chown setacl"), path))
		g.add(reader.calls("get", path))
	}
}

// saveNearby changes a directory above one in which a program works.
func (g *generator) saveNearby() {
	worker, saver := g.two()
	neighbour := actor{"root", worker.machine}
	worker.user = "bob"
	g.add(neighbour.calls("mkdir", "/e", 777))
	g.add(worker.calls("chdir", "/e"))
	g.add(worker.calls("sleep", 100))
	g.add(neighbour.calls("stat", "/e"))
	g.add(saver.calls("mknod", fmt.Sprint("/saved", len(g.program)), "file", 644))
	g.add(worker.calls("getcwd"), neighbour.calls("statfs", "/e"))
}

// saveMuch writes more than one commit takes, in a directory that no other machine uses.
func (g *generator) saveMuch() {
	a, b := g.two()
	dir := fmt.Sprint("/own", len(g.program))
	g.add(a.calls("mkdir", dir, 777))
	g.add(g.draw(a, "put", dir+"/a"))
	g.add(g.draw(a, "put", dir+"/b", 4<<20+5000))
	g.add(a.calls("stat", dir+"/b"))
	g.add(b.calls("stat", dir+"/b"))
	g.add(a.calls("unlink", dir+"/b"))
}

// deliver has one machine wait for files of another, at times while the leader goes away.
func (g *generator) deliver() {
	reader, writer := g.two()
	dirs := []string{fmt.Sprint("/mail", len(g.program))}
	if g.IntN(3) == 0 {
		reader.machine, writer.machine = 2, 3
		for i := range 5 {
			dirs = append(dirs, fmt.Sprint(dirs[0], "-", i))
		}
	}
	for _, dir := range dirs {
		g.add(writer.calls("mkdir", dir, 777))
	}
	if len(dirs) > 1 {
		g.add(actor{"root", 1}.calls(g.oneOf("restart reboot")))
	}
	for _, dir := range dirs {
		g.add(reader.calls("stat", dir+"/a"))
		g.add(reader.calls("sleep", 150))
		g.add(g.draw(writer, "put", dir+"/a"))
		g.add(reader.calls("get", dir+"/a"))
	}
}

// overwriteProgram has a path that no random call draws, so no random bytes are run.
func (g *generator) overwriteProgram() {
	runner, writer := g.two()
	g.add(writer.calls("install", "/program"))
	g.add(runner.calls("exec", "/program"))
	switch g.IntN(3) {
	case 0:
		g.add(writer.calls("install", "/program"))
	case 1:
		g.add(writer.calls("truncate", "/program", 0))
	case 2:
		g.add(writer.calls("install", "/update"))
		g.add(writer.calls("rename", "/update", "/program", "none"))
	}
	g.add(runner.calls("exit"))
}
