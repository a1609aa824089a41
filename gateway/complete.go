package gateway

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant/drive/access"
	"github.com/honeyant/honeyant/internal/inflight"
)

// Complete adds to a configuration of Caddy (JSON) what its author need not say, each only
// where nothing is said: the wrappers of listeners and packet conns and the ledger before every
// server's routes, completion of content types, a body for errors, our transport for every reverse
// proxy with Caddy's, an access log that knows how requests ended, and the limits of Caddy's that
// ours replace. No door serves the key files that it names from then on.
//
// It is for the gateway's own binary. In other builds of Caddy the same is written by hand.
func Complete(config []byte) ([]byte, error) {
	var root map[string]any
	if err := json.Unmarshal(config, &root); err != nil {
		return nil, fmt.Errorf("the configuration is not a JSON object: %w", err)
	}
	apps, _ := root["apps"].(map[string]any)
	app, _ := apps["http"].(map[string]any)
	servers, _ := app["servers"].(map[string]any)
	for name, v := range servers {
		server, ok := v.(map[string]any)
		if !ok {
			return nil, fmt.Errorf("server %s of the configuration is not an object", name)
		}
		completeServer(server)
	}
	completeProxies(app)
	completeFiles(app, usersFiles(apps))
	completeDrives(app)
	protectKeyFiles(root)
	completeLogs(root)
	return json.Marshal(root)
}

func completeServer(server map[string]any) {
	limits := inflight.Defaults()
	wrappers, _ := server["listener_wrappers"].([]any)
	if !slices.ContainsFunc(wrappers, func(w any) bool { return named(w, "wrapper", listenerName) }) {
		own := map[string]any{"wrapper": listenerName}
		at := slices.IndexFunc(wrappers, func(w any) bool { return named(w, "wrapper", "tls") })
		if at < 0 {
			wrappers = append([]any{own, map[string]any{"wrapper": "tls"}}, wrappers...)
		} else {
			wrappers = slices.Insert(wrappers, at, any(own))
		}
	}
	if !slices.ContainsFunc(wrappers, func(w any) bool { return named(w, "wrapper", framingName) }) {
		at := slices.IndexFunc(wrappers, func(w any) bool { return named(w, "wrapper", "tls") })
		wrappers = slices.Insert(wrappers, at+1, any(map[string]any{"wrapper": framingName}))
	}
	server["listener_wrappers"] = wrappers
	sockets, _ := server["packet_conn_wrappers"].([]any)
	if !slices.ContainsFunc(sockets, func(w any) bool { return named(w, "wrapper", listenerName) }) {
		server["packet_conn_wrappers"] = append([]any{map[string]any{"wrapper": listenerName}}, sockets...)
	}
	// net/http's limits stand a little beyond ours, which name what fired.
	for name, d := range map[string]time.Duration{"read_header_timeout": limits.ClientHeader + time.Second, "idle_timeout": limits.ClientIdle + 5*time.Second,
		"read_idle_timeout": -1, "write_idle_timeout": -1} {
		if server[name] == nil {
			server[name] = int64(d)
		}
	}
	own := []any{map[string]any{"handler": ledgerName}, map[string]any{"handler": contentTypeName, "fallback": true}}
	routes, _ := server["routes"].([]any)
	server["routes"] = append([]any{map[string]any{"handle": own}}, routes...)
	errorRoutes, ok := server["errors"].(map[string]any)
	if !ok {
		errorRoutes = map[string]any{}
		server["errors"] = errorRoutes
	}
	pages, _ := errorRoutes["routes"].([]any)
	errorRoutes["routes"] = append(pages, map[string]any{"handle": []any{map[string]any{"handler": errorTextName}}})
	if server["logs"] == nil {
		server["logs"] = map[string]any{}
	}
}

func named(v any, key, name string) bool {
	m, ok := v.(map[string]any)
	return ok && m[key] == name
}

// completeProxies gives the proxies our transport; it has every setting of Caddy's.
func completeProxies(app map[string]any) {
	eachObject(app, func(proxy map[string]any) {
		if proxy["handler"] != "reverse_proxy" {
			return
		}
		transport, ok := proxy["transport"].(map[string]any)
		if !ok {
			transport = map[string]any{"protocol": "http"}
			proxy["transport"] = transport
		}
		if transport["protocol"] == "http" {
			transport["protocol"] = transportName
		}
	})
}

