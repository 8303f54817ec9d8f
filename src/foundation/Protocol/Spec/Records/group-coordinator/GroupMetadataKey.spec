record 2 GroupMetadataKey 0 flexible none
  Group string 0                                              # the group
