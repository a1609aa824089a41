package feature

// PresentMtime is the level from which a write replaces a date in the future.
const PresentMtime = 6
