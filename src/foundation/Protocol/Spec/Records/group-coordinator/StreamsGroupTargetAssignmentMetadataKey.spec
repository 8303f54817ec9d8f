record 20 StreamsGroupTargetAssignmentMetadataKey 0 flexible none
  GroupId string 0                                            # the streams group
