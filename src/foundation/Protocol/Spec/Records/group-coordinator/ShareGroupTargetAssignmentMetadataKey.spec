record 12 ShareGroupTargetAssignmentMetadataKey 0 flexible none
  GroupId string 0                                            # the share group
