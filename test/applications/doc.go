// Package applications takes Debian's web applications through their daily life twice: behind
// Apache on a local disk, and as a site of a colony. The answers must agree, or the difference must
// be listed with its reason. `make suite NAME=applications` runs it.
//
// The applications and Apache are not installed. with-packages.sh unpacks them into
// bin/applications, and lays them under the machine's directories for the test alone. Remove that
// directory to get newer ones. No server of the test has a route to the outside.
//
// Each application goes through its installer, a login, a private page, uploads, its scheduled job
// and an update. The requests go over HTTPS to each gateway in turn, in HTTP/2 and HTTP/1.1.
//
// Apache must also give the status and the marks that the test expects, so two equal failures do
// not pass. Any other difference needs an entry with its reason, in differences_test.go or beside
// the application. The test fails if an application's own entry no longer applies.
package applications
