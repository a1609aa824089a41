# The page needs only the colony.
