record 11 ShareGroupMetadataKey 0 flexible none
  GroupId string 0                                            # the share group
