// Package doors tests the built gateway on a colony: with clients of S3 and SFTP, and in a browser.
package doors
