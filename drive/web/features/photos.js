// The grid of thumbnails, which the page shares with that of links.
{
  const pictured = () => inTrash() ? [] : entries;
  afterRows.push((from) => grid.decorate(from, pictured()));
  addFinder({
    id: "grid", key: "g",
    offered: () => grid.offered(pictured()),
    run() {
      grid.toggle();
      show();
    },
  });
}
