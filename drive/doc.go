// Package drive serves a directory to people and programs that have no mount: in a browser, by
// WebDAV, S3 and SFTP, and through links. It has no code of its own. The packages below it run
// inside the gateway, and reach the files through that machine's mount.
//
// # The way of an upload
//
//  1. The gateway authenticates the request. users checks a password, and limits the wrong guesses
//     of each address. For a link, sharing looks up the token and the user who made it.
//  2. The protocol's front end decodes the request: web for the browser, webdav, s3, sftp, or
//     collecting for a link that accepts uploads.
//  3. served checks that the colony is mounted, and opens an access.View for that user. The view
//     follows symlinks itself, and authorizes each step by its real path.
//  4. served writes the bytes under a hidden name, syncs them, and renames the file. So no crash
//     leaves a part of an upload under its name. Only SFTP writes in place, as its clients expect.
//
// A download takes the same first three steps. contenttype then chooses its media type, and
// thumbnails makes the previews of pictures.
//
// doc/internals/protocols.md has the details of each protocol.
package drive
