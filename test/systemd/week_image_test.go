// This round takes a repository with only a Dockerfile through its life. The page shows what the
// image, the variables and the volumes hold.

package systemd_test

import (
	"fmt"
	"strings"
)

// loneDockerfile runs as a user who owns neither its own volume nor that of its base image.
const loneDockerfile = `FROM %s
ARG TITLE
COPY . /app
RUN mkdir /data; echo seed >/data/notes; echo "$TITLE$KEY $(cat /app/version)" >/built; date +%%s >/when
RUN sh /app/build
VOLUME /data
USER 1000
EXPOSE 8080/tcp
STOPSIGNAL SIGKILL
ENTRYPOINT ["sh", "/app/serve"]
`

const loneServer = `mkdir -p /tmp/www
echo $(cat /built) $KEY $(cat /data/notes /declared/notes) >/tmp/www/index.html
cp /when /tmp/www
exec httpd -f -p $PORT -h /tmp/www
`

func (w *week) runDockerfile() {
	const site = "lone.test/"
	w.save("lone/Dockerfile", fmt.Sprintf(loneDockerfile, w.image))
	w.save("lone/serve", loneServer)
	w.save("lone/build", "true")
	w.save("lone/version", "v1\n")
	w.save("lone.env", "TITLE=shop\nKEY=old\n")
	w.does(`honeyant deploy lone --site lone.test --internal --env-file lone.env --migrate 'cat /app/version >>/declared/notes' \
		--worker 'beat=echo $KEY >/tmp/www/beat; exec sleep 9999'`)
	w.shows(site, "shop v1 old seed v1\n")
	w.shows(site+"beat", "old\n")
	w.does("honeyant app ls | grep -E '^lone +dockerfile '")
	w.does("honeyant app job add lone note --schedule @yearly -- sh -c 'echo job >>/data/notes'; honeyant app job run lone note")
	firstImage := w.page(site + "when")

	w.save("lone/version", "v2\n")
	w.save("lone/build", "echo the compiler says $((6 * 7)); false")
	if said, succeeded := w.tries("honeyant deploy lone"); succeeded || !strings.Contains(said, "the compiler says 42") {
		w.t.Errorf("a failing build says:\n%s", said)
	}
	w.shows(site, "shop v1 old seed v1\n")
	w.save("lone/build", "true")
	w.does("honeyant deploy lone")
	w.shows(site, "shop v2 old seed job v1 v2\n")

	w.save("lone.env", "TITLE=store\nKEY=new\n")
	w.does("honeyant app env lone --file lone.env")
	w.shows(site, "store v2 new seed job v1 v2\n")
	w.does("honeyant app rollback lone --to 1")
	w.shows(site, "shop v1 old seed job v1 v2\n")

	first := w.owner("lone")
	w.insists("honeyant service handover /srv/colony/apps/lone")
	w.shows(site, "shop v1 old seed job v1 v2\n")
	w.shows(site+"when", firstImage)
	if w.owner("lone") == first {
		w.t.Error("it has stayed on its machine")
	}
	w.does("honeyant app rm lone")
}
