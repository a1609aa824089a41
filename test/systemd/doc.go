// Package systemd boots systemd in a container over this machine's own files and runs the units of
// dist/ there: started, reloaded, killed, upgraded, stopped, activated by their socket.
//
// # Survival
//
// `make suite NAME=survival` acts on what `status` says. Three machines with systemd run the three
// recipes, a plain command, a deployed one, and a Compose project with a bridge, a published port
// and two kinds of volume. Each is behind a site, with BIND and Pebble, and has a visitor who keeps
// writing.
//
//   - When `status` promises survival, the test cuts a machine's power. Each visitor must be served
//     again, with all that was confirmed.
//   - When visitors have failed for two minutes, `status` must say so. The test types the step that
//     it prints.
//
// ROUNDS chooses among these:
//
//   - `power`: Each application loses its machine.
//   - `firewall`, `cut-off`, `one-way`: A service's machine closes its port, loses the other
//     machines, or cannot send to one.
//   - `home`: A program saves in its home directory.
//   - `module`, `engine`, `image`: The stand-bys lack that.
//   - `exits`, `mute`, `hang-up`: A change exits after some seconds, never answers, or loses its
//     terminal.
//   - `wildcard`: A wildcard is added above the sites.
//   - `crowd`: Six services of 190 MiB must spread over the machines.
//
// `SEED` sets the order and the victims. The machines share the host's memory, and a power cut
// keeps what their disks had not synced: the torture test covers that.
//
// # A developer's week
//
// `make suite NAME=week` types a developer's commands over ssh, on a colony of three with systemd.
// A visitor judges the result. `PROGRAM` may name a released program.
//
// ROUNDS chooses among these:
//
//   - `writers`: A shop writes SQLite in each journal mode, uploads and a cache. Its developer runs
//     it at home too, and deploys from there or from a clean clone. Rollbacks, bad releases and
//     kills come between. The visitor must get all confirmed orders and uploads, and none of the
//     developer's.
//   - `secrets`: Keys and dumps lie in a static and a PHP site, and a job writes another dump. The
//     visitor must get none of them.
//   - `compose`: A project's `.env` is edited. The visitor must get the new value.
//   - `tally`: A small program in three copies takes the rounds `update`, `bad-crash` and `kill` of
//     the suite on copies.
//   - `life`: An application with `--db` gets an update, a bad one, new variables, a job and both
//     rollbacks. Then commands are killed, and so is the leader. The visitor must get the right
//     release, user and variables, and rows and files of one moment.
//   - `careless`: The owner leaves flags out, mistypes a name, answers no question, saves his
//     variables in Latin-1 and loads half a dump. His migration fails. The table has a column of
//     each type, in MariaDB and, from `STEPS=4` on, in PostgreSQL. The visitor must get the
//     server's own checksum of all confirmed rows, unless the owner has named the loss; nothing
//     without the login.
//   - `colonies`: A second colony is set up between two deploys. The visitor must get the second
//     deploy, from the first colony.
//   - `stored`: A new machine gets the stored applications of each release, deploys them again, and
//     takes their data back. The visitor must get their rows, files and volumes.
//
// # Deploys
//
// `make suite NAME=deploys` puts programs live on three machines with systemd, Docker, BIND and
// Pebble. The commands are typed on a fourth, which reaches them only by ssh: `up`, `site dns`, and
// one `deploy` for each program. `test/systemd/programs.sh` fetches the programs once into
// `bin/deploys`, and installs nothing.
//
// APPS chooses the programs:
//
//   - `gitea`: Gitea from conda-forge and Debian's PostgreSQL, in a Compose file with named
//     volumes. The test assembles the images. The first update brings Gitea's next version. Its
//     visitor writes issues with attachments.
//   - `node-red`: Node-RED from npm, with over 8,000 files. Its visitor writes notes, through a
//     flow that syncs them.
//   - `wordpress`: Debian's WordPress, with `--php --db mariadb`. Its visitor writes posts and
//     uploads.
//   - `static`: 500 files. Its visitor writes nothing.
//   - `notes`: a CGI script under BusyBox, with 500 files. Its visitor writes notes.
//
// A page has its release's mark from two files, so half a release shows. After each round, the
// visitor reads all that was ever confirmed.
//
// ROUNDS chooses among these:
//
//   - `update`, `rollback`: No request fails, and the old release does not come back.
//   - `bad`: The release is taken back. The command fails, and prints the program's error. Static
//     files have no such round.
//   - `data`: `rollback --data` brings back the writes from before the deploy, and none from after
//     it. No page fails.
//   - `tools`: `logs`, `exec`, `env`, `restart` and a job work. A secret shows in no list, `ps`,
//     journal or unit.
//   - `power`: Each machine loses power after `status` has promised survival.
//   - `cut-STEP-WHO`: The power fails at the step `upload`, `staging`, `stored`, `install` or
//     `trial`, on the `deployer` or the service's `owner`; for static files that is the leader. One
//     whole release is served afterwards: the new one, if the command has succeeded. Only `static`
//     and `notes` take part, and these deploys are typed on a member.
//   - `replace`: After `up --replace`, the new machine runs each service, and an update works.
//   - `disaster`: All machines are lost, and one new machine restores the far copy from a bucket.
//     Each program comes back by itself, and a rollback works.
//
// # Copies
//
// `make suite NAME=copies` keeps visitors at each gateway of a colony of three. APPS chooses among
// `django`, which writes rows and uploads, and `dockerfile`, which writes into a volume. SEED sets
// the order of the rounds, the victims, and the machine that takes each deploy. DEPLOYS ends the
// run after so many. ROUNDS chooses among these:
//
//   - `update`: A good release, eleven times.
//   - `bad-errors`, `bad-crash`, `bad-hang`, `bad-check`, `bad-port`: A release answers with 500,
//     exits at its start, never answers, fails at the path of `--check`, or takes another port.
//   - `migration`, `live-migration`: Django gets a column, without and with `--migrate-live`. The
//     Dockerfile pauses both times.
//   - `kill`: The processes of one copy get SIGKILL.
//   - `cut-off`: A machine loses the others but not its visitors, and misses a deploy.
//   - `power`: The database's machine loses power, and misses a deploy.
package systemd
