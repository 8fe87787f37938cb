arguments: {old: prepared, new: replaced}
refuses: ["could not verify that node1 uses the current CA", "to continue the rotation"]