// eachObject calls visit for each object in a configuration, outer ones first.
func eachObject(v any, visit func(map[string]any)) {
	switch v := v.(type) {
	case map[string]any:
		visit(v)
		for _, inner := range v {
			eachObject(inner, visit)
		}
	case []any:
		for _, inner := range v {
			eachObject(inner, visit)
		}
	}
}

// protectKeyFiles keeps the private keys that a configuration names from all doors.
func protectKeyFiles(root map[string]any) {
	eachObject(root, func(o map[string]any) {
		folders, _ := o["load_folders"].([]any)
		files := append([]any{o["client_certificate_key_file"], o["private_key"]}, folders...)
		if o["certificate"] != nil {
			files = append(files, o["key"])
		}
		for _, file := range files {
			if name, _ := file.(string); name != "" && !strings.Contains(name, "\n") {
				access.Protect(name)
			}
		}
	})
}

// usersFiles returns those of a configuration's doors; "" is the default one.
func usersFiles(apps map[string]any) (files []string) {
	add := func(door map[string]any) {
		file, _ := door["users"].(string)
		files = append(files, file)
	}
	if app, ok := apps[SFTPApp].(map[string]any); ok {
		add(app)
	}
	eachObject(apps, func(o map[string]any) {
		if o["handler"] == davName || o["handler"] == s3Name {
			add(o)
		}
	})
	return slices.Compact(slices.Sorted(slices.Values(files)))
}

// valuesOf returns the texts that the chosen objects of a configuration have under a key.
func valuesOf(config any, key string, chosen func(map[string]any) bool) (values []string) {
	eachObject(config, func(o map[string]any) {
		if value, ok := o[key].(string); ok && chosen(o) {
			values = append(values, value)
		}
	})
	return slices.Compact(slices.Sorted(slices.Values(values)))
}

// completeDrives tells each drive whom basic_auth may let in.
func completeDrives(app map[string]any) {
	eachObject(app, func(route map[string]any) {
		if route["handler"] != "subroute" { // a site, or a part of one
			return
		}
		logins := valuesOf(route["routes"], "username", func(o map[string]any) bool { return o["password"] != nil })
		eachObject(route["routes"], func(o map[string]any) {
			if o["handler"] == davName && len(logins) > 0 && o["logins"] == nil {
				o["logins"] = logins
			}
		})
	})
}

// completeFiles lets each file server read through filesModule, and take the types of files from
// the project's table and their first bytes. That stands right before the file server, since the
// handler encode goes by the type.
func completeFiles(app map[string]any, users []string) {
	const guarded = "{" + requestFiles + "}"
	eachObject(app, func(route map[string]any) {
		handlers, ok := route["handle"].([]any)
		if !ok {
			return
		}
		typed := slices.ContainsFunc(handlers, func(h any) bool { return named(h, "handler", contentTypeName) })
		var all []any
		for _, h := range handlers {
			if named(h, "handler", "file_server") {
				server := h.(map[string]any)
				ofDrive := strings.HasPrefix(fmt.Sprint(server["fs"]), davName+":") // as version 0.2.0 wrote it
				if server["fs"] != guarded && !ofDrive {
					all = append(all, map[string]any{"handler": filesName, "fs": server["fs"], "root": server["root"],
						"index_names": server["index_names"], "precompressed": server["precompressed"], "users": users})
				}
				server["fs"] = guarded
				if !typed {
					all, typed = append(all, map[string]any{"handler": contentTypeName, "files": true}), true
				}
			}
			all = append(all, h)
		}
		route["handle"] = all
	})
}

// completeLogs gives logs without a format the one that knows how requests ended, and keeps
// signatures out of the others.
func completeLogs(root map[string]any) {
	logging, ok := root["logging"].(map[string]any)
	if !ok {
		logging = map[string]any{}
		root["logging"] = logging
	}
	logs, ok := logging["logs"].(map[string]any)
	if !ok {
		logs = map[string]any{}
		logging["logs"] = logs
	}
	if logs["default"] == nil {
		logs["default"] = map[string]any{}
	}
	for _, v := range logs {
		log, ok := v.(map[string]any)
		if !ok {
			continue
		}
		if encoder, ok := log["encoder"].(map[string]any); log["encoder"] == nil || ok && encoder["format"] == "json" && len(encoder) == 1 {
			log["encoder"] = map[string]any{"format": encoderJSON}
		} else if f := encoder["format"]; ok && f != encoderJSON && f != encoderCLF && f != encoderRedact {
			log["encoder"] = map[string]any{"format": encoderRedact, "wrap": encoder}
		}
	}
}
