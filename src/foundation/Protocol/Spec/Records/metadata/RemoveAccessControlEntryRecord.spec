record 19 RemoveAccessControlEntryRecord 0 flexible 0+
  Id uuid 0+                                                  # the id of the rule to remove
