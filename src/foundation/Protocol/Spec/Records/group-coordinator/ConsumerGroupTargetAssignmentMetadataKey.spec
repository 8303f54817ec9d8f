record 6 ConsumerGroupTargetAssignmentMetadataKey 0 flexible none
  GroupId string 0                                            # the consumer group
