package api

// Export is a directory that a node offers over NFS or SMB.
type Export struct {
	Protocol string   `json:"protocol"` // nfs or smb
	Path     string   `json:"path"`     // on a mount of the node
	To       []string `json:"to"`       // the networks of its clients
	ReadOnly bool     `json:"read_only"`
	Public   bool     `json:"public,omitempty"` // To may have addresses that are not private
	// Name is what clients mount: the path in the volume for NFS, the name of the share for SMB.
	Name string `json:"name"`

	Listen       string `json:"listen,omitempty"`
	NoRootSquash bool   `json:"no_root_squash,omitempty"`
	AnyPort      bool   `json:"any_port,omitempty"`
	LazyNames    bool   `json:"lazy_names,omitempty"`
	DelegateAll  bool   `json:"delegate_all,omitempty"`
	ShareModes   bool   `json:"share_modes,omitempty"`
	TLSCert      string `json:"tls_cert,omitempty"`
	TLSKey       string `json:"tls_key,omitempty"`

	SMBConfig string `json:"smb_config,omitempty"` // the file that has its section
	// PreviousVersions lets the users of an SMB share read its snapshots.
	PreviousVersions bool `json:"previous_versions,omitempty"`
}

// ExportStatus is an export and how it is reached.
type ExportStatus struct {
	Export
	Linux   string   `json:"linux,omitempty"` // the command that mounts it
	MacOS   string   `json:"macos,omitempty"`
	MacOS15 string   `json:"macos_15,omitempty"` // for macOS 13 to 15, which lack NFS 4.1
	LibNFS  string   `json:"libnfs,omitempty"`   // the URL for Kodi, VLC and nfs-ls
	Windows string   `json:"windows,omitempty"`
	Clients []string `json:"clients,omitempty"` // addresses of NFS clients
	Problem string   `json:"problem,omitempty"` // why it is not served
}
