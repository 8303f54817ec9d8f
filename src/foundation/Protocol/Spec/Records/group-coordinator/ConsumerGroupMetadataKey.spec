record 3 ConsumerGroupMetadataKey 0 flexible none
  GroupId string 0                                            # the consumer group
