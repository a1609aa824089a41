// An administrator takes snapshots and hands services over. Both go on after the answer, so the lists show how they end.
{
  offers.snapshot = () => el("p", "", button("Take a snapshot", "snapshot"));
  actions.snapshot = () => openForm({
    title: "Take a snapshot", confirm: "Take it",
    body: [field("Folder, from the colony's root", "path", { value: openFolder, required: true }),
      field("Name", "name", { placeholder: "after the folder and the time" }),
      aside("It takes almost no space until files change, and stays until it is deleted.")],
    run: async (values) => { await act("snapshot.create", values); },
  });

  offers.handOver = (service) => el("p", "", button("Hand over", "handOver", service.inode));
  actions.handOver = (inode) => {
    const service = current.services.find((s) => s.inode === inode);
    openForm({
      title: `Hand ${service.path} over`, confirm: "Hand over",
      body: [el("p", "", `It stops on ${service.name}, and does not answer until it has started on:`),
        ...service.standby.map((name, i) => field(name, "to", { type: "radio", value: exact(service.standby, i), checked: i === 0 }))],
      run: async ({ to }) => { await act("service.handover", { path: exact(service, "path"), epoch: service.epoch, to }); },
    });
  };
}
