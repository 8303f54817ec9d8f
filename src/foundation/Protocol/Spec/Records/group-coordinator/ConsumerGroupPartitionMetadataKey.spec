record 4 ConsumerGroupPartitionMetadataKey 0 flexible none
  GroupId string 0                                            # the consumer group
