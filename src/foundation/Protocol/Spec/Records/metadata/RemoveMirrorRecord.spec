record 1003 RemoveMirrorRecord 0 flexible 0+
  Name string 0+                                              # the mirror; its topics are no longer mirrored
