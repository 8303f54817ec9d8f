record 15 ShareGroupStatePartitionMetadataKey 0 flexible none
  GroupId string 0                                            # the share group
